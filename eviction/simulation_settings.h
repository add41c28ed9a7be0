// What a CacheSimulation simulates, and what it reports. These are plain values.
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

struct Prediction {
  std::string_view policy;
  double memory_factor = 1;
  uint64_t limit_bytes = 0;
  double hit_ratio = 0;  // It is the share of all lookups that are answered from memory.
  bool filled = false;   // The simulated cache has needed to evict.
  bool refuses_writes = false;
};

struct SimulationReport {
  uint64_t sampled_lookups = 0;
  double sample_ratio = 0;
  uint64_t allocated_bytes = 0;
  std::vector<Prediction> predictions;  // It is empty until enough lookups have been sampled.
};

}  // namespace holdfast::eviction
