// Measures the calling thread's CPU time and waits, for work whose cost the store has to know.
#pragma once

#include <cstdint>

namespace holdfast {

// The user and system time that this thread has used so far. It is 0 if it cannot be read.
int64_t ThreadCpuNs();
// How often this thread has had to sleep so far, for example for the disk. Being preempted does not
// count. It is 0 if it cannot be read.
int64_t ThreadWaits();

}  // namespace holdfast
