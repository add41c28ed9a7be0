#include "engine/persistence/disk/quota_estimate.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <vector>

#include "engine/persistence/disk/disk_ledger.h"
#include "engine/persistence/disk/reserve_plan.h"

namespace holdfast {
namespace {

class QuotaEstimateTest : public testing::Test {
 protected:
  static constexpr uint64_t kMb = uint64_t{1} << 20;

  DiskUsage Measured() const {
    DiskUsage usage = usage_;
    estimate_.Apply(usage);
    return usage;
  }
  // Runs the probe that is due against `quota_bytes_`, and returns its limits.
  std::optional<aof::ProbeLimits> ProbeAt(int second) {
    const DiskUsage usage = Measured();
    situation_.now = QuotaEstimate::Time(std::chrono::seconds(second));
    const std::optional<aof::ProbeLimits> probe = estimate_.NextProbe(usage, situation_);
    if (!probe) return probe;
    const uint64_t left = ExcessOver(quota_bytes_, usage.Occupied());
    const uint64_t bytes =
        has_to_write_ ? std::min(probe->bytes, probe->written_bytes) : probe->bytes;
    estimate_.NoteProbe(usage, {.granted_bytes = std::min(bytes, left),
                                .reached_quota = bytes > left,
                                .was_written = has_to_write_});
    return probe;
  }
  std::vector<int> SecondsWithProbes(int from, int end) {
    std::vector<int> seconds;
    for (int second = from; second < end; ++second) {
      if (ProbeAt(second)) seconds.push_back(second);
    }
    return seconds;
  }
  void Grow() {
    const uint64_t bytes = QuotaEstimate::NoticedGrowth(usage_);
    usage_.total += bytes;
    usage_.tier += bytes / 2;
    usage_.pending += bytes / 4;
  }

  QuotaEstimate estimate_;
  QuotaEstimate::Situation situation_;
  DiskUsage usage_{.total = 100 * kMb, .free = 10'000'000 * kMb, .reserve = 4 * kMb};
  uint64_t quota_bytes_ = UINT64_MAX;
  bool has_to_write_ = false;
};

TEST_F(QuotaEstimateTest, AStoreIsProbedAheadOnlyAsItGrowsAndNeverByWriting) {
  EXPECT_EQ(SecondsWithProbes(0, 1000), std::vector{0});
  int probes = 0;
  for (; usage_.total < 1'000'000 * kMb; Grow()) {
    const aof::ProbeLimits probe = ProbeAt(1000).value_or(aof::ProbeLimits());
    probes += probe.bytes > 0 ? 1 : 0;
    EXPECT_EQ(probe.written_bytes, 0U);
  }
  EXPECT_GT(probes, 10);
  EXPECT_LT(probes, 100);
  EXPECT_EQ(Measured().free, usage_.free);
}

class QuotaSizeTest : public QuotaEstimateTest, public testing::WithParamInterface<uint64_t> {};
INSTANTIATE_TEST_SUITE_P(Megabytes, QuotaSizeTest, testing::Values(200, 1000, 50'000));

TEST_P(QuotaSizeTest, AQuotaIsFoundWhileTheWholeReserveFits) {
  quota_bytes_ = GetParam() * kMb;
  for (ProbeAt(0); Measured().quota != quota_bytes_; ProbeAt(0)) {
    ASSERT_LT(usage_.total, quota_bytes_);
    Grow();
  }
  EXPECT_GT(Measured().free, ReservePlan{usage_}.Needed());
}

TEST_F(QuotaEstimateTest, AProbeAheadStaysWithinMaxDisk) {
  situation_.max_disk = 160 * kMb;
  EXPECT_EQ(ProbeAt(0).value_or(aof::ProbeLimits()).bytes, 36 * kMb);
  usage_.total = 150 * kMb;
  EXPECT_FALSE(ProbeAt(1));
}

TEST_F(QuotaEstimateTest, AVolumeThatIsSeenToBeFullIsNotProbed) {
  usage_.free = 10 * kMb;
  EXPECT_FALSE(ProbeAt(0));
  situation_.writes_fail = situation_.lacks_volume = true;
  EXPECT_FALSE(ProbeAt(1));
  situation_.lacks_volume = false;
  EXPECT_TRUE(ProbeAt(2));
}

TEST_F(QuotaEstimateTest, FailedWritesFindAQuotaThatWasLowered) {
  ASSERT_TRUE(ProbeAt(0));
  quota_bytes_ = 128 * kMb;
  situation_.writes_fail = true;
  EXPECT_GT(ProbeAt(1).value_or(aof::ProbeLimits()).written_bytes, 0U);
  EXPECT_EQ(Measured().free, 23 * kMb);
  usage_.free = 10 * kMb;
  EXPECT_EQ(Measured().free, 10 * kMb);
  EXPECT_EQ(Measured().quota, 0U);
}

TEST_F(QuotaEstimateTest, ProbesThatFindNothingNewGetRarerAndWaitForJobs) {
  quota_bytes_ = 128 * kMb;
  EXPECT_EQ(SecondsWithProbes(0, 300), (std::vector{0, 1, 31, 91, 211}));
  situation_.lacks_volume = true;
  EXPECT_EQ(SecondsWithProbes(300, 320), (std::vector{300, 308, 316}));
  situation_.has_job = true;
  EXPECT_FALSE(ProbeAt(10'000));
}

TEST_F(QuotaEstimateTest, AQuotaThatWasLiftedIsOutgrown) {
  quota_bytes_ = 128 * kMb;
  ASSERT_TRUE(ProbeAt(0));
  ASSERT_EQ(Measured().quota, quota_bytes_);
  quota_bytes_ = UINT64_MAX;
  SecondsWithProbes(1, 60);
  EXPECT_EQ(Measured().free, usage_.free);
}

TEST_F(QuotaEstimateTest, WrittenProbesAreRareAndFindALargeQuotaThatWasRaised) {
  has_to_write_ = situation_.writes_fail = true;
  usage_.total = 100'000 * kMb;
  quota_bytes_ = usage_.Occupied() + 60 * kMb;
  ASSERT_TRUE(ProbeAt(0));
  ASSERT_EQ(Measured().quota, quota_bytes_);
  EXPECT_EQ(SecondsWithProbes(1, 1000), (std::vector{1, 123, 367, 855}));
  quota_bytes_ += 1000 * kMb;
  ASSERT_TRUE(ProbeAt(2000));
  EXPECT_GE(Measured().free, 1000 * kMb);
  EXPECT_TRUE(Measured().IsTight());
}

TEST_F(QuotaEstimateTest, ACacheDeletesNoKeysForAQuotaThatOnlyOneProbeHasSeen) {
  const auto deletes_keys = [this] {
    const DiskLedger ledger({.drops = true, .usage = Measured()});
    return ledger.drops() && ledger.StepDue(/*may_drop=*/true);
  };
  usage_.tier = usage_.total;
  quota_bytes_ = 110 * kMb;
  ASSERT_TRUE(ProbeAt(0));
  EXPECT_EQ(Measured().quota, quota_bytes_);
  EXPECT_FALSE(deletes_keys());
  ASSERT_TRUE(ProbeAt(1));
  EXPECT_TRUE(deletes_keys());
}

TEST_F(QuotaEstimateTest, AVolumeThatCannotBeProbedAheadKeepsRoomForASnapshot) {
  const auto wanted = [this] { return ReservePlan{Measured()}.OnLargeVolume(); };
  usage_.pending = 50 * kMb;
  EXPECT_EQ(wanted(), 4 * kMb);
  has_to_write_ = true;
  ASSERT_TRUE(ProbeAt(0));
  EXPECT_GT(wanted(), 50 * kMb);
  usage_.pending = 5000 * kMb;
  EXPECT_EQ(wanted(), 256 * kMb);
  usage_.pending = 0;
  usage_.reserve = 60 * kMb;
  EXPECT_EQ(wanted(), 60 * kMb);
}

}  // namespace
}  // namespace holdfast
