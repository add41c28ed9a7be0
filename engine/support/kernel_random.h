// Random numbers from the kernel, of which none can be predicted from others. Any thread may call
// this function, and it cannot fail.
#pragma once

#include <cstdint>

namespace holdfast {

uint64_t KernelRandomNumber();

}  // namespace holdfast
