// How fast compactions may write: the arithmetic by a clock of the test's, and that nobody who
// waits is forgotten.
#include "snapshot/compaction/compaction_limiter.h"

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <iterator>
#include <memory>
#include <thread>
#include <vector>

#include "holdfast/random.h"
#include "tests/sim/eventually.h"

namespace holdfast::snapshot {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr auto kPriority = rocksdb::Env::IO_LOW;

TEST(PaceTest, LetsThroughWhatTheLimitSays) {
  Pace pace;
  Pace::Time now = seconds(5);
  EXPECT_EQ(pace.Wait(now).count(), 0);
  pace.Take(1'000'000'000, now);  // no limit yet
  pace.SetLimit(1'000'000, now);
  const Pace::Time begin = now;
  uint64_t taken = 0;
  while (now < begin + seconds(100)) {
    const Pace::Time wait = pace.Wait(now);
    now += wait;
    ASSERT_LE(pace.Wait(now).count(), 1);
    pace.Take(70'000, now);
    taken += 70'000;
  }
  EXPECT_NEAR(static_cast<double>(taken), 100e6, 1e6);
}

TEST(PaceTest, MakesUpForATenthOfASecondAtMost) {
  Pace pace;
  pace.SetLimit(1'000'000, seconds(1));
  EXPECT_EQ(pace.Wait(seconds(1000)).count(), 0);
  pace.Take(100'000, seconds(1000));
  EXPECT_EQ(pace.Wait(seconds(1000)).count(), 0);
  pace.Take(100'000, seconds(1000));
  EXPECT_NEAR(static_cast<double>(pace.Wait(seconds(1000)).count()), 1e8, 1e3);
}

TEST(PaceTest, ANewLimitHoldsForWhatWasTakenBefore) {
  Pace pace;
  pace.SetLimit(1000, seconds(1));
  pace.Take(1'000'000, seconds(1));
  EXPECT_GT(pace.Wait(seconds(1)), seconds(990));
  pace.SetLimit(1'000'000, seconds(1));
  EXPECT_LE(pace.Wait(seconds(1)), seconds(1));
  pace.SetLimit(1, seconds(1));
  EXPECT_GT(pace.Wait(seconds(1)), seconds(60));
  pace.SetLimit(0, seconds(1));
  EXPECT_EQ(pace.Wait(seconds(1)).count(), 0);
}

// RocksDB asks how much it may want at once, and then wants it: the limit may be another by then.
TEST(CompactionLimiterTest, WhatWasAllowedAtOnceStaysSo) {
  CompactionLimiter limiter;
  limiter.SetLimit(uint64_t{400} << 20);
  const int64_t burst = limiter.GetSingleBurstBytes();
  limiter.SetLimit(1);
  EXPECT_EQ(limiter.GetSingleBurstBytes(), burst);
  limiter.Request(burst, kPriority, nullptr);
  EXPECT_EQ(limiter.GetTotalBytesThrough(rocksdb::Env::IO_TOTAL), burst);
}

// Threads that each make a number of requests. Those that are still blocked at the end are detached
// with the limiter kept alive, so that a lost wake-up fails an assertion instead of hanging the
// test.
class Requesters {
 public:
  Requesters() = default;
  ~Requesters() {
    const bool all_finished = finished() == std::ssize(threads_);
    for (std::thread& thread : threads_) all_finished ? thread.join() : thread.detach();
  }
  Requesters(const Requesters&) = delete;
  Requesters& operator=(const Requesters&) = delete;

  void Start(int threads, int requests_each) {
    for (int i = 0; i < threads; ++i) {
      threads_.emplace_back([shared = shared_, requests_each] {
        for (int request = 0; request < requests_each; ++request)
          shared->limiter.Request(shared->limiter.GetSingleBurstBytes(), kPriority, nullptr);
        ++shared->finished;
      });
    }
  }
  CompactionLimiter& limiter() { return shared_->limiter; }
  int finished() const { return shared_->finished; }
  int64_t requests() const { return shared_->limiter.GetTotalRequests(rocksdb::Env::IO_TOTAL); }

 private:
  struct Shared {
    CompactionLimiter limiter;
    std::atomic<int> finished{0};
  };

  std::shared_ptr<Shared> shared_ = std::make_shared<Shared>();
  std::vector<std::thread> threads_;
};

TEST(CompactionLimiterTest, WhoWaitsGoesOnWhenTheLimitGoes) {
  for (const bool for_good : {false, true}) {
    Requesters requesters;
    CompactionLimiter& limiter = requesters.limiter();
    limiter.SetLimit(1);
    requesters.Start(4, 1);
    // At one byte a second, the first request passes and blocks the others for days.
    ASSERT_TRUE(
        sim::Eventually([&] { return requesters.requests() == 4 && requesters.finished() > 0; }));
    EXPECT_EQ(requesters.finished(), 1);
    if (for_good) {
      limiter.LetGo();
      limiter.SetLimit(1);
    } else {
      limiter.SetLimit(0);
    }
    ASSERT_TRUE(sim::Eventually([&] { return requesters.finished() == 4; })) << for_good;
    requesters.Start(1, 2);
    ASSERT_TRUE(sim::Eventually([&] { return requesters.finished() == 5; })) << for_good;
  }
}

// While the limit changes constantly, every request is granted and counted.
TEST(CompactionLimiterTest, LimitsThatChangeUnderLoad) {
  constexpr int kThreads = 3;
  constexpr int kRequestsEach = 2000;
  Requesters requesters;
  CompactionLimiter& limiter = requesters.limiter();
  requesters.Start(kThreads, kRequestsEach);
  SeededRandom random(1);
  for (int change = 0; change < 2000; ++change) limiter.SetLimit(random.Below(uint64_t{1} << 34));
  limiter.LetGo();
  ASSERT_TRUE(sim::Eventually([&] { return requesters.finished() == kThreads; }));
  EXPECT_EQ(requesters.requests(), kThreads * kRequestsEach);
  EXPECT_EQ(limiter.GetTotalBytesThrough(rocksdb::Env::IO_TOTAL),
            limiter.GetSingleBurstBytes() * kThreads * kRequestsEach);
}

}  // namespace
}  // namespace holdfast::snapshot
