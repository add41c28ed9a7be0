// Reads the size of the machine's physical memory, whatever a control group allows of it.
//
// Any thread may call it, and it does not fail.
#pragma once

#include <cstdint>

namespace holdfast {

uint64_t MachineMemoryBytes();

}  // namespace holdfast
