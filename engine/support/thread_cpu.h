// The CPU time of the calling thread, for work whose cost the store has to know.
#pragma once

#include <cstdint>

namespace holdfast {

// The user and system time that this thread has used so far. It is 0 if the system does not tell.
int64_t ThreadCpuNs();

}  // namespace holdfast
