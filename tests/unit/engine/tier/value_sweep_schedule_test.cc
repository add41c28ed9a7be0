// After each change, the search for unused long values goes round once and then rests.
#include "engine/tier/value_sweep_schedule.h"

#include <gtest/gtest.h>

namespace holdfast {
namespace {

TEST(ValueSweepScheduleTest, AChangeInTheMiddleOfARoundExtendsItToThatPlace) {
  ValueSweepSchedule schedule;
  schedule.Advance(100);
  EXPECT_TRUE(schedule.Look({1}));
  for (const uint64_t next_id : {200U, 0U, 99U}) {
    schedule.Advance(next_id);
    EXPECT_FALSE(schedule.resting()) << next_id;
  }
  schedule.Advance(100);
  EXPECT_FALSE(schedule.Look({1}));
  EXPECT_TRUE(schedule.resting());
  EXPECT_TRUE(schedule.Look({2}));
  EXPECT_FALSE(schedule.resting());
}

TEST(ValueSweepScheduleTest, ARoundEndsEvenIfItsLastValueHasGone) {
  ValueSweepSchedule schedule;
  schedule.Advance(100);
  EXPECT_TRUE(schedule.Look({1}));
  schedule.Advance(0);
  EXPECT_FALSE(schedule.resting());
  schedule.Advance(0);
  EXPECT_TRUE(schedule.resting());
}

}  // namespace
}  // namespace holdfast
