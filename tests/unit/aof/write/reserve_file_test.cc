#include "aof/write/reserve_file.h"

#include <gtest/gtest.h>
#include <sys/resource.h>

#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <string>

namespace holdfast::aof {
namespace {

class ReserveFileTest : public testing::Test {
 protected:
  static constexpr uint64_t kHeldBytes = uint64_t{1} << 20;
  static constexpr int64_t kSecondNs = 1'000'000'000;

  void SetUp() override {
    directory_ = std::filesystem::temp_directory_path() / "holdfast-reserve-XXXXXX";
    ASSERT_NE(::mkdtemp(directory_.data()), nullptr);
    reserve_.Open(directory_ + "/reserve");
    reserve_.Resize(kHeldBytes);
    ASSERT_EQ(reserve_.bytes(), kHeldBytes);
  }
  void TearDown() override { std::filesystem::remove_all(directory_); }

  std::string directory_;
  ReserveFile reserve_;
};

TEST_F(ReserveFileTest, ItStaysWithinTheLimitOnTheSizeOfAFileWhichIsNoQuota) {
  struct rlimit usual = {};
  ASSERT_EQ(::getrlimit(RLIMIT_FSIZE, &usual), 0);
  const struct rlimit lowered = {.rlim_cur = 2 * kHeldBytes, .rlim_max = usual.rlim_max};
  ASSERT_EQ(::setrlimit(RLIMIT_FSIZE, &lowered), 0);
  const bool met_quota = reserve_.Resize(4 * kHeldBytes);
  ASSERT_EQ(::setrlimit(RLIMIT_FSIZE, &usual), 0);
  EXPECT_FALSE(met_quota);
  EXPECT_EQ(reserve_.bytes(), 2 * kHeldBytes);
}

TEST_F(ReserveFileTest, AWriteWaitsOnlyIfRoomIsExpectedForIt) {
  EXPECT_FALSE(reserve_.ShouldWait(0, kSecondNs));
  reserve_.ExpectRoomFor(1000);
  EXPECT_FALSE(reserve_.ShouldWait(1001, kSecondNs));
  EXPECT_FALSE(reserve_.MayHaveWaiters(kSecondNs));
  EXPECT_TRUE(reserve_.ShouldWait(999, kSecondNs));
  EXPECT_TRUE(reserve_.MayHaveWaiters(kSecondNs));
  reserve_.ExpectRoomFor(0);
  EXPECT_FALSE(reserve_.ShouldWait(999, kSecondNs));
}

TEST_F(ReserveFileTest, AllWaitsEndTwoSecondsAfterTheFirstOneBegan) {
  reserve_.ExpectRoomFor(1000);
  for (const int64_t now_ns : {5 * kSecondNs, 6 * kSecondNs, 7 * kSecondNs - 1}) {
    EXPECT_TRUE(reserve_.ShouldWait(10, now_ns)) << now_ns;
    EXPECT_TRUE(reserve_.MayHaveWaiters(now_ns)) << now_ns;
  }
  for (const int64_t now_ns : {7 * kSecondNs, 9 * kSecondNs - 1}) {
    reserve_.ExpectRoomFor(1000);  // The store repeats this after each measurement.
    EXPECT_FALSE(reserve_.ShouldWait(10, now_ns)) << now_ns;
    EXPECT_FALSE(reserve_.MayHaveWaiters(now_ns)) << now_ns;
  }
  EXPECT_TRUE(reserve_.ShouldWait(10, 9 * kSecondNs)) << "This is a new shortage.";
}

TEST_F(ReserveFileTest, AWriteThatFindsRoomAllowsANewWait) {
  reserve_.ExpectRoomFor(1000);
  ASSERT_TRUE(reserve_.ShouldWait(10, kSecondNs));
  reserve_.NoteRoom(9);
  EXPECT_TRUE(reserve_.MayHaveWaiters(kSecondNs)) << "Shorter writes must not extend the wait.";
  reserve_.NoteRoom(10);
  EXPECT_FALSE(reserve_.MayHaveWaiters(kSecondNs));
  EXPECT_TRUE(reserve_.ShouldWait(10, 10 * kSecondNs));
  EXPECT_TRUE(reserve_.ShouldWait(10, 11 * kSecondNs));
  EXPECT_FALSE(reserve_.ShouldWait(10, 12 * kSecondNs));
}

TEST_F(ReserveFileTest, AWaitThatBeginsAtTimeZeroEndsToo) {
  reserve_.ExpectRoomFor(1000);
  EXPECT_TRUE(reserve_.ShouldWait(10, 0));
  EXPECT_TRUE(reserve_.MayHaveWaiters(0));
  EXPECT_FALSE(reserve_.ShouldWait(10, 3 * kSecondNs));
}

}  // namespace
}  // namespace holdfast::aof
