#include "engine/config/storage_rules.h"

#include <algorithm>

#include "engine/config/memory_rules.h"

namespace holdfast::config {
namespace {

bool FollowsRedis(const Config& config) { return config.Bool("redis-compatible"); }

// None of these policies is a default, so the operator has chosen it.
bool RedisWouldEvict(const Config& config) {
  using enum MaxmemoryPolicy;
  constexpr MaxmemoryPolicy kEvicting[] = {kVolatileLru,  kVolatileLfu, kVolatileRandom,
                                           kVolatileTtl,  kAllkeysLru,  kAllkeysLfu,
                                           kAllkeysRandom};
  return config.Integer("maxmemory") != 0 && config.IsChosen("maxmemory") &&
         std::ranges::count(kEvicting, config.Enum<MaxmemoryPolicy>("maxmemory-policy")) > 0;
}

}  // namespace

bool PersistsByItself(const Config& config) {
  return config.Bool("appendonly") || !config.SavePoints().empty();
}

bool WritesDump(const Config& config) {
  return config.Bool("save-writes-rdb") && !config.Text("dbfilename").empty();
}

// In Redis the log is off unless it is turned on.
bool PrefersDump(const Config& config) {
  return FollowsRedis(config) && !(config.IsSet("appendonly") && config.Bool("appendonly"));
}

bool SavesAfterFlush(const Config& config) {
  return FollowsRedis(config) && !config.Bool("appendonly") && PersistsByItself(config);
}

// A cluster stores the value, which would go on deleting keys after a change to `noeviction`.
MaxDiskPolicy DefaultDiskPolicy(const Config& config) {
  const bool evicts = FollowsRedis(config) && RedisWouldEvict(config) &&
                      !config.IsSet("eviction-action") && !config.Bool("cluster-enabled") &&
                      config.Text("cluster-tls-cert-file").empty();
  return evicts ? MaxDiskPolicy::kDropColdest : MaxDiskPolicy::kRefuse;
}

bool DropsColdKeys(const Config& config) {
  return config.Enum<MaxDiskPolicy>("max-disk-policy") == MaxDiskPolicy::kDropColdest;
}

bool RejectsNewValues(const Config& config) {
  return config.Bool("max-disk-admission") && DropsColdKeys(config) && Spills(config);
}

bool Spills(const Config& config) {
  return config.Enum<EvictionAction>("eviction-action") == EvictionAction::kSpill;
}

// The policy was not written for a derived limit. It only says which keys may be lost.
bool SpillsAnyKey(const Config& config) { return Spills(config) && HasDerivedLimit(config); }

bool KeepsTier(const Config& config) {
  return Spills(config) || (!config.Bool("appendonly") && PersistsByItself(config));
}

// A save has to survive the folder, so it must go to the RDB file. An import is saved too.
bool SpillsToPrivateFolder(const Config& config) {
  return FollowsRedis(config) && Spills(config) && !PersistsByItself(config) &&
         WritesDump(config) && config.Text("import").empty();
}

}  // namespace holdfast::config
