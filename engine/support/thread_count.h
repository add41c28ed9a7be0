// Decides how many threads a pool starts by default. Any thread may call these functions, which
// read /proc and /sys and do not fail.
#pragma once

#include <cstdint>

namespace holdfast {

// The processors that the process may use, by its affinity and its cgroup's quota. It is at
// least 1.
uint64_t UsableProcessors();

// One thread for each usable processor, as far as the memory limit allows. 0 means no limit.
uint64_t ThreadCount(uint64_t maxmemory, uint64_t processors = UsableProcessors());

}  // namespace holdfast
