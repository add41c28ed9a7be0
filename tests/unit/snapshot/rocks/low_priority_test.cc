#include "snapshot/env/low_priority.h"

#include <gtest/gtest.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>

#include <algorithm>
#include <cstddef>
#include <cstdlib>
#include <iterator>
#include <thread>
#include <vector>

namespace holdfast::snapshot {
namespace {

int Niceness() { return getpriority(PRIO_PROCESS, 0); }

TEST(LowPriorityThread, WorksAtALowerPriorityThanWhoWaitsForIt) {
  const int own = Niceness();
  LowPriorityThread thread;
  int there = own;
  std::thread::id by;
  thread.Run([&] {
    there = Niceness();
    by = std::this_thread::get_id();
  });
  EXPECT_NE(by, std::this_thread::get_id());
  EXPECT_EQ(Niceness(), own);
  EXPECT_EQ(there, std::min(own + 10, 19));
}

TEST(LowPriorityThread, DoesOneThingAtATimeForAll) {
  constexpr int kCallers = 4;
  constexpr int kTimes = 500;
  LowPriorityThread thread;
  int done = 0;
  {
    std::vector<std::jthread> callers;
    for (int caller = 0; caller < kCallers; ++caller) {
      callers.emplace_back([&] {
        for (int i = 0; i < kTimes; ++i) {
          bool ran = false;
          thread.Run([&] {
            ++done;
            ran = true;
          });
          EXPECT_TRUE(ran);
        }
      });
    }
  }
  EXPECT_EQ(done, kCallers * kTimes);
}

// As a systemd unit with SystemCallFilter=~@resources does.
void ForbidPriorities() {
  sock_filter rules[] = {BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr)),
                         BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_setpriority, 0, 1),
                         BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_KILL_PROCESS),
                         BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW)};
  const sock_fprog filter = {.len = std::size(rules), .filter = rules};
  if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0 ||
      prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter) != 0)
    std::abort();
}

TEST(LowPriorityThread, StaysAsItIsWhereThatWouldEndTheProcess) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");  // it asks once in a process
  EXPECT_EXIT(
      {
        ForbidPriorities();
        LowPriorityThread thread;
        int there = -1;
        thread.Run([&] { there = Niceness(); });
        std::exit(there == Niceness() ? 0 : 1);
      },
      testing::ExitedWithCode(0), "");
}

}  // namespace
}  // namespace holdfast::snapshot
