// Parked commands of connections and of embedded sessions sleep until an event wakes them.
#include <gtest/gtest.h>

#include <cstddef>
#include <future>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "engine/session/session.h"
#include "engine/store.h"
#include "tests/unit/engine/engine_fixture.h"
#include "tests/unit/server/net/peer.h"
#include "tests/unit/server/net/running_io_thread.h"

namespace holdfast::engine_test {
namespace {

// The log is never synced until a test changes the policy.
class ParkedCommandTest : public testing::Test {
 protected:
  bool AwaitParked(size_t expected) {
    return Eventually([&] {
      size_t parked = 0;
      db_->store().clients().ForEach(
          [&](const commands::Session& session) { parked += session.shared.blocked ? 1 : 0; });
      return parked == expected;
    });
  }
  // Returns how many parked commands were tried since the last call. Each attempt records its
  // command in the session.
  size_t TakeRetried() {
    size_t retried = 0;
    db_->store().clients().ForEach([&](commands::Session& session) {
      if (session.shared.blocked && session.shared.last_command.exchange(nullptr) != nullptr)
        ++retried;
    });
    return retried;
  }
  std::future<std::string> Start(std::string_view line) {
    return std::async(std::launch::async, [this, line] { return Execute(*embedded_, line); });
  }

  sim::SimulatedFileSystem disk_;
  std::unique_ptr<Db> db_ = MustOpen(disk_, {{"appendfsync", "no"}});
  std::unique_ptr<DbSession> admin_ = db_->NewSession();
  std::unique_ptr<DbSession> embedded_ = db_->NewSession();
};

TEST_F(ParkedCommandTest, PausedConnectionsAreNotRetriedUntilThePauseIsLifted) {
  constexpr size_t kClients = 50;
  RunningIoThread thread(db_->store());
  ASSERT_EQ(Execute(*admin_, "CLIENT PAUSE 100000000 WRITE"), "OK");
  std::vector<std::unique_ptr<Peer>> peers;
  for (size_t i = 0; i < kClients; ++i) {
    peers.push_back(std::make_unique<Peer>(*thread));
    peers.back()->SendLines({"SET k v"});
  }
  ASSERT_TRUE(AwaitParked(kClients));
  // These timeouts use the thread's retry timer, so any earlier retry precedes their replies.
  Peer timer(*thread);
  timer.SendLines({"WAIT 1 5"});
  timer.Expect(":0\r\n");
  EXPECT_EQ(TakeRetried(), kClients);
  timer.SendLines({"WAIT 1 150"});
  timer.Expect(":0\r\n");
  EXPECT_EQ(TakeRetried(), 0u);
  ASSERT_EQ(Execute(*admin_, "CLIENT UNPAUSE"), "OK");
  for (const auto& peer : peers) peer->Expect("+OK\r\n");
}

TEST_F(ParkedCommandTest, APauseEndsAtItsDeadline) {
  RunningIoThread thread(db_->store());
  Peer peer(*thread);
  peer.SendLines({"CLIENT PAUSE 20", "SET a 1"});
  peer.Expect("+OK\r\n+OK\r\n");
  ASSERT_EQ(Execute(*embedded_, "CLIENT PAUSE 20"), "OK");
  EXPECT_EQ(Execute(*embedded_, "INCR a"), "2");
}

// A pause has no safety retry, so a lost wake-up would leave a command unanswered.
TEST_F(ParkedCommandTest, AnUnpauseThatRacesWithParkingIsNotMissed) {
  RunningIoThread thread(db_->store());
  Peer peer(*thread);
  for (int i = 0; i < 300; ++i) {
    db_->store().clients().HoldWrites(true);
    std::future<std::string> reply = Start("SET a 1");
    peer.SendLines({"SET b 1"});
    for (int delay = 0; delay < i % 20; ++delay) Execute(*admin_, "PING");
    db_->store().clients().HoldWrites(false);
    ASSERT_EQ(peer.Receive(5), "+OK\r\n");
    ASSERT_EQ(reply.get(), "OK");
  }
}

TEST_F(ParkedCommandTest, APausedWriteIsDroppedWithItsClient) {
  RunningIoThread thread(db_->store());
  ASSERT_EQ(Execute(*admin_, "CLIENT PAUSE 100000000 WRITE"), "OK");
  {
    Peer peer(*thread);
    peer.SendLines({"SET k v"});
    ASSERT_TRUE(AwaitParked(1));
  }
  ASSERT_TRUE(Eventually([&] { return thread->connections() == 0; }));
  ASSERT_EQ(Execute(*admin_, "CLIENT UNPAUSE"), "OK");
  EXPECT_EQ(Execute(*admin_, "GET k"), "nil");
}

TEST_F(ParkedCommandTest, AnEmbeddedWaitAofWaitsForTheSyncButNotForReplicas) {
  ASSERT_EQ(Execute(*embedded_, "SET k v"), "OK");
  EXPECT_EQ(Execute(*embedded_, "WAITAOF 1 0 5"), "0,0");
  std::future<std::string> reply = Start("WAITAOF 1 1 0");
  EXPECT_TRUE(AwaitParked(1));
  EXPECT_EQ(Execute(*admin_, "CONFIG SET appendfsync always"), "OK");
  EXPECT_EQ(reply.get(), "1,0");
}

TEST_F(ParkedCommandTest, AnEmbeddedWaitAofDoesNotWaitInATransactionOrScript) {
  ASSERT_EQ(Execute(*embedded_, "SET k v"), "OK");
  ASSERT_EQ(Execute(*embedded_, "MULTI"), "OK");
  ASSERT_EQ(Execute(*embedded_, "WAITAOF 1 0 0"), "QUEUED");
  EXPECT_EQ(Execute(*embedded_, "EXEC"), "0,0");
  EXPECT_EQ(Execute(*embedded_, "EVAL return(redis.call('WAITAOF',1,0,0)) 0"), "0,0");
}

TEST_F(ParkedCommandTest, InterruptUnblockAndCloseEndAnEmbeddedWaitAof) {
  const std::string id = Execute(*embedded_, "CLIENT ID");
  ASSERT_EQ(Execute(*embedded_, "SET k v"), "OK");
  std::future<std::string> reply = Start("WAITAOF 1 0 0");
  EXPECT_TRUE(AwaitParked(1));
  embedded_->Interrupt();
  EXPECT_EQ(reply.get(), "0,0");

  reply = Start("WAITAOF 1 0 0");
  EXPECT_TRUE(AwaitParked(1));
  EXPECT_EQ(Execute(*admin_, "CLIENT UNBLOCK " + id + " ERROR"), "1");
  EXPECT_TRUE(reply.get().starts_with("UNBLOCKED"));

  reply = Start("WAITAOF 1 0 0");
  EXPECT_TRUE(AwaitParked(1));
  EXPECT_TRUE(db_->Close());
  EXPECT_TRUE(reply.get().starts_with("CLOSED"));
}

}  // namespace
}  // namespace holdfast::engine_test
