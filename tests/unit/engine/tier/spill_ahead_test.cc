// Eviction works ahead of need only while changed keys are spilled.
#include <gtest/gtest.h>

#include <string>

#include "aof/posix_file_system.h"
#include "engine/store.h"
#include "tests/unit/engine/tier_fixture.h"

namespace holdfast::engine_test {
namespace {

class SpillAheadTest : public TierFixture<aof::PosixFileSystem> {};

TEST_F(SpillAheadTest, BeginsWithSpillsAndEndsAtOnceWithDrop) {
  Open({{"maxmemory", "8mb"}, {"maxmemory-policy", "allkeys-s3fifo"}});
  const eviction::MemoryBudget& budget = db_->store().core().keyspace().budget();
  EXPECT_EQ(budget.ahead(), 0u);
  const std::string value(20'000, 'v');
  int keys = 0;
  ASSERT_TRUE(Eventually([&] {
    for (int i = 0; i < 20; ++i)
      EXPECT_EQ(Run("SET key" + std::to_string(keys++) + " " + value), "OK");
    return budget.ahead() > 0;
  }));
  EXPECT_EQ(Run("DBSIZE"), std::to_string(keys));
  ASSERT_EQ(Run("CONFIG SET eviction-action drop"), "OK");
  EXPECT_EQ(budget.ahead(), 0u);
}

}  // namespace
}  // namespace holdfast::engine_test
