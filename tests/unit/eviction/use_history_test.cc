// The record of how keys were used before they left memory, and the histogram of their worths.
#include "eviction/use_history.h"

#include <gtest/gtest.h>

#include <cstdint>

#include "eviction/worth_histogram.h"

namespace holdfast::eviction {
namespace {

class UseHistoryTest : public testing::Test {
 protected:
  static constexpr uint64_t kLimitBytes = uint64_t{8} << 20;
  static constexpr uint32_t kSlots = kLimitBytes / 32 / 4;
  static constexpr uint32_t kNow = 1'000'000;

  void Start(StateUse use) {
    rule_ = {.use = use, .clock = kNow, .minutes = 500};
    budget_.SetLimit(kLimitBytes);
    history_.Configure(true, rule_);
  }
  // Key n was last used n seconds ago.
  void RecordByAge(uint32_t keys) {
    for (uint32_t n = 0; n < keys; ++n) history_.Record({0, n}, kNow - n, rule_);
  }
  uint32_t CountRemembered(uint32_t first, uint32_t end) const {
    uint32_t count = 0;
    for (uint32_t n = first; n < end; ++n)
      count += history_.Find({0, n}, rule_) == kNow - n ? 1 : 0;
    return count;
  }

  MemoryBudget budget_{1};
  UseHistory history_{budget_};
  AccessRule rule_;
};

TEST_F(UseHistoryTest, ItTakesAThirtySecondOfTheLimitAndGivesItBack) {
  history_.Configure(true, rule_);
  EXPECT_FALSE(history_.active());
  Start(StateUse::kClock);
  EXPECT_EQ(budget_.used(), kLimitBytes / 32);
  EXPECT_EQ(history_.allocated_bytes(), kLimitBytes / 32);
  history_.Configure(false, rule_);
  EXPECT_EQ(budget_.used(), 0U);
  history_.Record({0, 1}, kNow, rule_);
  EXPECT_FALSE(history_.Find({0, 1}, rule_));
}

TEST_F(UseHistoryTest, AFullTableKeepsTheMostRecentKeys) {
  Start(StateUse::kClock);
  RecordByAge(4 * kSlots);
  EXPECT_GT(CountRemembered(0, kSlots / 4), kSlots / 4 * 85 / 100);
  EXPECT_LT(CountRemembered(2 * kSlots, 3 * kSlots), kSlots / 10);
}

TEST_F(UseHistoryTest, ItKeepsItsKeysWhenTheLimitChanges) {
  constexpr uint32_t kKeys = 5000;
  Start(StateUse::kClock);
  RecordByAge(kKeys);
  budget_.Add(100 << 20);
  for (const uint64_t limit : {5 * kLimitBytes, kLimitBytes * 3 / 4}) {
    budget_.SetLimit(limit);
    history_.Configure(true, rule_);
    EXPECT_EQ(history_.allocated_bytes(), limit / 32);
    EXPECT_GT(CountRemembered(0, kKeys), kKeys * 95 / 100);
  }
}

TEST_F(UseHistoryTest, ItForgetsTheStatesOfAnotherPolicyAndKeepsSpacesApart) {
  Start(StateUse::kClock);
  RecordByAge(1);
  EXPECT_FALSE(history_.Find({1, 0}, rule_));
  Start(StateUse::kCounter);
  EXPECT_FALSE(history_.Find({0, 0}, rule_));
}

TEST_F(UseHistoryTest, TheLastUseDecidesBetweenCountersThatHaveDecayed) {
  Start(StateUse::kCounter);
  history_.Record({0, 1}, CounterState(100, 5), rule_);
  history_.Record({0, 2}, CounterState(400, 5), rule_);
  history_.Record({0, 3}, CounterState(490, 12), rule_);
  for (uint64_t n = 0; n < 3; ++n)
    EXPECT_LT(history_.ScoreOf({0, n}, rule_), history_.ScoreOf({0, n + 1}, rule_)) << n;
}

TEST_F(UseHistoryTest, UsesAddUpAndDecay) {
  Start(StateUse::kQueueBits);
  for (int stay = 0; stay < 3; ++stay) history_.Record({0, 1}, QueueState(false, 0, 0), rule_);
  history_.Record({0, 2}, QueueState(true, 0, 0), rule_);
  EXPECT_NEAR(history_.ScoreOf({0, 1}, rule_), 3, 0.1);
  EXPECT_NEAR(history_.ScoreOf({0, 2}, rule_), 2, 0.1);
  for (int step = 0; step < 7; ++step) history_.Age();
  EXPECT_NEAR(history_.ScoreOf({0, 2}, rule_), 1, 0.1);
  for (int step = 0; step < 100; ++step) history_.Age();
  EXPECT_EQ(history_.ScoreOf({0, 1}, rule_), history_.ScoreOf({0, 3}, rule_));
}

TEST(WorthHistogram, AThresholdChoosesTheBytesOfTheLowestWorth) {
  WorthHistogram histogram;
  histogram.Add(0, 100);
  histogram.Add(1e-9, 400);
  histogram.Add(1e12, 500);
  const WorthHistogram::Threshold threshold = histogram.ThresholdFor(200);
  EXPECT_EQ(threshold.ShareOf(0), 1);
  EXPECT_EQ(threshold.ShareOf(1e-9), 0.25);
  EXPECT_EQ(threshold.ShareOf(1e12), 0);
  EXPECT_EQ(histogram.ThresholdFor(1001).ShareOf(1e12), 1);
  EXPECT_EQ(histogram.ThresholdFor(-1).ShareOf(0), 0);
}

}  // namespace
}  // namespace holdfast::eviction
