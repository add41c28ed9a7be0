#include "engine/tier/disk_wait_meter.h"

#include <gtest/gtest.h>

#include <cstdint>

namespace holdfast {
namespace {

constexpr int64_t kDiskLatencyNs = 1'000'000;

// Each of the threads reads 1,000 batches, all at the same times. Returns the number of keys.
uint64_t MeterBatches(DiskWaitMeter& meter, int threads, uint64_t keys) {
  uint64_t all_keys = 0;
  for (int64_t batch = 0; batch < 1000; ++batch) {
    for (int thread = 0; thread < threads; ++thread) {
      meter.Add({batch * kDiskLatencyNs, (batch + 1) * kDiskLatencyNs, keys}, all_keys += keys);
    }
  }
  return all_keys;
}

TEST(DiskWaitMeterTest, WaitsThatOverlapCountOnce) {
  DiskWaitMeter meter;
  EXPECT_NEAR(meter.NsPerKey(MeterBatches(meter, 4, 25)), kDiskLatencyNs / 100.0, 100);
}

TEST(DiskWaitMeterTest, SingleReadsAreExpectedToOverlapInAReplay) {
  DiskWaitMeter meter;
  EXPECT_NEAR(meter.NsPerKey(MeterBatches(meter, 1, 1)), kDiskLatencyNs / 8.0, 100);
}

TEST(DiskWaitMeterTest, ReadsFromThePageCacheLowerTheAverage) {
  DiskWaitMeter meter;
  EXPECT_EQ(meter.NsPerKey(0), 0);
  EXPECT_LT(meter.NsPerKey(MeterBatches(meter, 1, 8) + 10'000'000), 1000);
}

}  // namespace
}  // namespace holdfast
