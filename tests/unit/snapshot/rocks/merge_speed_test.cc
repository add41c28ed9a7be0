// The measured speed of the merges follows the recent ones.
#include "snapshot/compaction/merge_speed.h"

#include <gtest/gtest.h>

#include <chrono>

namespace holdfast::snapshot {
namespace {

TEST(MergeSpeedTest, ShortMergesCountByTheirDuration) {
  MergeSpeed speed;
  speed.Record(100'000'000, std::chrono::seconds(1));
  EXPECT_EQ(speed.bytes_per_second(), 100'000'000U);
  speed.Record(1000, std::chrono::milliseconds(1));
  EXPECT_GT(speed.bytes_per_second(), 99'000'000U);
}

TEST(MergeSpeedTest, ItFollowsADiskThatBecomesSlow) {
  MergeSpeed speed;
  for (int merge = 0; merge < 100; ++merge) speed.Record(100'000'000, std::chrono::seconds(1));
  for (int merge = 0; merge < 4; ++merge) speed.Record(100'000'000, std::chrono::seconds(10));
  EXPECT_LT(speed.bytes_per_second(), 11'000'000U);
}

TEST(MergeSpeedTest, AMergeWithoutADurationChangesNothing) {
  MergeSpeed speed;
  speed.Record(1000, std::chrono::seconds(0));
  EXPECT_EQ(speed.bytes_per_second(), MergeSpeed().bytes_per_second());
}

}  // namespace
}  // namespace holdfast::snapshot
