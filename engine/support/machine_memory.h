// Reads the size of the machine's physical memory, whatever a control group allows of it, and how
// much of it this process has.
//
// Any thread may call these functions, and they do not fail.
#pragma once

#include <cstdint>

namespace holdfast {

uint64_t MachineMemoryBytes();
// Returns 0 if /proc cannot be read.
uint64_t ResidentBytes();

}  // namespace holdfast
