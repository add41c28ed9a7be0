// When writers that are held for disk space are refused.
#include "engine/persistence/disk/hold_timeout.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>

namespace holdfast {
namespace {

class HoldTimeoutTest : public testing::Test {
 protected:
  bool ExpiredAfter(int seconds, DiskAdmission admission = DiskAdmission::kHeld) {
    now_ += std::chrono::seconds(seconds);
    return timeout_.Expired(admission, usage_, jobs_, now_);
  }

  void SetUp() override { EXPECT_FALSE(ExpiredAfter(100)); }

  HoldTimeout timeout_;
  HoldTimeout::Time now_;
  DiskUsage usage_{.total = 1'000'000, .outside = 500'000};
  uint64_t jobs_ = 40;
};

TEST_F(HoldTimeoutTest, ItExpiresAfterTenSecondsWithoutProgress) {
  EXPECT_FALSE(ExpiredAfter(9));
  EXPECT_TRUE(ExpiredAfter(1));
  EXPECT_TRUE(ExpiredAfter(1));
}

TEST_F(HoldTimeoutTest, OnlyAnUninterruptedHoldCounts) {
  EXPECT_FALSE(ExpiredAfter(60, DiskAdmission::kSlowed));
  EXPECT_FALSE(ExpiredAfter(60));
  EXPECT_FALSE(ExpiredAfter(9));
  EXPECT_TRUE(ExpiredAfter(1));
}

TEST_F(HoldTimeoutTest, ASlowCompactionMayTakeAnyTime) {
  for (int i = 0; i < 1000; ++i) {
    usage_.total += 10;
    ASSERT_FALSE(ExpiredAfter(9));
  }
  EXPECT_TRUE(ExpiredAfter(10));
  usage_.total += 10;
  EXPECT_FALSE(ExpiredAfter(1));
}

TEST_F(HoldTimeoutTest, AGrowingLogIsNoProgress) {
  usage_.total += 10;
  usage_.outside += 10;
  EXPECT_TRUE(ExpiredAfter(10));
}

TEST_F(HoldTimeoutTest, JobsThatMakeRoomMayRepeat) {
  for (int i = 0; i < 40; ++i) {
    ++jobs_;
    usage_.total -= 2000;
    usage_.outside -= 2000;
    ASSERT_FALSE(ExpiredAfter(10));
  }
}

TEST_F(HoldTimeoutTest, JobsThatMakeNoRoomStopCounting) {
  const auto expired_after_job = [this] {
    ++jobs_;
    usage_.total = jobs_ % 2 == 0 ? 1'000'000 - jobs_ : 1'100'000;
    return ExpiredAfter(10);
  };
  for (int i = 0; i < 5; ++i) EXPECT_FALSE(expired_after_job());
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(expired_after_job());
  usage_.total = 900'000;
  EXPECT_FALSE(ExpiredAfter(1));
}

}  // namespace
}  // namespace holdfast
