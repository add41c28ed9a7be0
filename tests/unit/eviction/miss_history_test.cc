#include "eviction/miss_history.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <numeric>
#include <optional>
#include <vector>

#include "eviction/admission_threshold.h"
#include "holdfast/random.h"

namespace holdfast::eviction {
namespace {

using Progress = MissHistory::Progress;

class MissHistoryTest : public testing::Test {
 protected:
  static constexpr uint64_t kKeys = 40'000;

  MissHistoryTest() {
    budget_.SetLimit(uint64_t{64} << 20);
    history_.Configure(true, kKeys, now_ms_);
    now_ms_ += MissHistory::kBuildMs + 1;
  }

  static uint64_t HashOfKey(uint64_t key) { return SeededRandom(key).Next(); }
  void Miss(uint64_t key) { history_.NoteMiss(HashOfKey(key), now_ms_); }
  bool Create(uint64_t key, Progress progress = Progress::kComplete) {
    return history_.NoteCreation({HashOfKey(key), now_ms_, progress});
  }
  // Returns the share of the keys whose miss counts as the first.
  double FirstMisses(uint64_t first, uint64_t count) {
    uint64_t found = 0;
    for (uint64_t key = first; key < first + count; ++key) {
      Miss(key);
      found += Create(key) ? 1 : 0;
    }
    return static_cast<double>(found) / static_cast<double>(count);
  }

  MemoryBudget budget_{1};
  MissHistory history_{budget_};
  int64_t now_ms_ = 1'800'000'000;
};

TEST_F(MissHistoryTest, OnlyAPromptAnswerToTheFirstMissCounts) {
  EXPECT_FALSE(Create(1));
  Miss(2);
  now_ms_ += MissHistory::kAnswerMs;
  EXPECT_TRUE(Create(2));
  EXPECT_FALSE(Create(2));
  Miss(2);
  EXPECT_FALSE(Create(2));
  Miss(3);
  Miss(3);
  EXPECT_FALSE(Create(3));
  Miss(4);
  now_ms_ += MissHistory::kAnswerMs + 1;
  EXPECT_FALSE(Create(4));
}

TEST_F(MissHistoryTest, AThreadWhoseClockLagsCanAnswerAMiss) {
  Miss(1);
  now_ms_ -= 3;
  EXPECT_TRUE(Create(1));
}

TEST_F(MissHistoryTest, OtherMissesDoNotHideThatAValueIsBeingBuilt) {
  Miss(1);
  ASSERT_TRUE(Create(1, Progress::kPartial));
  for (int write = 0; write < 3; ++write) {
    now_ms_ += MissHistory::kBuildMs;
    for (uint64_t key = 2; key < 200'000; ++key) Miss(key);
    EXPECT_TRUE(history_.IsBeingBuilt(HashOfKey(1), now_ms_));
    EXPECT_TRUE(history_.NoteChange({HashOfKey(1), now_ms_, Progress::kPartial}));
  }
  now_ms_ += MissHistory::kBuildMs + 1;
  EXPECT_FALSE(history_.IsBeingBuilt(HashOfKey(1), now_ms_));
  EXPECT_FALSE(history_.NoteChange({HashOfKey(1), now_ms_, Progress::kPartial}));
}

TEST_F(MissHistoryTest, AValueIsCompleteSoonAfterItHasGotItsTtl) {
  Miss(1);
  ASSERT_TRUE(Create(1, Progress::kPartial));
  ASSERT_TRUE(history_.NoteChange({HashOfKey(1), now_ms_, Progress::kHasGotTtl}));
  EXPECT_TRUE(history_.IsBeingBuilt(HashOfKey(1), now_ms_ + MissHistory::kFinishMs));
  EXPECT_FALSE(history_.IsBeingBuilt(HashOfKey(1), now_ms_ + MissHistory::kFinishMs + 1));
  EXPECT_TRUE(history_.IsBeingBuilt(HashOfKey(1), now_ms_ - 5000));
}

TEST_F(MissHistoryTest, NoValueIsCompleteRightAfterAStallOrANewMemoryLimit) {
  history_.NoteStall(now_ms_);
  EXPECT_TRUE(history_.IsBeingBuilt(HashOfKey(1), now_ms_ + MissHistory::kBuildMs));
  now_ms_ += MissHistory::kBuildMs + 1;
  history_.Configure(true, 2 * kKeys, now_ms_);
  EXPECT_FALSE(history_.IsBeingBuilt(HashOfKey(1), now_ms_));
  budget_.SetLimit(uint64_t{80} << 20);
  history_.Configure(true, 2 * kKeys, now_ms_);
  EXPECT_TRUE(history_.IsBeingBuilt(HashOfKey(1), now_ms_ + MissHistory::kBuildMs));
}

TEST_F(MissHistoryTest, ItRemembersAboutAsManyNamesAsTheCacheHasKeys) {
  FirstMisses(10 * kKeys, 3 * kKeys);
  EXPECT_NEAR(FirstMisses(0, kKeys), 0.97, 0.005);
  // The names spread unevenly, so a sixth of them are in queues that overflow.
  EXPECT_NEAR(FirstMisses(0, kKeys), 0.13, 0.02);
  FirstMisses(20 * kKeys, 4 * kKeys);
  EXPECT_GT(FirstMisses(0, kKeys), 0.95);
}

TEST_F(MissHistoryTest, EveryKeyOfALoopIsRecognizedInTheEnd) {
  std::vector<uint64_t> rejected(kKeys);
  std::iota(rejected.begin(), rejected.end(), 0);
  for (int pass = 0; pass < 20; ++pass, ++now_ms_)
    std::erase_if(rejected, [this](uint64_t key) { return FirstMisses(key, 1) == 0; });
  EXPECT_LT(rejected.size(), kKeys / 1000);
}

TEST_F(MissHistoryTest, MissesWithoutAnAnswerPushOutNoNames) {
  FirstMisses(0, kKeys / 4);
  for (uint64_t key = kKeys; key < 10 * kKeys; ++key) Miss(key);
  EXPECT_LT(FirstMisses(0, kKeys / 4), 0.01);
}

TEST_F(MissHistoryTest, MostNamesSurviveAChangeOfSize) {
  FirstMisses(0, kKeys / 4);
  history_.Configure(true, kKeys + kKeys / 2, now_ms_);
  EXPECT_LT(FirstMisses(0, kKeys / 4), 0.25);
}

TEST_F(MissHistoryTest, AFilterThatLacksMemoryCoversFewerNamesButRemembersThem) {
  budget_.SetLimit(uint64_t{1} << 20);
  history_.Configure(true, 4 * kKeys, now_ms_);
  EXPECT_LT(history_.allocated_bytes(), (uint64_t{1} << 20) / 24);
  EXPECT_NEAR(FirstMisses(0, 4 * kKeys), 0.135, 0.015);
  EXPECT_LT(FirstMisses(0, 4 * kKeys), 0.015);
}

TEST_F(MissHistoryTest, ItsMemoryCountsInTheBudgetUntilItIsTurnedOff) {
  const uint64_t before = budget_.used();
  EXPECT_EQ(before, history_.allocated_bytes());
  history_.Configure(true, 11 * kKeys, now_ms_);
  EXPECT_NEAR(static_cast<double>(budget_.used() - before), 1.5 * 10 * kKeys, 1000);
  history_.Configure(false, kKeys, now_ms_);
  EXPECT_FALSE(history_.active());
  EXPECT_EQ(budget_.used(), 0U);
  Miss(1);
  EXPECT_FALSE(Create(1));
}

TEST(AdmissionThresholdTest, ItAppliesOnlyWhileLiveDataFillsTheDisk) {
  constexpr uint64_t kAll = AdmissionThreshold::kAdmitsAll;
  AdmissionThreshold threshold;
  threshold.NoteDisk(900, 750);
  threshold.NoteKeys(100);
  EXPECT_EQ(threshold.least_rejected_bytes(), kAll);
  threshold.NoteSample({.keys = 100, .live_bytes = 400, .mean_value_bytes = 8192});
  EXPECT_EQ(threshold.least_rejected_bytes(), kAll);
  threshold.NoteSample({.keys = 100, .live_bytes = 760, .mean_value_bytes = 8192});
  EXPECT_EQ(threshold.least_rejected_bytes(), 7168U);

  threshold.NoteKeys(80);
  EXPECT_EQ(threshold.least_rejected_bytes(), kAll);
  threshold.NoteKeys(100);
  threshold.NoteDisk(500, 750);
  EXPECT_EQ(threshold.least_rejected_bytes(), kAll);
  threshold.NoteDisk(900, 1500);
  EXPECT_EQ(threshold.least_rejected_bytes(), kAll);
  threshold.NoteDisk(900, std::nullopt);
  EXPECT_EQ(threshold.least_rejected_bytes(), kAll);
  threshold.NoteDisk(900, 750);
  EXPECT_EQ(threshold.least_rejected_bytes(), 7168U);

  threshold.NoteKeys(0);
  threshold.NoteKeys(5000);
  EXPECT_EQ(threshold.least_rejected_bytes(), kAll);
  threshold.NoteSample({.keys = 5000, .live_bytes = 760, .mean_value_bytes = 64});
  EXPECT_EQ(threshold.least_rejected_bytes(), 256U);
}

}  // namespace
}  // namespace holdfast::eviction
