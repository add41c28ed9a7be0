// Every pause in these tests is either endless or expected to elapse, so no result depends on how
// fast the threads run.
#include "engine/support/periodic_thread.h"

#include <gtest/gtest.h>
#include <pthread.h>

#include <atomic>
#include <chrono>
#include <csignal>
#include <functional>
#include <memory>
#include <string>
#include <system_error>
#include <thread>
#include <utility>

#include "tests/sim/eventually.h"
#include "tests/unit/engine/thread_limit.h"

namespace holdfast {
namespace {

class PeriodicThreadTest : public testing::Test {
 protected:
  using Duration = PeriodicThread::Duration;
  static constexpr Duration kUntilWoken = PeriodicThread::kUntilWoken;
  static constexpr Duration kWholeDay = std::chrono::hours(24);

  // Each step calls `work`, is counted, and returns `pause`.
  PeriodicThread::Task Counting(Duration pause, std::function<void()> work = [] {}) {
    return {.name = "counting", .step = [this, pause, own_work = std::move(work)] {
              own_work();
              ++steps_;
              return pause;
            }};
  }
  bool Reaches(int steps) {
    return sim::Eventually([&] { return steps_ >= steps; });
  }

  std::atomic<int> steps_{0};
};

TEST_F(PeriodicThreadTest, RepeatsTheStepAfterEachPause) {
  for (const Duration pause : {Duration(-1), PeriodicThread::kNoPause, Duration(1'000'000)}) {
    steps_ = 0;
    const auto began = std::chrono::steady_clock::now();
    PeriodicThread thread;
    thread.Start(Counting(pause));
    ASSERT_TRUE(Reaches(4));
    EXPECT_GE(std::chrono::steady_clock::now() - began, 3 * pause);
  }
}

TEST_F(PeriodicThreadTest, EachWakeEndsOnePauseAndAStopEndsTheLast) {
  for (const Duration pause : {kWholeDay, kUntilWoken}) {
    steps_ = 0;
    PeriodicThread thread;
    thread.Start(Counting(pause));
    for (int step = 1; step < 100; ++step) {
      ASSERT_TRUE(Reaches(step));
      thread.Wake();
    }
    ASSERT_TRUE(Reaches(100));
    thread.Stop();
    EXPECT_EQ(steps_, 100);
  }
}

TEST_F(PeriodicThreadTest, WakesDuringAStepShareOneFurtherStep) {
  PeriodicThread thread;
  thread.Start(Counting(kUntilWoken, [&] {
    for (int i = 0; i < 3 && steps_ == 0; ++i) thread.Wake();
  }));
  ASSERT_TRUE(Reaches(2));
  thread.Stop();
  EXPECT_EQ(steps_, 2);
}

TEST_F(PeriodicThreadTest, TheStepSeesWhatWasWrittenBeforeTheLastWake) {
  constexpr int kWrites = 2000;
  std::atomic<int> written{0};
  std::atomic<int> seen{0};
  PeriodicThread thread;
  thread.Start(Counting(kUntilWoken, [&] { seen = written.load(std::memory_order_relaxed); }));
  const auto write = [&] {
    for (int i = 0; i < kWrites; ++i) {
      written.fetch_add(1, std::memory_order_relaxed);
      thread.Wake();
    }
  };
  std::thread other(write);
  write();
  other.join();
  EXPECT_TRUE(sim::Eventually([&] { return seen == 2 * kWrites; }));
}

TEST_F(PeriodicThreadTest, TheFirstPausePrecedesTheFirstStep) {
  const auto began = std::chrono::steady_clock::now();
  PeriodicThread::Task task = Counting(kUntilWoken);
  task.first_pause = std::chrono::milliseconds(20);
  PeriodicThread thread;
  thread.Start(task);
  ASSERT_TRUE(Reaches(1));
  EXPECT_GE(std::chrono::steady_clock::now() - began, task.first_pause);
}

TEST_F(PeriodicThreadTest, AWakeBeforeTheStartEndsTheFirstPause) {
  PeriodicThread::Task task = Counting(kUntilWoken);
  task.first_pause = kUntilWoken;
  PeriodicThread thread;
  thread.Wake();
  thread.Start(task);
  EXPECT_TRUE(Reaches(1));
}

TEST_F(PeriodicThreadTest, AStopBeforeTheStartLeavesOnlyTheFinalCall) {
  std::atomic<int> ends{0};
  PeriodicThread::Task task = Counting(PeriodicThread::kNoPause);
  task.at_end = [&] { ++ends; };
  PeriodicThread thread;
  thread.Stop();
  thread.Start(task);
  ASSERT_TRUE(sim::Eventually([&] { return ends == 1; }));
  thread.Stop();
  EXPECT_EQ(steps_, 0);
}

TEST_F(PeriodicThreadTest, AStartThatGetsNoThreadCanBeRepeated) {
  PeriodicThread thread;
  {
    const engine_test::ThreadLimit none(0);
    const Status refused = thread.TryStart(Counting(kUntilWoken));
    ASSERT_FALSE(refused);
    EXPECT_TRUE(refused.error().message.starts_with("cannot start another thread"));
    EXPECT_THROW(thread.Start(Counting(kUntilWoken)), std::system_error);
    EXPECT_FALSE(thread.started());
  }
  ASSERT_TRUE(thread.TryStart(Counting(kUntilWoken)));
  ASSERT_TRUE(Reaches(1));
  thread.Stop();
  EXPECT_EQ(steps_, 1);
}

TEST_F(PeriodicThreadTest, AStepCanEndItsOwnThread) {
  std::atomic<int> steps_at_end{0};
  PeriodicThread thread;
  PeriodicThread::Task task = Counting(PeriodicThread::kNoPause, [&] { thread.RequestStop(); });
  task.at_end = [&] { steps_at_end = steps_.load(); };
  thread.Start(task);
  ASSERT_TRUE(sim::Eventually([&] { return steps_at_end != 0; }));
  EXPECT_EQ(steps_at_end, 1);
}

// The pending wake-up must neither end the sleep nor hide the stop.
TEST_F(PeriodicThreadTest, OnlyAStopEndsASleepEarly) {
  std::atomic<bool> sleeps{false};
  PeriodicThread thread;
  thread.Start(Counting(kUntilWoken, [&] {
    constexpr std::chrono::milliseconds kShortSleep{5};
    thread.Wake();
    const auto began = std::chrono::steady_clock::now();
    EXPECT_TRUE(thread.Sleep(kShortSleep));
    EXPECT_GE(std::chrono::steady_clock::now() - began, kShortSleep);
    sleeps = true;
    EXPECT_FALSE(thread.Sleep(kWholeDay));
    EXPECT_TRUE(thread.stopping());
  }));
  ASSERT_TRUE(sim::Eventually([&] { return sleeps.load(); }));
  thread.Stop();
  EXPECT_EQ(steps_, 1);
}

TEST_F(PeriodicThreadTest, AWakeupOutlivesItsThreadAndServesTheNextOne) {
  const auto wakeup = std::make_shared<PeriodicThread::Wakeup>();
  const std::function<void()> wake = PeriodicThread(wakeup).Waker();
  PeriodicThread next(wakeup);
  next.Start(Counting(kUntilWoken));
  ASSERT_TRUE(Reaches(1));
  wake();
  EXPECT_TRUE(Reaches(2));
}

TEST_F(PeriodicThreadTest, TheThreadIsNamedBlocksSignalsAndDestroysItsTask) {
  std::string name;
  bool blocks_signals = false;
  const auto inspect = [&](const void* /*unused*/) {
    char buffer[16] = {};
    pthread_getname_np(pthread_self(), buffer, sizeof(buffer));
    name = buffer;
    sigset_t mask;
    pthread_sigmask(SIG_BLOCK, nullptr, &mask);
    blocks_signals = sigismember(&mask, SIGTERM) == 1;
  };
  PeriodicThread thread;
  thread.Start(Counting(kUntilWoken, [held = std::shared_ptr<void>(nullptr, inspect)] {}));
  thread.Stop();
  EXPECT_EQ(name, "hf-counting");
  EXPECT_TRUE(blocks_signals);
}

}  // namespace
}  // namespace holdfast
