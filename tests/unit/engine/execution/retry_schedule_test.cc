// When the schedule makes parked commands due. The tests pass all times explicitly.
#include "engine/core/retry_schedule.h"

#include <gtest/gtest.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <set>
#include <vector>

#include "engine/store.h"
#include "tests/unit/engine/engine_fixture.h"

namespace holdfast::engine_test {
namespace {

class RetryScheduleTest : public testing::Test {
 protected:
  using WaitReason = commands::WaitReason;
  using Ids = std::vector<uint64_t>;
  static constexpr int64_t kMs = 1'000'000;

  // Parks a command as an owner does, whose second attempt fails too.
  void Park(uint64_t id, const commands::WaitState& wait, int64_t now_ns = 0) {
    if (schedule_.Add(id, wait, now_ns)) return;
    ASSERT_TRUE(schedule_.Add(id, wait, now_ns));
  }
  Ids DueAt(int64_t now_ns) {
    Ids ids;
    for (const RetrySchedule::Due& due : schedule_.TakeDue(now_ns)) ids.push_back(due.id);
    return ids;
  }

  sim::SimulatedFileSystem disk_;
  std::unique_ptr<Db> db_ = MustOpen(disk_, {{"appendfsync", "no"}});
  Core& core_ = db_->store().core();
  std::atomic<int> wakes_{0};
  RetrySchedule schedule_{core_, [this] { ++wakes_; }};
};

TEST_F(RetryScheduleTest, AnAttemptBeforeTheSignalWasArmedIsRepeated) {
  const uint64_t epoch = schedule_.epoch();
  EXPECT_FALSE(schedule_.Add(1, {.reason = WaitReason::kPause}, 0));
  EXPECT_TRUE(schedule_.Add(1, {.reason = WaitReason::kPause}, 0));
  EXPECT_TRUE(schedule_.Add(2, {.reason = WaitReason::kPause}, 0));
  EXPECT_FALSE(schedule_.Add(3, {.reason = WaitReason::kPause}, 0, epoch));
}

TEST_F(RetryScheduleTest, APauseIsNeverProbedAndEndsInOrderOfArrival) {
  for (const uint64_t id : {3u, 1u, 4u, 2u}) Park(id, {.reason = WaitReason::kPause});
  schedule_.Remove(4);
  EXPECT_EQ(schedule_.next_ns(), RetrySchedule::kNever);
  EXPECT_EQ(DueAt(1'000'000 * kMs), Ids{});
  core_.clients().pause_changed().Notify();
  core_.clients().Unpause();
  EXPECT_EQ(wakes_, 1);
  EXPECT_EQ(DueAt(1'000'000 * kMs), (Ids{3, 1, 2}));
}

TEST_F(RetryScheduleTest, TheEarliestDeadlineCounts) {
  Park(1, {.reason = WaitReason::kPause, .deadline_ns = 50 * kMs});
  Park(2, {.reason = WaitReason::kKeys, .deadline_ns = 90 * kMs});
  schedule_.RetryBy(2, 20 * kMs);
  schedule_.RetryBy(1, 70 * kMs);
  EXPECT_EQ(schedule_.next_ns(), 20 * kMs);
  EXPECT_EQ(DueAt(49 * kMs), Ids{2});
  EXPECT_EQ(DueAt(50 * kMs), Ids{1});
  EXPECT_EQ(schedule_.next_ns(), RetrySchedule::kNever);
}

TEST_F(RetryScheduleTest, ProbesCostTheSameForAnyNumberOfWaitersAndReachThemAll) {
  constexpr int64_t kRounds = 100;
  constexpr int64_t kIntervalNs = 2 * kMs;
  for (uint64_t id = 0; id < kRounds * RetrySchedule::kProbeSize; ++id)
    Park(id, {.reason = WaitReason::kDiskSpace});
  std::set<uint64_t> tried;
  for (int64_t now_ns = kIntervalNs; now_ns <= kRounds * kIntervalNs; now_ns += kIntervalNs) {
    ASSERT_EQ(schedule_.next_ns(), now_ns);
    const Ids ids = DueAt(now_ns);
    ASSERT_EQ(ids.size(), RetrySchedule::kProbeSize);
    for (const uint64_t id : ids) Park(id, {.reason = WaitReason::kDiskSpace}, now_ns);
    tried.insert(ids.begin(), ids.end());
  }
  EXPECT_EQ(tried.size(), kRounds * RetrySchedule::kProbeSize);
}

TEST_F(RetryScheduleTest, OnlyTwoWaitersForMemoryAreProbedAtATime) {
  for (uint64_t id = 0; id < 5; ++id) Park(id, {.reason = WaitReason::kMemory});
  EXPECT_EQ(DueAt(kMs), (Ids{0, 1}));
  EXPECT_EQ(DueAt(2 * kMs), (Ids{2, 3}));
}

TEST_F(RetryScheduleTest, SuccessfulProbesReleaseAllWaitersWithoutDelay) {
  constexpr uint64_t kWaiters = 1000;
  for (uint64_t id = 0; id < kWaiters; ++id) Park(id, {.reason = WaitReason::kMemory});
  std::vector<RetrySchedule::Due> due = schedule_.TakeDue(kMs);
  for (size_t i = 0; i < due.size(); ++i) {
    for (const RetrySchedule::Due& next : schedule_.TakeFollowers(due[i].probed_for))
      due.push_back(next);
  }
  EXPECT_EQ(due.size(), kWaiters);
}

TEST_F(RetryScheduleTest, TheEndOfAScriptWakesButAtMostOnceAMillisecond) {
  const auto session = db_->NewSession();
  Park(1, {.reason = WaitReason::kScript});
  ASSERT_EQ(Text(Execute(*session, Command{"EVAL", "return 1", "0"})), "1");
  EXPECT_EQ(wakes_, 1);
  EXPECT_EQ(DueAt(0), Ids{1});
  Park(1, {.reason = WaitReason::kScript});
  ASSERT_EQ(Text(Execute(*session, Command{"EVAL", "return 1", "0"})), "1");
  EXPECT_EQ(DueAt(0), Ids{});
  EXPECT_EQ(schedule_.next_ns(), kMs);
  EXPECT_EQ(DueAt(kMs), Ids{1});
}

TEST_F(RetryScheduleTest, ASyncOfTheLogWakes) {
  const auto session = db_->NewSession();
  ASSERT_EQ(Execute(*session, "CONFIG SET appendfsync always"), "OK");
  for (int round = 1; round <= 3; ++round) {
    Park(1, {.reason = WaitReason::kLogSync});
    ASSERT_EQ(Execute(*session, "SET k v"), "OK");
    ASSERT_TRUE(Eventually([&] { return wakes_ == round; }));
    EXPECT_EQ(DueAt(0), Ids{1});
  }
}

}  // namespace
}  // namespace holdfast::engine_test
