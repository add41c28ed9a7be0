// When the steps of a cache begin and cease to delete live keys.
#include "engine/persistence/disk/eviction_trigger.h"

#include <gtest/gtest.h>

#include <cstdint>

namespace holdfast {
namespace {

constexpr uint64_t kBoundOfLiveData = 8000;

EvictionTrigger PassedWithShortTtls() {
  EvictionTrigger trigger;
  EXPECT_TRUE(trigger.Update(kBoundOfLiveData + 1, kBoundOfLiveData));
  trigger.NoteExpiredTables();
  return trigger;
}

TEST(EvictionTrigger, ACacheThatNeverExceedsTheBoundLosesNoKey) {
  EvictionTrigger trigger;
  trigger.NoteExpiredTables();
  EXPECT_FALSE(trigger.Update(kBoundOfLiveData, kBoundOfLiveData));
}

TEST(EvictionTrigger, WithoutExpiredTablesItStopsAtTheBound) {
  EvictionTrigger trigger;
  EXPECT_TRUE(trigger.Update(kBoundOfLiveData + 1, kBoundOfLiveData));
  EXPECT_FALSE(trigger.Update(kBoundOfLiveData, kBoundOfLiveData));
}

TEST(EvictionTrigger, WithExpiredTablesItStopsAnEighthBelowTheBound) {
  EvictionTrigger trigger = PassedWithShortTtls();
  EXPECT_TRUE(trigger.Update(7001, kBoundOfLiveData));
  EXPECT_FALSE(trigger.Update(7000, kBoundOfLiveData));
  EXPECT_FALSE(trigger.Update(kBoundOfLiveData, kBoundOfLiveData));
}

TEST(EvictionTrigger, ItStopsWhenTablesNoLongerExpire) {
  EvictionTrigger trigger = PassedWithShortTtls();
  int steps = 0;
  while (steps < 1000 && trigger.Update(kBoundOfLiveData, kBoundOfLiveData)) ++steps;
  EXPECT_EQ(steps, 32);
}

TEST(EvictionTrigger, AHigherLimitStopsIt) {
  EvictionTrigger trigger = PassedWithShortTtls();
  EXPECT_TRUE(trigger.Update(kBoundOfLiveData, kBoundOfLiveData + 100));
  EXPECT_FALSE(trigger.Update(kBoundOfLiveData, kBoundOfLiveData + 400));
}

}  // namespace
}  // namespace holdfast
