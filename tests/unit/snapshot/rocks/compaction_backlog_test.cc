#include "snapshot/compaction/compaction_backlog.h"

#include <gtest/gtest.h>

#include <cstdint>

namespace holdfast::snapshot {
namespace {

bool IsTooLong(uint64_t files, uint64_t newest_mb, uint64_t older_mb) {
  const CompactionBacklog backlog{
      .newest_files = files, .newest_bytes = newest_mb << 20, .older_bytes = older_mb << 20};
  return backlog.IsTooLong();
}

TEST(CompactionBacklogTest, SmallFilesAreLimitedByTheirNumber) {
  EXPECT_FALSE(IsTooLong(24, 100, 0));
  EXPECT_TRUE(IsTooLong(25, 100, 10'000));
}

TEST(CompactionBacklogTest, LargeFilesAreLimitedByTheSizeOfTheOlderRows) {
  EXPECT_TRUE(IsTooLong(14, 700, 70));
  EXPECT_FALSE(IsTooLong(14, 700, 400));
}

TEST(CompactionBacklogTest, WritersDoNotWaitForACompactionThatRocksDbWouldNotBegin) {
  EXPECT_FALSE(IsTooLong(kMostRuns, 100'000, 0));
}

}  // namespace
}  // namespace holdfast::snapshot
