// These plain values hold the inputs and the results of a CacheSimulation.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "eviction/policy.h"

namespace holdfast::eviction {

struct NamedPolicy {
  std::string_view name;  // It refers to static storage.
  Policy policy;

  friend bool operator==(const NamedPolicy&, const NamedPolicy&) = default;
};

struct SimulationSettings {
  uint64_t limit_bytes = 0;  // It is 0 if the store has no memory limit.
  bool spills = false;
  Tuning tuning;
  NamedPolicy current;
  std::vector<NamedPolicy> others;

  friend bool operator==(const SimulationSettings&, const SimulationSettings&) = default;
};

// The memory of the real store that does not hold entries.
struct MemoryOverhead {
  uint64_t fixed_bytes = 0;    // It would be the same with any limit.
  uint64_t growing_bytes = 0;  // It would grow in proportion to the limit.
};

// The disk of a store that deletes keys at its limit.
struct DiskContents {
  uint64_t limit_bytes = 0;     // It is 0 for any other store.
  uint64_t room_bytes = 0;      // The limit leaves so much for the cold tier.
  uint64_t used_bytes = 0;      // The cold tier takes so much.
  uint64_t keys = 0;            // The cold tier has the current values of so many keys.
  uint64_t unwritten_keys = 0;  // These are all other keys.
};

struct Prediction {
  std::string_view policy;
  double factor = 1;  // The simulated limit is this multiple of the real one.
  uint64_t limit_bytes = 0;
  double hit_ratio = 0;  // It is the share of all lookups that find their key.
  bool filled = false;   // The simulated cache has needed to evict.
  bool refuses_writes = false;
};

struct SimulationReport {
  uint64_t sampled_lookups = 0;
  double sample_ratio = 0;
  uint64_t allocated_bytes = 0;
  // These are empty until enough lookups have been sampled. The first counts only hits in memory.
  std::vector<Prediction> predictions;
  std::vector<Prediction> disk_predictions;
};

}  // namespace holdfast::eviction
