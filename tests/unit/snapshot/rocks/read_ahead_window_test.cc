#include "snapshot/env/read_ahead_window.h"

#include <gtest/gtest.h>

#include <cstdint>

namespace holdfast::snapshot {
namespace {

struct DiskReads {
  uint64_t requests = 0;
  uint64_t bytes_ahead = 0;
};

constexpr uint64_t kWindowedFileBytes = uint64_t{64} << 20;

// Reads a file that is not in the page cache, one block after each `stride` bytes.
DiskReads ReadWithStride(ReadAheadWindow& window, uint64_t stride) {
  DiskReads reads;
  uint64_t cached_end = 0;
  for (uint64_t at = 0; at < kWindowedFileBytes; at += stride) {
    if (at < cached_end) continue;
    const uint64_t ahead = window.OnMiss(at);
    ++reads.requests;
    reads.bytes_ahead += ahead;
    cached_end = at + ahead;
  }
  return reads;
}

TEST(ReadAheadWindowTest, EachDensePassTakesFewLargeReads) {
  ReadAheadWindow window;
  for (int pass = 0; pass < 2; ++pass) {
    EXPECT_LT(ReadWithStride(window, 5000).requests,
              kWindowedFileBytes / ReadAheadWindow::kMostBytes + 10);
  }
}

TEST(ReadAheadWindowTest, ASparsePassReadsNothingAhead) {
  ReadAheadWindow window;
  ReadWithStride(window, 5000);
  EXPECT_EQ(ReadWithStride(window, 100'000).bytes_ahead, 0U);
}

TEST(ReadAheadWindowTest, AWindowIsRequestedOnce) {
  ReadAheadWindow window;
  EXPECT_EQ(window.OnMiss(1'000'000), 0U);
  EXPECT_EQ(window.OnMiss(1'004'000), ReadAheadWindow::kLongestGap);
  EXPECT_EQ(window.OnMiss(1'008'000), 0U);
  EXPECT_EQ(window.OnMiss(1'022'000), 2 * ReadAheadWindow::kLongestGap);
}

}  // namespace
}  // namespace holdfast::snapshot
