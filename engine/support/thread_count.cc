#include "engine/support/thread_count.h"

#include <sched.h>

#include <algorithm>
#include <array>

#include "engine/support/group_memory_limit.h"

namespace holdfast {

uint64_t UsableProcessors() {
  std::array<cpu_set_t, 8> allowed{};  // Linux supports at most 8,192 processors.
  const int count = ::sched_getaffinity(0, sizeof(allowed), allowed.data()) == 0
                        ? CPU_COUNT_S(sizeof(allowed), allowed.data())
                        : 1;
  return std::clamp<uint64_t>(static_cast<uint64_t>(count), 1, GroupProcessors());
}

// A busy thread takes up to 1.2 MiB, mostly in the allocator's cache, which `maxmemory` does not
// count. The fixed part of the resident bound covers the first threads, and its eighth the others.
uint64_t ThreadCount(uint64_t maxmemory, uint64_t processors) {
  constexpr uint64_t kCoveredThreads = 4;
  constexpr uint64_t kBytesPerThread = uint64_t{32} << 20;
  if (maxmemory == 0) return processors;
  return std::min(processors, std::max(kCoveredThreads, maxmemory / kBytesPerThread));
}

}  // namespace holdfast
