// RocksDB's timer, which a forked child has the locks of but not the thread.
#include "snapshot/env/timer_thread.h"

#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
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
  std::latch ends(1);
  std::thread timer([&] {
    NameThisThread(TimerThread::kName);
    locked = true;
    for (volatile int work = 0; work < 30'000'000;) work = work + 1;
    locked = false;
    ends.wait();
  });
  while (!locked) std::this_thread::yield();
  const pid_t child = ::fork();
  if (child == 0) ::_exit(locked ? 1 : 0);
  EXPECT_EQ(ExitOf(child), 0);
  ends.count_down();
  timer.join();
}

}  // namespace
}  // namespace holdfast::snapshot
