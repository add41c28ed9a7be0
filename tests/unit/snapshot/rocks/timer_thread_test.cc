// RocksDB's timer, which a forked child has the locks of but not the thread.
#include "snapshot/env/timer_thread.h"

#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <latch>
#include <thread>

#include "holdfast/thread_name.h"

namespace holdfast::snapshot {
namespace {

int ExitOf(pid_t child) {
  int status = 0;
  if (::waitpid(child, &status, 0) != child || !WIFEXITED(status)) return -1;
  return WEXITSTATUS(status);
}

// A thread that is busy under a lock has the timer's name here.
TEST(TimerThreadTest, AForkWaitsUntilItSleeps) {
  TimerThread open;
  ASSERT_TRUE(open.Open([] { return rocksdb::Status::OK(); }).ok());
  std::atomic<bool> locked{false};
  std::atomic<bool> forks{false};
  std::latch ends(1);
  std::thread timer([&] {
    NameThisThread(TimerThread::kName);
    locked = true;
    while (!forks) std::this_thread::yield();
    // The fork's wait is bounded, and a fixed amount of work could outlast it on a busy machine.
    const auto until = std::chrono::steady_clock::now() + std::chrono::milliseconds(10);
    while (std::chrono::steady_clock::now() < until) continue;
    locked = false;
    ends.wait();
  });
  while (!locked) std::this_thread::yield();
  forks = true;
  const pid_t child = ::fork();
  if (child == 0) ::_exit(locked ? 1 : 0);
  EXPECT_EQ(ExitOf(child), 0);
  ends.count_down();
  timer.join();
}

}  // namespace
}  // namespace holdfast::snapshot
