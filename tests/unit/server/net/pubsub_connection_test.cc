// Pub/sub over connections and from embedded sessions: who gets what, in which form, and not before
// the log has what its publisher saw.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>
#include <memory>
#include <optional>
#include <string>

#include "tests/unit/engine/engine_fixture.h"
#include "tests/unit/engine/sync_gate.h"
#include "tests/unit/server/net/peer.h"
#include "tests/unit/server/net/running_io_thread.h"

namespace holdfast::engine_test {
namespace {

class PubSubConnectionTest : public testing::Test {
 protected:
  sim::SimulatedFileSystem disk_;
  SyncGate gate_{disk_};
  std::unique_ptr<Db> db_ = MustOpen(disk_, {{"appendfsync", "always"}});
  std::unique_ptr<DbSession> session_ = db_->NewSession();
  RunningIoThread thread_{db_->store()};
  RunningIoThread other_thread_{db_->store()};
};

constexpr char kSubscribed[] = "*3\r\n$9\r\nsubscribe\r\n$1\r\nc\r\n:1\r\n";

TEST_F(PubSubConnectionTest, EachGetsTheFormOfItsProtocol) {
  Peer two(*thread_);
  Peer three(*thread_);
  Peer publisher(*other_thread_);
  two.SendLines({"SUBSCRIBE c", "GET k", "PING"});
  two.Expect(
      std::string(kSubscribed) +
      "-ERR Can't execute 'get': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET "
      "are allowed in this context\r\n*2\r\n$4\r\npong\r\n$0\r\n\r\n");
  three.SendLines({"HELLO 3", "CLIENT REPLY OFF", "PSUBSCRIBE *", "GET k"});
  std::string hello = three.Receive(1);
  while (!hello.ends_with("modules\r\n*0\r\n")) hello += three.Receive(1);
  three.Expect(">3\r\n$10\r\npsubscribe\r\n$1\r\n*\r\n:1\r\n");
  publisher.SendLines({"PUBLISH c hi", "PUBLISH d ho"});
  publisher.Expect(":2\r\n:1\r\n");
  two.Expect("*3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$2\r\nhi\r\n");
  three.Expect(
      ">4\r\n$8\r\npmessage\r\n$1\r\n*\r\n$1\r\nc\r\n$2\r\nhi\r\n"
      ">4\r\n$8\r\npmessage\r\n$1\r\n*\r\n$1\r\nd\r\n$2\r\nho\r\n");
  two.SendLines({"RESET", "GET k"});
  two.Expect("+RESET\r\n$-1\r\n");
  EXPECT_EQ(Execute(*session_, "PUBSUB NUMSUB c"), "c,0");
}

TEST_F(PubSubConnectionTest, WhoMayNotHearItsChannelAnyMoreIsDisconnected) {
  ASSERT_EQ(Execute(*session_, "ACL SETUSER u on nopass +@all &c &d"), "OK");
  Peer loses(*thread_);
  Peer keeps(*other_thread_);
  loses.SendLines({"AUTH u x", "SUBSCRIBE c"});
  loses.Expect("+OK\r\n" + std::string(kSubscribed));
  keeps.SendLines({"AUTH u x", "SUBSCRIBE d"});
  keeps.Expect("+OK\r\n*3\r\n$9\r\nsubscribe\r\n$1\r\nd\r\n:1\r\n");
  ASSERT_EQ(Execute(*session_, "ACL SETUSER u resetchannels &d"), "OK");
  EXPECT_EQ(loses.Receive(1), "");
  EXPECT_EQ(Execute(*session_, "PUBLISH d hi"), "1");
  keeps.Expect("*3\r\n$7\r\nmessage\r\n$1\r\nd\r\n$2\r\nhi\r\n");
}

TEST_F(PubSubConnectionTest, OnesOwnMessagesFollowTheReply) {
  Peer peer(*thread_);
  peer.SendLines({"HELLO 3", "SUBSCRIBE c"});
  std::string received = peer.Receive(1);
  while (!received.ends_with(":1\r\n")) received += peer.Receive(1);
  peer.SendLines({"MULTI", "PUBLISH c one", "UNSUBSCRIBE c", "PUBLISH c two", "EXEC", "PING"});
  peer.Expect(
      "+OK\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n"
      "*3\r\n:1\r\n>3\r\n$11\r\nunsubscribe\r\n$1\r\nc\r\n:0\r\n:0\r\n+PONG\r\n");
}

TEST_F(PubSubConnectionTest, NobodyHearsOfAChangeThatACrashWouldUndo) {
  Peer subscriber(*thread_);
  subscriber.SendLines({"SUBSCRIBE c"});
  subscriber.Expect(kSubscribed);
  ASSERT_EQ(Execute(*session_, "SUBSCRIBE c"), "subscribe,c,1");
  gate_.Hold();
  Peer writer(*other_thread_);
  writer.SendLines({"SET k v", "PUBLISH c stored"});
  ASSERT_TRUE(Eventually([&] { return db_->store().core().statistics().Sum().commands >= 3; }));
  auto message = std::async(std::launch::async, [&] {
    std::optional<Reply> next = session_->NextMessage(-1);
    return std::make_pair(next ? Text(*next) : "none", gate_.released());
  });
  auto received = std::async(std::launch::async, [&] {
    const std::string text = subscriber.Receive(1);
    return std::make_pair(text, gate_.released());
  });
  EXPECT_EQ(received.wait_for(std::chrono::milliseconds(50)), std::future_status::timeout);
  gate_.Release();
  EXPECT_EQ(received.get(), std::make_pair(std::string("*"), true));
  EXPECT_EQ(message.get(), std::make_pair(std::string("message,c,stored"), true));
  writer.Expect("+OK\r\n:2\r\n");
}

TEST(EmbeddedPubSub, MessagesAreFetched) {
  auto db = *Db::Open({});
  const auto hearing = db->NewSession();
  const auto telling = db->NewSession();
  EXPECT_EQ(hearing->NextMessage(0), std::nullopt);
  EXPECT_EQ(Execute(*hearing, "SUBSCRIBE a b"), "subscribe,b,2");
  EXPECT_EQ(Execute(*telling, "PUBLISH a 1"), "1");
  for (const char* line : {"MULTI", "PUBLISH b 2", "PUBLISH c 3"}) Execute(*telling, line);
  EXPECT_EQ(Execute(*telling, "EXEC"), "1,0");
  EXPECT_EQ(Text(hearing->NextMessage(0).value()), "message,a,1");
  EXPECT_EQ(Text(hearing->NextMessage(-1).value()), "message,b,2");
  EXPECT_EQ(hearing->NextMessage(1), std::nullopt);
  auto late = std::async(std::launch::async, [&] { return hearing->NextMessage(-1); });
  EXPECT_EQ(Execute(*telling, "PUBLISH a 4"), "1");
  EXPECT_EQ(Text(late.get().value()), "message,a,4");
}

TEST(EmbeddedPubSub, WhoDoesNotFetchHoldsUpNobody) {
  auto db = *Db::Open({});
  const auto hearing = db->NewSession();
  const auto telling = db->NewSession();
  EXPECT_EQ(Execute(*hearing, "SUBSCRIBE a"), "subscribe,a,1");
  const std::string payload(1 << 20, 'x');
  int heard = 0;
  while (telling->Execute({"PUBLISH", "a", payload}).integer == 1) ASSERT_LT(++heard, 100);
  EXPECT_GE(heard, 32);
  for (int i = 0; i < heard; ++i) {
    const std::optional<Reply> message = hearing->NextMessage(0);
    ASSERT_TRUE(message && message->elements.size() == 3) << i;
  }
  EXPECT_EQ(Text(hearing->NextMessage(0).value()),
            "ERR messages were not fetched in time, so the subscriptions have ended");
  EXPECT_EQ(hearing->NextMessage(0), std::nullopt);
  EXPECT_EQ(Execute(*hearing, "SUBSCRIBE a"), "subscribe,a,1");
  EXPECT_EQ(Execute(*telling, "PUBLISH a 1"), "1");
  EXPECT_EQ(Text(hearing->NextMessage(0).value()), "message,a,1");
}

TEST(EmbeddedPubSub, AClosedStoreEndsTheWait) {
  auto db = *Db::Open({});
  const auto hearing = db->NewSession();
  EXPECT_EQ(Execute(*hearing, "SUBSCRIBE a"), "subscribe,a,1");
  auto waiting = std::async(std::launch::async, [&] { return hearing->NextMessage(-1); });
  EXPECT_TRUE(db->Close());
  EXPECT_EQ(Text(waiting.get().value()), "CLOSED The store was closed");
  EXPECT_EQ(Text(hearing->NextMessage(0).value()), "CLOSED The store was closed");
}

}  // namespace
}  // namespace holdfast::engine_test
