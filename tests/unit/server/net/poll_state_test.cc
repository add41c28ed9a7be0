// When a connection's registration with epoll has to change.
#include "server/net/poll_state.h"

#include <gtest/gtest.h>

namespace holdfast::server {
namespace {

class PollStateTest : public testing::Test {
 protected:
  static constexpr PollInterest kReading{};
  static constexpr PollInterest kWriting{.writable = true};
  static constexpr PollInterest kParked{.requests = false, .disconnect = true};
  static constexpr PollInterest kParkedWriting{
      .requests = false, .writable = true, .disconnect = true};
  static constexpr bool kColdKeys = true;

  PollState state_;
};

TEST_F(PollStateTest, TheKernelIsToldOfEachChangeOnce) {
  EXPECT_FALSE(state_.Update(kReading, !kColdKeys));
  for (const PollInterest& wanted : {kWriting, kReading, kParked, kParkedWriting, kReading}) {
    EXPECT_TRUE(state_.Update(wanted, !kColdKeys));
    EXPECT_EQ(state_.interest(), wanted);
    EXPECT_FALSE(state_.Update(wanted, !kColdKeys));
  }
}

TEST_F(PollStateTest, AnUndisturbedColdReadNeedsNoSystemCall) {
  EXPECT_FALSE(state_.Update(kParked, kColdKeys));
  EXPECT_EQ(state_.interest(), kParked);
  EXPECT_FALSE(state_.Update(kReading, !kColdKeys));
}

// Otherwise input that arrives during the read would wake the thread again and again.
TEST_F(PollStateTest, ASecondUpdateDuringAColdReadReachesTheKernel) {
  EXPECT_FALSE(state_.Update(kParked, kColdKeys));
  EXPECT_TRUE(state_.Update(kParked, kColdKeys));
  EXPECT_FALSE(state_.Update(kParked, kColdKeys));
  EXPECT_TRUE(state_.Update(kReading, !kColdKeys));
}

TEST_F(PollStateTest, AChangeOfWritingIsNotPostponedForAColdRead) {
  EXPECT_TRUE(state_.Update(kParkedWriting, kColdKeys));
  EXPECT_TRUE(state_.Update(kWriting, !kColdKeys));
  EXPECT_TRUE(state_.Update(kParked, kColdKeys));
}

}  // namespace
}  // namespace holdfast::server
