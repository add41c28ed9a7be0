// Checks which history is kept for how long, and that it yields to the limits of the disk.
#include "engine/persistence/disk/history_policy.h"

#include <gtest/gtest.h>

#include <vector>

#include "engine/persistence/disk/disk_ledger.h"

namespace holdfast {
namespace {

// Takes a snapshot every minute for a day, and calls `check` after each from the second hour on.
template <typename Check>
void SimulateHistory(uint64_t allowed_bytes, const Check& check) {
  constexpr int64_t kPauseMs = 60'000;
  HistoryLimits limits{.keep_ms = 60 * kPauseMs, .bytes = allowed_bytes};
  std::vector<MeasuredPeriod> periods;
  while (limits.now_ms < 24 * limits.keep_ms) {
    limits.now_ms += kPauseMs;
    periods.push_back({.begin_ms = limits.now_ms - kPauseMs,
                       .end_ms = limits.now_ms,
                       .start_bytes = 10,
                       .log_bytes = 10});
    while (const auto step = NextHistoryStep(periods, limits)) {
      const auto period = periods.begin() + static_cast<std::ptrdiff_t>(step->period);
      const bool merges = step->kind == HistoryStep::Kind::kMerge;
      if (merges) {
        (period - 1)->end_ms = period->end_ms;
        (period - 1)->log_bytes += period->log_bytes;
      }
      periods.erase(merges ? period : periods.begin(), period + 1);
    }
    ASSERT_FALSE(periods.empty());
    if (limits.now_ms > limits.keep_ms)
      check(periods.size(), (limits.now_ms - periods.front().begin_ms) / kPauseMs);
  }
}

TEST(HistoryPolicyTest, ThreeCheckpointsCoverTheHour) {
  SimulateHistory(1'000'000, [](size_t checkpoints, int64_t minutes) {
    EXPECT_LE(checkpoints, 3U);
    EXPECT_GE(minutes, 60);
    EXPECT_LE(minutes, 90);
  });
}

TEST(HistoryPolicyTest, LittleSpaceShortensItInSteps) {
  SimulateHistory(400, [](size_t checkpoints, int64_t minutes) {
    EXPECT_LE(static_cast<int64_t>(checkpoints) + minutes, 40);
    EXPECT_GE(minutes, 25);
  });
}

TEST(HistoryPolicyTest, APeriodWithoutWritesStaysUnlessItKeepsManyFreedBytes) {
  const HistoryLimits limits{.now_ms = 20, .keep_ms = 1000, .bytes = UINT64_MAX};
  std::vector<MeasuredPeriod> periods = {{.end_ms = 10, .start_bytes = 50'000, .is_idle = true}};
  EXPECT_FALSE(NextHistoryStep(periods, limits));
  periods[0].start_bytes = 40'000'000;
  EXPECT_TRUE(NextHistoryStep(periods, limits) == HistoryStep());
  periods[0].is_idle = false;
  EXPECT_FALSE(NextHistoryStep(periods, limits));
}

uint64_t HistoryAllowance(const DiskUsage& usage, uint64_t max_disk, bool drops) {
  return DiskLedger({.max_disk = max_disk, .drops = drops, .usage = usage}).ForHistory();
}

TEST(HistoryPolicyTest, ItMayUseTheFreePartOfMaxDisk) {
  constexpr uint64_t kMegabytes = uint64_t{1} << 20;
  const DiskUsage usage{.total = 10 * kMegabytes, .free = 400 * kMegabytes};
  EXPECT_EQ(HistoryAllowance(usage, 0, false), 40 * kMegabytes);
  EXPECT_EQ(HistoryAllowance(usage, 200 * kMegabytes, false), 170 * kMegabytes);
  EXPECT_LT(HistoryAllowance(usage, 4000 * kMegabytes, false), usage.free);
  EXPECT_EQ(LongestRetainedLog(usage), 20 * kMegabytes);
  EXPECT_EQ(LongestRetainedLog({.total = 900 * kMegabytes, .free = 100 * kMegabytes}), UINT64_MAX);
}

TEST(HistoryPolicyTest, ItIsGoneBeforeAnyLimitIsReached) {
  constexpr uint64_t kWholeVolume = 1'000'000'000;
  EXPECT_EQ(HistoryAllowance({.free = kWholeVolume}, 0, false), kWholeVolume / 10);
  EXPECT_EQ(HistoryAllowance({.total = 600, .pending = 100}, 1000, false), 200U);
  for (uint64_t used = 0; used < kWholeVolume; used += kWholeVolume / 100) {
    const DiskUsage usage{.total = used, .tier = used, .free = kWholeVolume - used};
    const DiskLedger cache({.drops = true, .usage = usage});
    EXPECT_TRUE(used < cache.volume_limit() || HistoryAllowance(usage, 0, false) == 0) << used;
    EXPECT_TRUE(used <= cache.LeastLiveBytes() || HistoryAllowance(usage, 0, true) == 0) << used;
  }
}

}  // namespace
}  // namespace holdfast
