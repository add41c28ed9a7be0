#include "engine/support/thread_count.h"

#include <gtest/gtest.h>
#include <sched.h>

#include <thread>

namespace holdfast {
namespace {

TEST(ThreadCount, MemoryLimitsTheThreadsOfALargeHost) {
  EXPECT_EQ(ThreadCount(0, 96), 96U);
  EXPECT_EQ(ThreadCount(uint64_t{56} << 20, 96), 4U);
  EXPECT_EQ(ThreadCount(uint64_t{768} << 20, 96), 24U);
  EXPECT_EQ(ThreadCount(uint64_t{768} << 20, 2), 2U);
}

TEST(ThreadCount, TheAffinityLimitsTheProcessors) {
  std::thread([] {
    cpu_set_t one;
    CPU_ZERO(&one);
    CPU_SET(static_cast<size_t>(::sched_getcpu()), &one);
    ASSERT_EQ(::sched_setaffinity(0, sizeof(one), &one), 0);
    EXPECT_EQ(UsableProcessors(), 1U);
  }).join();
}

}  // namespace
}  // namespace holdfast
