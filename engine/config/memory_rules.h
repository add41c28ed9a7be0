// Derives the default of `maxmemory`, and the memory that is left for requests, from the memory
// that the process may use (docs/eviction.md, "The default limit").
//
// Any thread may call these functions, also from a listener of the configuration. They cannot fail.
#pragma once

#include <cstdint>

#include "engine/config/config.h"

namespace holdfast::config {

// Reads the limit of the process's cgroup and the size of the machine.
ProcessMemory ReadProcessMemory();

// The share of a store, whether or not it may have a derived limit. It is 0 if nothing is known.
uint64_t ShareOfStore(const ProcessMemory& memory);
// Returns the value that `maxmemory` has if nobody sets it.
uint64_t DefaultMaxmemory(const Config& config);
// Whether that default is in force, and is a limit.
bool HasDerivedLimit(const Config& config);
// Returns `maxmemory` in bytes. A percentage refers to the memory that the process may use.
uint64_t MaxmemoryBytes(const Config& config);

// The two parts of the request budget (eviction/request_budget.h). UINT64_MAX means no limit.
struct RequestMemory {
  uint64_t share_bytes = UINT64_MAX;
  uint64_t spare_bytes = UINT64_MAX;
};
RequestMemory RequestMemoryOf(const Config& config);
// Returns the value that `cold-collection-limit` has if nobody sets it.
uint64_t DefaultCollectionLimit(const Config& config);

}  // namespace holdfast::config
