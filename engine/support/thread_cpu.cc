#include "engine/support/thread_cpu.h"

#include <sys/resource.h>

#include <ctime>

namespace holdfast {

int64_t ThreadCpuNs() {
  timespec used{};
  if (clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used) != 0) return 0;
  return int64_t{used.tv_sec} * 1'000'000'000 + used.tv_nsec;
}

int64_t ThreadWaits() {
  rusage used{};
  return getrusage(RUSAGE_THREAD, &used) == 0 ? used.ru_nvcsw : 0;
}

}  // namespace holdfast
