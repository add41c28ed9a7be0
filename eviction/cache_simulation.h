// Predicts hit ratios from a sample of the keys, by the method of SHARDS (Waldspurger, Park,
// Garthwaite and Ahmad, "Efficient MRC Construction with SHARDS", FAST 2015). A key is sampled if a
// hash of its name is below a threshold. Every use of such a key goes to several miniature caches,
// whose capacities are scaled down by the share of the keys that is sampled. The threshold falls
// whenever the caches take too much memory.
//
// A few hot keys can make up most of the hits, so the sample's own hit ratio is unreliable. Misses
// are spread over many keys. The prediction therefore counts a cache's misses, and scales them by
// the real store's misses among all keys, divided by its misses among the sampled keys.
//
// The owner provides the locking. No call can fail.
#pragma once

#include <cstdint>
#include <deque>

#include "eviction/miniature_cache.h"
#include "eviction/simulation_settings.h"

namespace holdfast::eviction {

class CacheSimulation {
 public:
  // The settings must have a memory limit.
  explicit CacheSimulation(const SimulationSettings& settings);

  // The keys whose SampleId has a smaller number are sampled. Calls for other keys are ignored.
  uint64_t threshold() const { return threshold_; }

  // `missed` says that the real store did not have the key in memory, and `full` that the
  // store has reached its limit.
  void Read(const SampledUse& use, bool missed, bool full = false);
  void Write(const SampledUse& use);
  void Erase(SampleId id);
  void Flush(uint8_t database);
  void Swap(uint8_t first, uint8_t second);
  // Adds lookups of all keys, whether they are sampled or not.
  void CountLookups(uint64_t lookups, uint64_t misses);

  // The owner calls this several times a second. It also erases expired keys.
  void Follow(const MemoryOverhead& overhead, UnixMs now_ms);
  // The caches keep their keys.
  void ResetCounts();

  SimulationReport Report() const;
  uint64_t allocated_bytes() const;

 private:
  struct Scenario {
    Scenario(const NamedPolicy& policy, double factor, const SimulationSettings& settings)
        : name(policy.name),
          memory_factor(factor),
          cache(policy.policy, settings.tuning, settings.spills) {}

    std::string_view name;
    double memory_factor;
    MiniatureCache cache;
    double misses = 0;  // Each sampled miss adds the number of misses that it stands for.
  };

  double sample_ratio() const;
  void AddOtherPolicies(bool expiring_only);
  SampledUse Prepare(SampledUse use);
  void SetCapacities();
  void StayWithinBudget();
  void ScaleCounts(double factor);

  const SimulationSettings settings_;
  uint64_t threshold_;
  MemoryOverhead overhead_;
  uint32_t largest_key_bytes_ = 1;
  double usual_key_bytes_ = 0;  // It is a moving average.
  bool has_seen_expiry_ = false;
  std::deque<Scenario> scenarios_;

  uint64_t sampled_lookups_ = 0;
  double lookups_ = 0;
  double misses_ = 0;
  double misses_by_sample_ = 0;  // It estimates `misses_` from the sample.
};

}  // namespace holdfast::eviction
