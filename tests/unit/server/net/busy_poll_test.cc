#include "server/net/busy_poll.h"

#include <gtest/gtest.h>

namespace holdfast::server {
namespace {

// Returns how often the thread polled after `turns` turns. Every `miss_every`-th poll finds
// nothing.
int CountPolls(BusyPoll& poll, int turns, int miss_every) {
  int polls = 0;
  for (int i = 0; i < turns; ++i) {
    poll.NoteTurn(1, 1);
    if (poll.Begin()) poll.NoteResult(++polls % miss_every != 0);
  }
  return polls;
}

TEST(BusyPollTest, PollsThatFindNothingBecomeRare) {
  BusyPoll poll;
  EXPECT_EQ(CountPolls(poll, 10 * BusyPoll::kSleepsPerTrial, 1), 10);
}

TEST(BusyPollTest, PollingGoesOnWhileItFindsWorkAndStopsSoonAfterwards) {
  BusyPoll poll;
  CountPolls(poll, BusyPoll::kSleepsPerTrial, 4);
  EXPECT_EQ(CountPolls(poll, 1000, 4), 1000);
  EXPECT_LE(CountPolls(poll, BusyPoll::kSleepsPerTrial, 1), BusyPoll::kMostCredit / 2);
}

TEST(BusyPollTest, OnlyATurnThatAnsweredEachRequestSeparatelyIsFollowedByOnePoll) {
  BusyPoll poll;
  CountPolls(poll, 2 * BusyPoll::kSleepsPerTrial, 1000);
  poll.NoteTurn(16, 1);
  EXPECT_FALSE(poll.Begin());
  poll.NoteTurn(1, 0);
  EXPECT_FALSE(poll.Begin());
  poll.NoteTurn(0, 0);
  EXPECT_FALSE(poll.Begin());
  poll.NoteTurn(3, 3);
  EXPECT_TRUE(poll.Begin());
  EXPECT_FALSE(poll.Begin());
}

}  // namespace
}  // namespace holdfast::server
