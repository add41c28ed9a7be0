// The steps in which writers advance while the disk limit slows them.
#include "engine/persistence/disk/writer_pacer.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace holdfast {
namespace {

class WriterPacerTest : public testing::Test {
 protected:
  static constexpr int kStepMs = 40;
  static constexpr uint64_t kAllowance = 800'000;
  static constexpr uint64_t kStepBytes = 40'000;
  static constexpr uint64_t kMostCredit = 125'000;

  uint64_t Step(DiskAdmission admission, int after_ms = kStepMs, uint64_t allowance = kAllowance) {
    now_ += std::chrono::milliseconds(after_ms);
    return pacer_.Allowance(admission, allowance, admitted_, now_);
  }

  // Admits commands as WriteVerdict does, for ten seconds. Returns the longest wait.
  int LongestWaitMs(uint64_t command_bytes) {
    int longest_ms = 0;
    int waited_ms = 0;
    for (int ms = 0; ms < 10'000; ms += kStepMs) {
      const uint64_t bound = admitted_ + Step(DiskAdmission::kSlowed);
      waited_ms += kStepMs;
      longest_ms = std::max(longest_ms, waited_ms);
      for (; admitted_ < bound; admitted_ += command_bytes) waited_ms = 0;
    }
    return longest_ms;
  }

  // The writers have just used up the credit with which a slowdown begins.
  void SetUp() override { admitted_ += Step(DiskAdmission::kSlowed); }

  WriterPacer pacer_;
  WriterPacer::Time now_;
  uint64_t admitted_ = 0;
};

TEST_F(WriterPacerTest, CreditDoesNotPileUpBeyondTheLargestStep) {
  now_ += std::chrono::seconds(2);
  EXPECT_EQ(pacer_.Allowance(DiskAdmission::kSlowed, kAllowance, admitted_, now_, 50'000), 50'000U);
  EXPECT_EQ(pacer_.reserved(), 25'000U);
}

TEST_F(WriterPacerTest, SmallCommandsAdvanceInEveryStep) {
  EXPECT_EQ(LongestWaitMs(8000), kStepMs);
  EXPECT_EQ(admitted_, kMostCredit + 10'000'000);
}

TEST_F(WriterPacerTest, CommandsLargerThanAStepGetTheSameRate) {
  EXPECT_EQ(LongestWaitMs(100'000), 3 * kStepMs);
  EXPECT_EQ(admitted_, kMostCredit + 10'000'000);
}

TEST_F(WriterPacerTest, AHugeCommandStopsWritersForOneSecond) {
  EXPECT_EQ(LongestWaitMs(100 * kAllowance), 1000);
  EXPECT_EQ(admitted_, kMostCredit + 1000 * kAllowance);
}

TEST_F(WriterPacerTest, TheNumberOfCallsDoesNotChangeTheRate) {
  for (int i = 1; i < kStepMs; ++i) Step(DiskAdmission::kSlowed, 1);
  EXPECT_EQ(Step(DiskAdmission::kSlowed, 1), kStepBytes);
}

TEST_F(WriterPacerTest, UnusedCreditIsBounded) {
  for (int i = 0; i < 100; ++i) Step(DiskAdmission::kSlowed);
  EXPECT_EQ(Step(DiskAdmission::kSlowed, 60'000), kMostCredit);
  EXPECT_EQ(Step(DiskAdmission::kSlowed, 60'000, 200 * kAllowance), 200 * kMostCredit);
}

TEST_F(WriterPacerTest, SmallStepsComeOftenEnoughForThePace) {
  const auto pause_ms = [this](uint64_t largest_step) {
    pacer_.Allowance(DiskAdmission::kSlowed, kAllowance, admitted_, now_, largest_step);
    return pacer_.pause().count();
  };
  EXPECT_EQ(pause_ms(UINT64_MAX), kStepMs);
  EXPECT_NEAR(static_cast<double>(pause_ms(kStepBytes)), kStepMs / 2.0, 1);
  EXPECT_EQ(pause_ms(1000), WriterPacer::kShortestPause.count());
  Step(DiskAdmission::kHeld);
  EXPECT_EQ(pacer_.pause(), WriterPacer::kLongestPause);
}

TEST_F(WriterPacerTest, ASlowdownBeginsWithoutDebtAndWithFullCredit) {
  EXPECT_EQ(Step(DiskAdmission::kOpen), kAllowance);
  EXPECT_EQ(pacer_.reserved(), 0U);
  admitted_ += kAllowance;
  EXPECT_EQ(Step(DiskAdmission::kSlowed, 1), kMostCredit);
  EXPECT_GT(pacer_.reserved(), kStepBytes);
  EXPECT_GT(kMostCredit - pacer_.reserved(), kStepBytes);
}

TEST_F(WriterPacerTest, HeldWritersGetNothingAndKeepTheirDebt) {
  admitted_ += Step(DiskAdmission::kSlowed) + kStepBytes;
  EXPECT_EQ(Step(DiskAdmission::kHeld), 0U);
  EXPECT_EQ(Step(DiskAdmission::kRefused), 0U);
  EXPECT_EQ(Step(DiskAdmission::kSlowed), 0U);
  EXPECT_EQ(Step(DiskAdmission::kSlowed), kStepBytes);
}

class HeldWritersTest : public testing::Test {
 protected:
  bool TimesOutAfter(int seconds, DiskAdmission admission = DiskAdmission::kHeld) {
    now_ += std::chrono::seconds(seconds);
    return pacer_.HasTimedOut(admission, usage_, now_);
  }

  void SetUp() override { EXPECT_FALSE(TimesOutAfter(100)); }

  WriterPacer pacer_;
  WriterPacer::Time now_;
  DiskUsage usage_{.total = 1'000'000, .outside = 500'000};
};

TEST_F(HeldWritersTest, OnlyTenUninterruptedSecondsWithoutProgressCount) {
  EXPECT_FALSE(TimesOutAfter(60, DiskAdmission::kSlowed));
  EXPECT_FALSE(TimesOutAfter(60));
  EXPECT_FALSE(TimesOutAfter(9));
  EXPECT_TRUE(TimesOutAfter(1));
  EXPECT_TRUE(TimesOutAfter(1));
}

TEST_F(HeldWritersTest, ASlowJobMayTakeAnyTime) {
  for (int i = 0; i < 1000; ++i) {
    usage_.total += 10;
    ASSERT_FALSE(TimesOutAfter(9));
  }
  EXPECT_TRUE(TimesOutAfter(10));
  usage_.total += 10;
  EXPECT_FALSE(TimesOutAfter(1));
}

TEST_F(HeldWritersTest, AGrowingLogIsNoProgressButAReleasedOneIs) {
  usage_.total += 10;
  usage_.outside += 10;
  EXPECT_TRUE(TimesOutAfter(10));
  usage_.total -= 2000;
  usage_.outside -= 2000;
  EXPECT_FALSE(TimesOutAfter(10));
}

}  // namespace
}  // namespace holdfast
