#include "engine/support/in_parallel.h"

#include <gtest/gtest.h>

#include <atomic>
#include <string>
#include <thread>
#include <vector>

#include "tests/sim/eventually.h"

namespace holdfast {
namespace {

TEST(InParallel, EachNumberIsVisitedOnce) {
  for (const size_t count : {0U, 1U, 3U, 1000U}) {
    std::vector<int> visits(count);
    EXPECT_TRUE(ForEachInParallel(count, 4, [&](size_t number) {
      ++visits[number];
      return Status();
    }));
    EXPECT_EQ(visits, std::vector<int>(count, 1));
  }
}

TEST(InParallel, TheCallsOverlap) {
  std::atomic<int> begun{0};
  EXPECT_TRUE(ForEachInParallel(4, 4, [&](size_t) {
    ++begun;
    EXPECT_TRUE(sim::Eventually([&] { return begun == 4; }));
    return Status();
  }));
}

TEST(InParallel, WithOneThreadTheCallerWorksInOrderUntilAnError) {
  const std::thread::id caller = std::this_thread::get_id();
  std::vector<size_t> visited;
  EXPECT_FALSE(ForEachInParallel(10, 1, [&](size_t number) -> Status {
    EXPECT_EQ(std::this_thread::get_id(), caller);
    visited.push_back(number);
    if (number < 2) return {};
    return MakeError(ErrorCode::kIoError, "failed");
  }));
  EXPECT_EQ(visited, (std::vector<size_t>{0, 1, 2}));
}

TEST(InParallel, TheErrorOfTheLowestNumberWinsEvenIfItComesLast) {
  std::atomic<size_t> failed{0};
  const Status outcome = ForEachInParallel(3, 3, [&](size_t number) -> Status {
    EXPECT_TRUE(sim::Eventually([&] { return failed == 2 - number; }));
    ++failed;
    return MakeError(ErrorCode::kIoError, std::to_string(number));
  });
  ASSERT_FALSE(outcome);
  EXPECT_EQ(outcome.error().message, "0");
}

}  // namespace
}  // namespace holdfast
