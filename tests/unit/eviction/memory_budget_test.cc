#include "eviction/memory_budget.h"

#include <gtest/gtest.h>

#include <thread>
#include <vector>

#include "eviction/spill_pace.h"

namespace holdfast::eviction {
namespace {

constexpr uint64_t kMegabyte = 1 << 20;

TEST(MemoryBudgetTest, WithoutALimitNothingIsAboveIt) {
  MemoryBudget budget(256);
  EXPECT_FALSE(budget.limited());
  budget.Add(int64_t{1} << 60);
  EXPECT_FALSE(budget.AboveHigh(UINT32_MAX));
  EXPECT_FALSE(budget.AboveLimit(UINT32_MAX));
  EXPECT_FALSE(budget.FarAboveLimit());
}

TEST(MemoryBudgetTest, MarksStandBelowAndAboveTheLimit) {
  MemoryBudget budget(256);
  budget.SetLimit(100 * kMegabyte);
  EXPECT_EQ(budget.low(), 98 * kMegabyte);
  budget.Add(static_cast<int64_t>(99 * kMegabyte));
  EXPECT_FALSE(budget.AboveHigh(0));
  EXPECT_TRUE(budget.AboveHigh(1));
  budget.Add(kMegabyte);
  EXPECT_FALSE(budget.AboveLimit(0));
  EXPECT_TRUE(budget.AboveLimit(1));
  budget.Add(kMegabyte / 4);
  EXPECT_FALSE(budget.FarAboveLimit());
  budget.Add(1);
  EXPECT_TRUE(budget.FarAboveLimit());
  budget.SetLimit(0);
  EXPECT_FALSE(budget.limited());
  EXPECT_FALSE(budget.FarAboveLimit());
}

TEST(MemoryBudgetTest, WorkingAheadLowersTheMarksForWhatStays) {
  MemoryBudget budget(256);
  budget.SetLimit(100 * kMegabyte);
  budget.SetAhead(4 * kMegabyte);
  EXPECT_EQ(budget.low(), 94 * kMegabyte);
  budget.Add(static_cast<int64_t>(95 * kMegabyte));
  EXPECT_FALSE(budget.AboveHigh(0));
  EXPECT_TRUE(budget.AboveHigh(1));
  budget.Add(4 * kMegabyte);
  budget.AddLeaving(4 * kMegabyte);
  EXPECT_FALSE(budget.AboveHigh(0)) << "eviction has already chosen enough";
  budget.Add(1);
  budget.AddLeaving(kMegabyte);
  EXPECT_TRUE(budget.AboveHigh(0)) << "99% of the limit is in use";
  EXPECT_FALSE(budget.AboveLimit(0));
}

TEST(MemoryBudgetTest, WorkingAheadTakesAtMostASixteenthOfAnyLimit) {
  MemoryBudget budget(256);
  budget.SetAhead(1000 * kMegabyte);
  EXPECT_FALSE(budget.AboveHigh(UINT32_MAX));
  budget.SetLimit(1600);
  EXPECT_EQ(budget.ahead(), 98u);
  EXPECT_EQ(budget.low(), 1470u);
}

TEST(SpillPaceTest, RisesWithTheRateAndFadesWhenSpillsEnd) {
  constexpr int64_t kStepNs = 100'000'000;
  SpillPace pace;
  EXPECT_EQ(pace.Update(kStepNs, 0), 0u);
  EXPECT_EQ(pace.Update(2 * kStepNs, 1000), 1250u);
  EXPECT_EQ(pace.Update(2 * kStepNs, 1000), 1250u) << "no time has passed";
  EXPECT_EQ(pace.Update(3 * kStepNs, 1000), 1125u);
  EXPECT_EQ(pace.Update(20 * kStepNs, 1000), 0u);
}

// Who writes after the limit was lowered does not wait until all has left that was there.
TEST(MemoryBudgetTest, WhatWasThereBeforeTheLimitWasLoweredMayOnlyBecomeLess) {
  MemoryBudget budget(256);
  const auto add = [&](int megabytes) { budget.Add(megabytes * static_cast<int64_t>(kMegabyte)); };
  add(500);
  budget.SetLimit(100 * kMegabyte);
  EXPECT_TRUE(budget.AboveLimit(0));
  EXPECT_FALSE(budget.FarAboveLimit());
  add(20);
  EXPECT_FALSE(budget.FarAboveLimit()) << "queued writes take memory before they free any";
  add(10);
  EXPECT_TRUE(budget.FarAboveLimit());
  add(-150);
  EXPECT_FALSE(budget.FarAboveLimit());
  add(21);
  EXPECT_TRUE(budget.FarAboveLimit()) << "it has grown again";
  budget.SetLimit(100 * kMegabyte);  // to set it again allows no more
  EXPECT_TRUE(budget.FarAboveLimit());
  add(-302);
  EXPECT_FALSE(budget.FarAboveLimit());
  add(3);
  EXPECT_TRUE(budget.FarAboveLimit()) << "below the limit it is a limit like any other";
}

TEST(MemoryBudgetTest, WritersCannotKeepMemoryAboveALoweredLimit) {
  MemoryBudget budget(256);
  constexpr auto kStep = static_cast<int64_t>(kMegabyte);
  budget.Add(500 * kStep);
  budget.SetLimit(100 * kMegabyte);
  int written = 0;
  for (int victims = 0; victims < 1000; ++victims) {
    for (; !budget.FarAboveLimit(); ++written) budget.Add(kStep);
    budget.Add(-kStep);
    budget.NoteVictim(kMegabyte);
  }
  EXPECT_LE(budget.used(), 101 * kMegabyte);
  EXPECT_GE(written, 500);
}

TEST(MemoryBudgetTest, LimitsOfAnySizeKeepTheirOrder) {
  for (const uint64_t limit :
       {uint64_t{1}, uint64_t{100}, kMegabyte, UINT64_MAX / 2, UINT64_MAX - 2, UINT64_MAX - 1}) {
    MemoryBudget budget(256);
    budget.SetLimit(limit);
    EXPECT_TRUE(budget.limited());
    EXPECT_LE(budget.low(), limit);
    EXPECT_FALSE(budget.AboveLimit(0));
    EXPECT_FALSE(budget.FarAboveLimit());
  }
}

// The promise about the figure: all shards together are off by at most a quarter of a percent.
TEST(MemoryBudgetTest, SharesOfManyHoldersAreOffByAGrainEach) {
  constexpr uint32_t kHolders = 64;
  MemoryBudget budget(kHolders);
  budget.SetLimit(64 * kMegabyte);
  std::vector<BudgetShare> shares(kHolders);
  std::vector<std::thread> threads;
  for (size_t t = 0; t < 4; ++t) {
    threads.emplace_back([&, t] {
      for (int i = 0; i < 20'000; ++i) {
        for (size_t holder = t; holder < kHolders; holder += 4)
          shares[holder].Add(i % 3 == 2 ? -50 : 40, budget);
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  const auto exact = int64_t{kHolders} * (20'000 / 3 * 30 + 2 * 40);
  const int64_t off = static_cast<int64_t>(budget.used()) - exact;
  EXPECT_LE(std::abs(off), static_cast<int64_t>(64 * kMegabyte / 400));
  EXPECT_LE(budget.grain() * kHolders, static_cast<int64_t>(64 * kMegabyte / 400));
}

}  // namespace
}  // namespace holdfast::eviction
