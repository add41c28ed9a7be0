#include "engine/core/eviction_rules.h"

#include <algorithm>
#include <cmath>

#include "engine/config/memory_rules.h"
#include "engine/config/storage_rules.h"

namespace holdfast {

using config::MaxmemoryPolicy;
using eviction::Policy;
using eviction::Rank;

namespace {

Policy PolicyOf(MaxmemoryPolicy policy) {
  switch (policy) {
    case MaxmemoryPolicy::kVolatileLru:
      return {Rank::kLru, true};
    case MaxmemoryPolicy::kVolatileLfu:
      return {Rank::kLfu, true};
    case MaxmemoryPolicy::kVolatileRandom:
      return {Rank::kRandom, true};
    case MaxmemoryPolicy::kVolatileTtl:
      return {Rank::kTtl, true};
    case MaxmemoryPolicy::kAllkeysLru:
      return {Rank::kLru, false};
    case MaxmemoryPolicy::kAllkeysLfu:
      return {Rank::kLfu, false};
    case MaxmemoryPolicy::kAllkeysRandom:
      return {Rank::kRandom, false};
    case MaxmemoryPolicy::kAllkeysS3Fifo:
      return {Rank::kQueues, false};
    case MaxmemoryPolicy::kAllkeysAdaptive:
      return {Rank::kAdaptive, false};
    case MaxmemoryPolicy::kVolatileAdaptive:
      return {Rank::kAdaptive, true};
    case MaxmemoryPolicy::kNoEviction:
      break;
  }
  return {};
}

// Redis's scale: 50 us a step up to 10, then 15% more a step, 100 without bound.
int64_t SliceNs(int64_t tenacity) {
  constexpr int64_t kStepNs = 50'000;
  constexpr int64_t kSteps = 10;
  if (tenacity <= kSteps) return kStepNs * tenacity;
  if (tenacity >= 100) return -1;
  return static_cast<int64_t>(static_cast<double>(kStepNs * kSteps) *
                              std::pow(1.15, static_cast<double>(tenacity - kSteps)));
}

uint32_t Unsigned(int64_t value) {
  return static_cast<uint32_t>(std::clamp<int64_t>(value, 0, UINT32_MAX));
}

}  // namespace

EvictionRules RulesOf(const config::Config& config, bool limited) {
  Policy policy = PolicyOf(config.Enum<MaxmemoryPolicy>("maxmemory-policy"));
  if (config::SpillsAnyKey(config)) {
    policy.expiring_only = false;
    if (policy.rank == Rank::kNone || policy.rank == Rank::kTtl) policy.rank = Rank::kLru;
  }
  return {.policy = policy,
          .spills = config::Spills(config),
          .has_derived_limit = config::HasDerivedLimit(config),
          .may_reject = config::RejectsNewValues(config),
          .use = eviction::StateUseOf(policy, limited),
          .tuning = {.samples = Unsigned(config.Integer("maxmemory-samples")),
                     .lfu_log_factor = Unsigned(config.Integer("lfu-log-factor")),
                     .lfu_decay_min = Unsigned(config.Integer("lfu-decay-time")),
                     .size_weight = Unsigned(config.Integer("maxmemory-size-weight"))},
          .slice_ns = SliceNs(config.Integer("maxmemory-eviction-tenacity"))};
}

std::optional<eviction::SimulationSettings> SimulationOf(const config::Config& config,
                                                         const EvictionRules& rules,
                                                         uint64_t limit_bytes) {
  if (!config.Bool("cache-advice")) return std::nullopt;
  eviction::SimulationSettings settings{limit_bytes, rules.spills, rules.tuning, {}, {}};
  for (const auto& [name, value] : config::kMaxmemoryPolicyNames) {
    const Policy policy = PolicyOf(static_cast<MaxmemoryPolicy>(value));
    if (policy == rules.policy) {
      settings.current = {name, policy};
    } else if (policy.rank != Rank::kNone) {
      settings.others.push_back({name, policy});
    }
  }
  return settings;
}

}  // namespace holdfast
