// An I/O thread that syncs the log itself. The store's clock stands still, so syncs count as quick.
#include "server/net/inline_syncer.h"

#include <gtest/gtest.h>
#include <pthread.h>

#include <array>
#include <atomic>
#include <memory>
#include <string>
#include <string_view>
#include <thread>

#include "tests/sim/eventually.h"
#include "tests/unit/engine/engine_fixture.h"
#include "tests/unit/server/net/peer.h"
#include "tests/unit/server/net/running_io_thread.h"

namespace holdfast::engine_test {
namespace {

class InlineSyncerTest : public testing::Test {
 protected:
  InlineSyncerTest() {
    disk_.set_before_sync([this](const std::string&) { BeforeSync(); });
    Options options = OptionsOn(disk_, {{"appendfsync", "always"}});
    options.clock = &clock_;
    db_ = Db::Open(options).value();
    thread_ = std::make_unique<RunningIoThread>(db_->store());
    writer_ = std::make_unique<Peer>(**thread_);
  }
  ~InlineSyncerTest() override { hold_ = hold_others_ = false; }

  void BeforeSync() {
    std::array<char, 16> name{};
    ASSERT_EQ(pthread_getname_np(pthread_self(), name.data(), name.size()), 0);
    EXPECT_NE(std::string_view(name.data()), "hf-io-standby");
    if (std::this_thread::get_id() == test_thread_) ++own_syncs_;
    if (std::string_view(name.data()) != "hf-io") {
      EXPECT_TRUE(sim::Eventually([this] { return !hold_others_; }));
      return;
    }
    ++inline_syncs_;
    EXPECT_TRUE(sim::Eventually([this] { return !hold_; }));
  }
  aof::LogFront& log() const { return *db_->store().core().log().writer(); }
  // Writes until the I/O thread begins a sync. The reply of the last write has not been read.
  bool WriteUntilInlineSync(int most_writes = 1000) {
    const int before = inline_syncs_;
    for (int i = 0; i < most_writes; ++i) {
      const aof::LogPosition tail = log().tail();
      writer_->SendLines({"SET foo 1"});
      EXPECT_TRUE(
          sim::Eventually([&] { return inline_syncs_ > before || log().covered() > tail; }));
      if (inline_syncs_ > before) return true;
      writer_->Expect("+OK\r\n");
    }
    return false;
  }

  const std::thread::id test_thread_ = std::this_thread::get_id();
  std::atomic<bool> hold_{false};  // It holds the syncs of the I/O thread.
  std::atomic<bool> hold_others_{false};
  std::atomic<int> inline_syncs_{0};
  std::atomic<int> own_syncs_{0};
  sim::SimulatedFileSystem disk_;
  TestClock clock_;
  std::unique_ptr<Db> db_;
  std::unique_ptr<RunningIoThread> thread_;
  std::unique_ptr<Peer> writer_;
};

TEST_F(InlineSyncerTest, OtherClientsAreServedWhileAnInlineSyncHangs) {
  for (int round = 0; round < 3; ++round) {
    hold_ = true;
    ASSERT_TRUE(WriteUntilInlineSync());
    const aof::LogPosition held = log().tail();
    Peer reader(**thread_);
    Peer other_writer(**thread_);
    other_writer.SendLines({"SET foo 2"});
    ASSERT_TRUE(sim::Eventually([&] { return log().tail() > held; }));
    reader.SendLines({"PING", "GET bar"});  // The key is in another shard than `foo`.
    reader.Expect("+PONG\r\n$-1\r\n");
    EXPECT_FALSE(writer_->HasInput());
    EXPECT_FALSE(other_writer.HasInput());
    hold_ = false;
    writer_->Expect("+OK\r\n");
    other_writer.Expect("+OK\r\n");
    EXPECT_EQ(log().synced(), log().tail());
    reader.SendLines({"SET foo 3"});  // The loop has noted its readers when it runs this write.
    reader.Expect("+OK\r\n");
    clock_.SetMs(clock_.NowMs() + server::InlineSyncer::kPauseNs / 1'000'000);
  }
}

TEST_F(InlineSyncerTest, AThreadThatHasJustAnsweredAReaderLeavesSyncsToTheSyncThread) {
  ASSERT_TRUE(WriteUntilInlineSync());
  writer_->Expect("+OK\r\n");
  Peer reader(**thread_);
  reader.SendLines({"GET bar"});
  reader.Expect("$-1\r\n");
  EXPECT_FALSE(WriteUntilInlineSync(50));
  clock_.SetMs(clock_.NowMs() + server::InlineSyncer::kPauseNs / 1'000'000);
  EXPECT_TRUE(WriteUntilInlineSync());
}

TEST_F(InlineSyncerTest, TheReplyToAWriteWhoseSyncFailedWaitsForTheRepair) {
  hold_ = true;
  ASSERT_TRUE(WriteUntilInlineSync());
  const aof::LogPosition covered = log().covered();
  hold_others_ = true;
  disk_.FailAt({.calls = sim::kSync, .for_ever = true});
  hold_ = false;
  ASSERT_TRUE(sim::Eventually([&] { return !log().Stats().last_write_ok; }));
  Peer other(**thread_);
  other.SendLines({"SET bar 1"});
  other.Expect("-MISCONF");
  EXPECT_EQ(log().covered(), covered);
  EXPECT_FALSE(writer_->HasInput());
  disk_.ClearFaults();
  hold_others_ = false;
  writer_->Expect("+OK\r\n");
  EXPECT_EQ(log().synced(), log().tail());
}

TEST_F(InlineSyncerTest, AThreadCanBeStoppedWhileItsStandbyServes) {
  hold_ = true;
  ASSERT_TRUE(WriteUntilInlineSync());
  Peer reader(**thread_);
  reader.SendLines({"PING"});
  reader.Expect("+PONG\r\n");
  (*thread_)->Stop();
  hold_ = false;
  thread_->Stop();
  EXPECT_EQ(reader.Receive(1), "");
  EXPECT_EQ(log().synced(), log().tail());
}

TEST_F(InlineSyncerTest, WritesWithoutRepliesAndWaitaofAreSyncedToo) {
  ASSERT_TRUE(WriteUntilInlineSync());
  writer_->Expect("+OK\r\n");
  writer_->SendLines({"SET foo 2", "WAITAOF 1 0 0"});
  writer_->Expect("+OK\r\n*2\r\n:1\r\n:0\r\n");
  const aof::LogPosition tail = log().tail();
  writer_->SendLines({"CLIENT REPLY OFF", "SET foo 3"});
  EXPECT_TRUE(sim::Eventually([&] { return log().synced() > tail; }));
}

TEST_F(InlineSyncerTest, AnEmbeddedSessionSyncsOnItsOwnThread) {
  const auto session = db_->NewSession();
  const int before = own_syncs_;
  for (int i = 0; i < 1000 && own_syncs_ < before + 10; ++i) {
    ASSERT_EQ(Execute(*session, "SET foo 1"), "OK");
    ASSERT_EQ(log().synced(), log().tail());
  }
  EXPECT_EQ(own_syncs_, before + 10);
}

}  // namespace
}  // namespace holdfast::engine_test
