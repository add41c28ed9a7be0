#include "engine/system_clock.h"

#include <time.h>

#include "engine/support/kernel_random.h"

namespace holdfast {
namespace {

int64_t Nanoseconds(clockid_t id) {
  timespec now{};
  clock_gettime(id, &now);
  return static_cast<int64_t>(now.tv_sec) * 1'000'000'000 + now.tv_nsec;
}

}  // namespace

int64_t SystemClock::NowUs() { return Nanoseconds(CLOCK_REALTIME) / 1000; }

int64_t SystemClock::MonotonicNs() { return Nanoseconds(CLOCK_MONOTONIC); }

uint64_t SystemRandom::NextRandom() { return KernelRandomNumber(); }

}  // namespace holdfast
