// WAIT and WAITAOF, which hold their client up: until when, and that nobody waits for one who left.
#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>
#include <thread>

#include "tests/unit/engine/parking_client.h"
#include "tests/unit/engine/persistence/log_switch.h"
#include "tests/unit/server/net/peer.h"
#include "tests/unit/server/net/running_io_thread.h"

namespace holdfast::engine_test {
namespace {

// No sync comes by itself: there is no policy that asks for one, until the test sets it.
class BlockingTest : public testing::Test {
 protected:
  BlockingTest() {
    Options options = OptionsOn(disk_, {{"appendfsync", "no"}});
    options.clock = &clock_;
    auto opened = Db::Open(options);
    EXPECT_TRUE(opened);
    db_ = *std::move(opened);
    other_ = db_->NewSession();
    executor_ = std::make_unique<Executor>(db_->store().execution());
    client_ = std::make_unique<ParkingClient>(*executor_);
  }

  std::optional<std::string> Try(std::string_view line) { return client_->Try(line); }
  void AdvanceMs(int64_t ms) { clock_.SetMs(clock_.NowMs() + ms); }

  sim::SimulatedFileSystem disk_;
  TestClock clock_;
  std::unique_ptr<Db> db_;
  std::unique_ptr<DbSession> other_;
  std::unique_ptr<Executor> executor_;
  std::unique_ptr<ParkingClient> client_;
};

TEST_F(BlockingTest, WaitEndsWithItsTime) {
  EXPECT_EQ(Try("WAIT 0 0"), "0");
  EXPECT_EQ(Try("WAIT 1 100"), std::nullopt);
  AdvanceMs(99);
  EXPECT_EQ(Try("WAIT 1 100"), std::nullopt);
  AdvanceMs(1);
  EXPECT_EQ(Try("WAIT 1 100"), "0");
  EXPECT_EQ(Try("WAIT 1 100"), std::nullopt) << "the next has a time of its own";
}

TEST_F(BlockingTest, WaitWithoutATimeHasNoEnd) {
  EXPECT_EQ(Try("WAIT 1 0"), std::nullopt);
  AdvanceMs(int64_t{1} << 40);
  EXPECT_EQ(Try("WAIT 1 0"), std::nullopt);
}

TEST_F(BlockingTest, NobodyWaitsInsideATransaction) {
  for (const char* line : {"MULTI", "WAIT 1 0", "WAITAOF 1 1 0"}) EXPECT_TRUE(Try(line)) << line;
  EXPECT_EQ(Try("EXEC"), "0,1,0");
}

TEST_F(BlockingTest, WaitAofWaitsForTheSyncOfItsClientsWrites) {
  EXPECT_EQ(Try("WAITAOF 1 0 0"), "1,0") << "it wrote nothing";
  EXPECT_EQ(Try("SET k v"), "OK");
  EXPECT_EQ(Try("WAITAOF 0 0 0"), "0,0");
  EXPECT_EQ(Try("WAITAOF 1 0 50"), std::nullopt);
  AdvanceMs(50);
  EXPECT_EQ(Try("WAITAOF 1 0 50"), "0,0");
  EXPECT_EQ(Try("WAITAOF 1 0 0"), std::nullopt);
  EXPECT_EQ(Execute(*other_, "CONFIG SET appendfsync always"), "OK");
  EXPECT_EQ(client_->Run("WAITAOF 1 0 0"), "1,0");
}

TEST_F(BlockingTest, WhatOthersWroteNeedsNoSync) {
  EXPECT_EQ(Execute(*other_, "SET k v"), "OK");
  EXPECT_EQ(Try("GET k"), "v");
  EXPECT_EQ(Try("WAITAOF 1 0 0"), "1,0");
}

TEST_F(BlockingTest, WritesOfATransactionCount) {
  for (const char* line : {"MULTI", "SET k v", "EXEC"}) EXPECT_TRUE(Try(line)) << line;
  EXPECT_EQ(Try("WAITAOF 1 0 0"), std::nullopt);
}

TEST_F(BlockingTest, ALogThatIsTurnedOffLetsGo) {
  EXPECT_EQ(Try("SET k v"), "OK");
  EXPECT_EQ(Try("WAITAOF 1 0 0"), std::nullopt);
  ASSERT_TRUE(TurnOff(*db_, *other_));
  EXPECT_EQ(Try("WAITAOF 1 0 0"),
            "ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.");
  EXPECT_EQ(Try("WAITAOF 0 0 0"), "0,0");
}

class BlockedConnectionTest : public BlockingTest {
 protected:
  RunningIoThread thread_{db_->store()};
};

TEST_F(BlockedConnectionTest, WhatComesAfterWaitsToo) {
  Peer peer(*thread_);
  Peer forever(*thread_);
  forever.SendLines({"PING", "WAIT 1 0", "PING"});
  forever.Expect("+PONG\r\n");
  peer.SendLines({"SET k v", "WAIT 1 20", "WAITAOF 1 0 0", "GET k"});
  peer.Expect("+OK\r\n");
  AdvanceMs(20);
  peer.Expect(":0\r\n");
  EXPECT_EQ(Execute(*other_, "CONFIG SET appendfsync always"), "OK");
  peer.Expect("*2\r\n:1\r\n:0\r\n$1\r\nv\r\n");
}

TEST_F(BlockedConnectionTest, AClientThatLeavesIsNotWaitedFor) {
  {
    Peer peer(*thread_);
    peer.SendLines({"PING", "WAIT 1 0"});
    peer.Expect("+PONG\r\n");
  }
  EXPECT_TRUE(Eventually([&] { return thread_->connections() == 0; }));
}

}  // namespace
}  // namespace holdfast::engine_test
