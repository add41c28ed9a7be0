#include "engine/support/thread_cpu.h"

#include <ctime>

namespace holdfast {

int64_t ThreadCpuNs() {
  timespec used{};
  if (clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used) != 0) return 0;
  return int64_t{used.tv_sec} * 1'000'000'000 + used.tv_nsec;
}

}  // namespace holdfast
