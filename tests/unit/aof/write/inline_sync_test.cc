// Syncs on the threads that append. The clock stands still, so every sync is quick unless a test
// moves the clock during it.
#include "aof/write/inline_sync.h"

#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "tests/sim/eventually.h"
#include "tests/unit/aof/log_fixture.h"

namespace holdfast::aof {
namespace {

class InlineSyncTest : public testing::Test {
 protected:
  void Open(bool background = false) {
    harness_.options.background = background;
    ASSERT_TRUE(harness_.Open());
    ASSERT_GT(SyncUntilQuick(), 0);
  }
  LogWriter& log() const { return *harness_.log; }
  LogPosition Append(const std::string& record = "*record\r\n") {
    appended_ += record;
    return harness_.Append(record);
  }
  bool MaySyncInline() { return InlineSync::Announce(log()).announced(); }
  // Returns how many syncs were needed before an inline sync was allowed.
  int SyncUntilQuick() {
    for (int syncs = 0; syncs < 1000; ++syncs) {
      const LogPosition position = Append();
      const bool quick = MaySyncInline();
      EXPECT_TRUE(log().WaitFor(position));
      if (quick) return syncs;
    }
    return -1;
  }
  // Does what an I/O thread does at the end of a turn.
  void EndTurn(LogPosition position) {
    InlineSync sync = InlineSync::Announce(log());
    ASSERT_TRUE(sync.announced());
    log().FlushTurn();
    sync.Run(position);
  }
  std::string Durable() const {
    const ReadBack found = ReadLog(*disk_.AfterPowerCut({.operation = disk_.operations()}));
    EXPECT_EQ(found.damage, "");
    return found.payload;
  }
  void ExpectFailureIsRepaired(sim::Call call) {
    const std::string acknowledged = appended_;
    const LogPosition covered = log().covered();
    const LogPosition position = Append("*fails\r\n");
    disk_.FailAt({.calls = call, .written_256ths = 100});
    EndTurn(position);
    EXPECT_EQ(disk_.FaultsRaised(), 1);
    EXPECT_EQ(log().covered(), covered);
    EXPECT_EQ(Durable(), acknowledged);
    EXPECT_EQ(log().Admission(false), AdmissionState::kRefused);
    EXPECT_FALSE(MaySyncInline());
    log().SyncTurn();
    EXPECT_EQ(log().covered(), position);
    EXPECT_EQ(Durable(), appended_);
    EXPECT_EQ(harness_.catalog.Count(), 2);
    EXPECT_TRUE(log().Admits());
  }

  sim::SimulatedFileSystem disk_;
  LogHarness harness_{disk_, SyncPolicy::kAlways};
  std::string appended_;
};

TEST_F(InlineSyncTest, NothingIsCoveredBeforeTheSyncHasReturned) {
  Open();
  const LogPosition before = log().covered();
  const LogPosition position = Append();
  int syncs = 0;
  disk_.set_before_sync([&](const std::string&) {
    EXPECT_EQ(log().covered(), before);
    ++syncs;
  });
  EndTurn(position);
  disk_.set_before_sync({});
  EXPECT_EQ(syncs, 1);
  EXPECT_EQ(log().covered(), position);
  EXPECT_EQ(Durable(), appended_);
}

TEST_F(InlineSyncTest, TheTurnsOfOtherThreadsShareItsFrameAndItsSync) {
  Open();
  const LogStats before = log().Stats();
  const LogPosition first = Append();
  InlineSync sync = InlineSync::Announce(log());
  const LogPosition second = Append();
  InlineSync other = InlineSync::Announce(log());
  log().FlushTurn();
  const LogPosition third = Append();
  log().FlushTurn();
  sync.Run(first);
  EXPECT_EQ(log().covered(), third);
  other.Run(second);
  EXPECT_EQ(log().Stats().frames, before.frames + 1);
  EXPECT_EQ(log().Stats().syncs, before.syncs + 1);
  EXPECT_EQ(Durable(), appended_);
}

TEST_F(InlineSyncTest, TheLastThreadThatWithdrawsWritesTheDeferredRecords) {
  Open();
  const LogPosition position = Append();
  InlineSync first = InlineSync::Announce(log());
  InlineSync second = InlineSync::Announce(log());
  log().FlushTurn();
  first = {};
  EXPECT_LT(log().written(), position);
  log().SetPolicy(SyncPolicy::kEverysec);
  second = {};
  EXPECT_EQ(log().covered(), position);
  EXPECT_LT(log().synced(), position);
}

TEST_F(InlineSyncTest, OnlyAFewThreadsWaitForTheRole) {
  Open();
  Append();
  std::vector<InlineSync> syncs(SyncRole::kMostAnnounced);
  for (InlineSync& sync : syncs) sync = InlineSync::Announce(log());
  EXPECT_TRUE(syncs.back().announced());
  EXPECT_FALSE(MaySyncInline());
  syncs.pop_back();
  EXPECT_TRUE(MaySyncInline());
}

TEST_F(InlineSyncTest, OtherPoliciesLargeWritesAndRotationsAreLeftToTheSyncThread) {
  Open();
  EXPECT_FALSE(MaySyncInline());  // There is nothing to sync.
  Append();
  log().SetPolicy(SyncPolicy::kEverysec);
  EXPECT_FALSE(MaySyncInline());
  log().SetPolicy(SyncPolicy::kAlways);
  EXPECT_TRUE(MaySyncInline());
  ASSERT_TRUE(log().PrepareRotation());
  ASSERT_TRUE(log().Rotate());
  EXPECT_FALSE(MaySyncInline());
  ASSERT_TRUE(log().FinishRotation());
  Append();
  EXPECT_TRUE(MaySyncInline());
  Append(std::string(300 << 10, 'x'));
  EXPECT_FALSE(MaySyncInline());
}

TEST_F(InlineSyncTest, ARotationThatBeginsAfterTheAnnouncementIsFinishedInOrder) {
  Open();
  const LogPosition cut = Append("*before\r\n");
  InlineSync sync = InlineSync::Announce(log());
  ASSERT_TRUE(log().PrepareRotation());
  ASSERT_TRUE(log().Rotate());
  const LogPosition position = Append("*after\r\n");
  sync.Run(position);
  EXPECT_EQ(log().covered(), position);
  EXPECT_EQ(harness_.catalog.Count(), 2);
  EXPECT_EQ(Durable(), appended_);
  const auto point = log().FinishRotation();
  ASSERT_TRUE(point);
  EXPECT_EQ(point->position, cut);
}

TEST_F(InlineSyncTest, ASlowSyncEndsThemUntilManyQuickOnesHaveFollowed) {
  Open();
  disk_.set_before_sync([&](const std::string&) { harness_.clock.AdvanceMs(100); });
  EndTurn(Append());
  disk_.set_before_sync([&](const std::string&) { harness_.clock.AdvanceMs(2); });
  EXPECT_EQ(SyncUntilQuick(), -1);
  disk_.set_before_sync([&](const std::string&) { harness_.clock.AdvanceMs(100); });
  ASSERT_TRUE(log().WaitFor(Append()));
  disk_.set_before_sync({});
  EXPECT_GT(SyncUntilQuick(), 10);
}

TEST_F(InlineSyncTest, AFailedSyncCoversNothingAndIsRepairedWithANewFile) {
  Open();
  ExpectFailureIsRepaired(sim::kSync);
  EXPECT_GT(SyncUntilQuick(), 10);
}

TEST_F(InlineSyncTest, AFailedWriteCoversNothingAndIsRepairedWithANewFile) {
  Open();
  ExpectFailureIsRepaired(sim::kWrite);
}

TEST_F(InlineSyncTest, AnAnnouncedSyncDoesNotTouchALogThatWasClosed) {
  Open();
  const LogPosition position = Append();
  InlineSync sync = InlineSync::Announce(log());
  disk_.FailAt({.calls = sim::kSync, .for_ever = true});
  EXPECT_FALSE(log().Close());
  const uint64_t calls = disk_.CallCount();
  sync.Run(position);
  EXPECT_EQ(disk_.CallCount(), calls);
  EXPECT_LT(log().covered(), position);
}

TEST_F(InlineSyncTest, AThreadDoesNotWaitForTheEndOfAnotherThreadsSlowSync) {
  Open();
  std::atomic<bool> syncing{false};
  std::promise<void> release;
  disk_.set_before_sync([&, released = release.get_future().share()](const std::string&) {
    syncing = true;
    released.wait();
  });
  const LogPosition first = Append();
  std::thread slow([&] { EndTurn(first); });
  EXPECT_TRUE(sim::Eventually([&] { return syncing.load(); }));
  const LogPosition second = Append();
  EndTurn(second);
  EXPECT_EQ(log().written(), second);
  EXPECT_LT(log().covered(), first);
  harness_.clock.AdvanceMs(6);
  EXPECT_FALSE(MaySyncInline());
  release.set_value();
  slow.join();
  disk_.set_before_sync({});
  EXPECT_EQ(log().covered(), first);
}

TEST_F(InlineSyncTest, TheSyncThreadRepairsAFailureOfAWaitersOwnSync) {
  Open(true);
  std::atomic<bool> failed{false};
  disk_.set_before_sync([&, self = std::this_thread::get_id()](const std::string&) {
    if (std::this_thread::get_id() == self && !failed.exchange(true))
      disk_.FailAt({.calls = sim::kSync, .path_part = TestCatalog::Name(1)});
  });
  for (int i = 0; i < 1000 && !failed; ++i) EXPECT_TRUE(log().WaitFor(Append()));
  EXPECT_TRUE(failed);
  EXPECT_TRUE(sim::Eventually([&] { return log().Stats().recoveries == 1; }));
  EXPECT_EQ(Durable(), appended_);
  harness_.log.reset();
}

// Each thread notes how far the disk was when its record was covered. A power failure at that point
// must keep the record.
TEST_F(InlineSyncTest, CoveredRecordsOfManyThreadsSurviveAPowerFailure) {
  Open(true);
  constexpr int kRounds = 100;
  const auto record = [](int thread, int round) {
    return "<" + std::to_string(thread) + ":" + std::to_string(round) + ">";
  };
  const auto write = [&](int thread) {
    std::vector<size_t> operations;
    for (int round = 0; round < kRounds; ++round) {
      const LogPosition position = harness_.Append(record(thread, round));
      {
        InlineSync sync = thread == 0 ? InlineSync() : InlineSync::Announce(log());
        log().FlushTurn();
        if (round % 5 != thread) sync.Run(position);
      }
      EXPECT_TRUE(sim::Eventually([&] { return log().covered() >= position; }));
      operations.push_back(disk_.operations());
    }
    return operations;
  };
  std::vector<std::future<std::vector<size_t>>> writers(4);
  for (int thread = 0; auto& writer : writers)
    writer = std::async(std::launch::async, write, thread++);
  for (int thread = 0; auto& writer : writers) {
    const std::vector<size_t> operations = writer.get();
    for (int round = thread; round < kRounds; round += 7) {
      const auto after = disk_.AfterPowerCut({.operation = operations[static_cast<size_t>(round)]});
      EXPECT_TRUE(ReadLog(*after).payload.contains(record(thread, round)));
    }
    ++thread;
  }
}

}  // namespace
}  // namespace holdfast::aof
