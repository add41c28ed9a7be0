// Asks the kernel for the resident size of this process. Any thread may call it.
#pragma once

#include <unistd.h>

#include <cstdint>
#include <fstream>

namespace holdfast {

// Returns 0 if /proc cannot be read.
inline uint64_t ResidentBytes() {
  uint64_t all_pages = 0;
  uint64_t resident_pages = 0;
  std::ifstream("/proc/self/statm") >> all_pages >> resident_pages;
  return resident_pages * static_cast<uint64_t>(::sysconf(_SC_PAGESIZE));
}

}  // namespace holdfast
