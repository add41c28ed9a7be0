#include "snapshot/env/read_ahead_window.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>

namespace holdfast::snapshot {
namespace {

struct DiskReads {
  uint64_t requests = 0;
  uint64_t misses = 0;
  uint64_t bytes_ahead = 0;
};

constexpr uint64_t kWindowedFileBytes = uint64_t{64} << 20;
constexpr uint64_t kWindowedBlockBytes = 4000;

// Reads a file that is not in the page cache, one block after each `stride` bytes. With
// `paged_index`, a block at the end of the file is read before each of them.
DiskReads ReadWithStride(ReadAheadWindow& window, uint64_t stride, bool paged_index = false) {
  DiskReads reads;
  uint64_t cached_end = 0;
  for (uint64_t at = 0; at < kWindowedFileBytes; at += stride) {
    if (paged_index) window.OnRead({2 * kWindowedFileBytes, kWindowedBlockBytes}, false);
    const bool missed = at + kWindowedBlockBytes > cached_end;
    const ReadAheadWindow::Range ahead = window.OnRead({at, kWindowedBlockBytes}, missed);
    reads.misses += missed ? 1 : 0;
    reads.requests += ahead.bytes > 0 ? 1 : 0;
    reads.bytes_ahead += ahead.bytes;
    cached_end = std::max(cached_end, ahead.at + ahead.bytes);
  }
  return reads;
}

TEST(ReadAheadWindowTest, EachDensePassTakesFewLargeReadsAndStaysAhead) {
  ReadAheadWindow window;
  for (const bool paged_index : {false, false, true}) {
    const DiskReads reads = ReadWithStride(window, 5000, paged_index);
    EXPECT_LT(reads.requests, 2 * kWindowedFileBytes / ReadAheadWindow::kMostBytes + 10);
    EXPECT_LE(reads.misses, 3U);
    EXPECT_LE(reads.bytes_ahead, kWindowedFileBytes + ReadAheadWindow::kMostBytes);
  }
}

TEST(ReadAheadWindowTest, ASparsePassReadsNothingAhead) {
  ReadAheadWindow window;
  ReadWithStride(window, 5000);
  EXPECT_EQ(ReadWithStride(window, 100'000).bytes_ahead, 0U);
}

TEST(ReadAheadWindowTest, APassOverCachedBlocksRequestsNothing) {
  ReadAheadWindow window;
  for (uint64_t at = 0; at < 100 * kWindowedBlockBytes; at += kWindowedBlockBytes)
    EXPECT_EQ(window.OnRead({at, kWindowedBlockBytes}, false).bytes, 0U);
}

}  // namespace
}  // namespace holdfast::snapshot
