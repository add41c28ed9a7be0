#include "engine/keyspace/cold_key_flag.h"

#include <algorithm>
#include <span>

#include "engine/keyspace/keyspace.h"
#include "engine/keyspace/locked_shards.h"
#include "engine/keyspace/shard_residency.h"
#include "holdfast/check.h"

namespace holdfast::keyspace {

bool ColdKeyFlag::AnyKeyIsCold(Keyspace& keyspace) {
  if (keyspace.cold_store() == nullptr) return false;
  const ShardResidency* residency = keyspace.shards().front().residency.get();
  HF_DCHECK(residency != nullptr);
  ColdKeyFlag& flag = *residency->cold_key_flag;
  return flag.raised_.load(std::memory_order_relaxed) && flag.FindColdShard(keyspace);
}

bool ColdKeyFlag::FindColdShard(Keyspace& keyspace) {
  const std::span<Shard> shards = keyspace.shards();
  const size_t start = last_found_.load(std::memory_order_relaxed);
  HF_DCHECK(start < shards.size());
  for (size_t i = 0; i < shards.size(); ++i) {
    Shard& shard = shards[(start + i) % shards.size()];
    LockedShards locks(keyspace);
    locks.LockOne(shard);
    if (shard.cold_keys == 0) continue;
    if (i != 0) last_found_.store(shard.index, std::memory_order_relaxed);
    return true;
  }
  // The flag is lowered under the gate, where no key can become cold.
  LockedShards gate(keyspace);
  gate.LockGate();
  const bool any =
      std::ranges::any_of(shards, [](const Shard& shard) { return shard.cold_keys != 0; });
  raised_.store(any, std::memory_order_relaxed);
  return any;
}

}  // namespace holdfast::keyspace
