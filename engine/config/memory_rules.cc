#include "engine/config/memory_rules.h"

#include <algorithm>

#include "engine/config/storage_rules.h"
#include "engine/support/group_memory_limit.h"
#include "engine/support/machine_memory.h"
#include "engine/support/resident_size.h"

namespace holdfast::config {
namespace {

bool EvictsOnlyKeysWithTtl(const Config& config) {
  using enum MaxmemoryPolicy;
  constexpr MaxmemoryPolicy kVolatile[] = {kVolatileLru, kVolatileLfu, kVolatileRandom,
                                           kVolatileTtl, kVolatileAdaptive};
  return std::ranges::count(kVolatile, config.Enum<MaxmemoryPolicy>("maxmemory-policy")) > 0;
}

// `drop-coldest` deletes only keys that are on disk. A store that persists has all its keys there
// after any restart, but in another store only the limit would put them there. A `volatile-*`
// policy protects keys from that deletion by keeping them in memory, where they would cause
// refusals.
bool LimitCostsNoKeys(const Config& config) {
  if (!Spills(config)) return false;
  return !DropsColdKeys(config) || (PersistsByItself(config) && !EvictsOnlyKeysWithTtl(config));
}

}  // namespace

ProcessMemory ReadProcessMemory() {
  const uint64_t group = GroupMemoryLimit();
  const uint64_t machine = MachineMemoryBytes();
  return {.available_bytes = std::min(group, machine), .has_cgroup_limit = group < machine};
}

// The rest is left to the page cache and to requests, and also to the machine's other programs or
// to the program that embeds the store.
uint64_t ShareOfStore(const ProcessMemory& memory) {
  const uint64_t available = memory.available_bytes;
  if (available == 0) return 0;
  uint64_t share = available / 2;
  if (memory.embedded_stores != 0) {
    share = available / 4 / memory.embedded_stores;
  } else if (memory.has_cgroup_limit) {
    share = available / 4 * 3;
  }
  return std::max(kLeastAdvisedMaxmemory,
                  std::min(MaxmemoryThatFits(available), share >> 20 << 20));
}

uint64_t DefaultMaxmemory(const Config& config) {
  return LimitCostsNoKeys(config) ? ShareOfStore(config.process_memory()) : 0;
}

bool HasDerivedLimit(const Config& config) {
  return config.Integer("maxmemory") != 0 && !config.IsChosen("maxmemory");
}

uint64_t MaxmemoryBytes(const Config& config) {
  const int64_t wanted = config.Integer("maxmemory");
  if (wanted >= 0) return static_cast<uint64_t>(wanted);
  return ReadProcessMemory().available_bytes / 100 * static_cast<uint64_t>(-wanted);
}

// A program that embeds stores keeps most of the rest, because it copies their replies, and its
// allocator may waste more.
RequestMemory RequestMemoryOf(const Config& config) {
  const uint64_t limit = MaxmemoryBytes(config);
  if (limit == 0) return {};
  const ProcessMemory memory = config.process_memory();
  if (memory.available_bytes == 0) return {.share_bytes = limit / 4};
  const uint64_t own = memory.available_bytes / std::max<uint64_t>(memory.embedded_stores, 1);
  const uint64_t rest = own - std::min(own, MostResidentBytes(limit));
  return {.share_bytes = limit / 4, .spare_bytes = memory.embedded_stores != 0 ? rest / 4 : rest};
}

// The other half of the request budget is for the command's result.
uint64_t DefaultCollectionLimit(const Config& config) {
  constexpr uint64_t kLeastBytes = uint64_t{2} << 20;
  const RequestMemory memory = RequestMemoryOf(config);
  if (memory.spare_bytes == UINT64_MAX) return 0;
  return std::max((memory.share_bytes + memory.spare_bytes) / 2, kLeastBytes);
}

}  // namespace holdfast::config
