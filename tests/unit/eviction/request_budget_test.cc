#include "eviction/request_budget.h"

#include <gtest/gtest.h>

namespace holdfast::eviction {
namespace {

constexpr int64_t kBudgetMb = 1 << 20;

class RequestBudgetTest : public testing::Test {
 protected:
  RequestBudgetTest() { budget_.SetLimits(40 * kBudgetMb, 24 * kBudgetMb); }

  MemoryBudget memory_{1};
  RequestBudget budget_{memory_};
};

TEST_F(RequestBudgetTest, BuffersAreChargedUpToTheShare) {
  budget_.AddBuffers(10 * kBudgetMb);
  EXPECT_EQ(memory_.used(), 10 * kBudgetMb);
  budget_.AddBuffers(60 * kBudgetMb);
  EXPECT_EQ(memory_.used(), 40 * kBudgetMb);
  EXPECT_TRUE(budget_.IsExceeded());
  budget_.AddBuffers(-70 * kBudgetMb);
  EXPECT_EQ(memory_.used(), 0U);
}

TEST_F(RequestBudgetTest, AReservationDisplacesKeysOnlyBeyondTheSpareMemory) {
  {
    Reservation reserved;
    ASSERT_TRUE(reserved.Raise(budget_, 20 * kBudgetMb));
    EXPECT_EQ(memory_.used(), 0U);
    ASSERT_TRUE(reserved.Raise(budget_, 30 * kBudgetMb));
    EXPECT_EQ(memory_.used(), 6 * kBudgetMb);
  }
  EXPECT_EQ(budget_.used(), 0U);
  EXPECT_EQ(memory_.used(), 0U);
}

TEST_F(RequestBudgetTest, FiveHundredClientsThatFillTheirWindowsStayWithinTheShare) {
  EXPECT_EQ(budget_.ReplyWindow(), RequestBudget::kReplyWindow);
  for (int client = 0; client < 500; ++client)
    budget_.AddBuffers(static_cast<int64_t>(2 * budget_.ReplyWindow()));
  EXPECT_LT(budget_.buffers(), budget_.share());
  EXPECT_GT(budget_.ReplyWindow(), 0U);
}

TEST_F(RequestBudgetTest, OnlyOtherReservationsMakeOneFail) {
  budget_.AddBuffers(100 * kBudgetMb);
  Reservation first;
  Reservation second;
  ASSERT_TRUE(first.Raise(budget_, 50 * kBudgetMb));
  EXPECT_FALSE(second.Raise(budget_, 15 * kBudgetMb));
  first.Release();
  EXPECT_TRUE(second.Raise(budget_, 64 * kBudgetMb));
  EXPECT_FALSE(second.Raise(budget_, UINT64_MAX));
}

TEST_F(RequestBudgetTest, TheSmallRepliesOfATransactionAddUp) {
  Reservation reserved;
  int replies = 0;
  for (; replies < 100 && reserved.Raise(budget_, kBudgetMb); ++replies) reserved.Keep();
  EXPECT_EQ(replies, 64);
  EXPECT_EQ(reserved.wanted(), 65 * kBudgetMb);
}

TEST_F(RequestBudgetTest, AnOversizedRequestLeavesTheBudgetToOthers) {
  budget_.AddOversizedRequest(100 * kBudgetMb);
  EXPECT_FALSE(budget_.IsExceeded());
  EXPECT_EQ(memory_.used(), (200 - 24) * kBudgetMb);
}

}  // namespace
}  // namespace holdfast::eviction
