// The formula that sizes a container (docs/eviction.md, "The resident size"), and its inverse. The
// functions are pure.
#pragma once

#include <cstdint>

namespace holdfast {

// This covers the program's code, the stacks, the allocator's caches and the compactions' buffers.
inline constexpr uint64_t kFixedResidentBytes = uint64_t{64} << 20;
// A lower limit leaves too little for keys once the fixed overheads are counted.
inline constexpr uint64_t kLeastAdvisedMaxmemory = uint64_t{8} << 20;

// The server's resident size stays below this. `maxmemory` is at most INT64_MAX.
constexpr uint64_t MostResidentBytes(uint64_t maxmemory) {
  return maxmemory + maxmemory / 8 + kFixedResidentBytes;
}

// Returns the largest `maxmemory` in whole MiB with which the server fits into so many bytes, or 0
// if not even kLeastAdvisedMaxmemory fits.
constexpr uint64_t MaxmemoryThatFits(uint64_t resident_bytes) {
  if (resident_bytes < MostResidentBytes(kLeastAdvisedMaxmemory)) return 0;
  const uint64_t rest = resident_bytes - kFixedResidentBytes;
  return (rest / 9 * 8 + rest % 9 * 8 / 9) >> 20 << 20;
}

}  // namespace holdfast
