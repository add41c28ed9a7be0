#include "engine/tier/cold_filter_builder.h"

#include <chrono>
#include <vector>

#include "engine/keyspace/cold_key_filter.h"
#include "engine/keyspace/keyspace.h"
#include "engine/keyspace/locked_shards.h"
#include "engine/keyspace/shard_residency.h"
#include "snapshot/rocks/live_tier.h"
#include "snapshot/rows/damage_ledger.h"

namespace holdfast {
namespace {

// After an error, commands go on asking the tier, which reports it to the affected ones.
void BuildFilterOfShard(keyspace::Keyspace& keyspace, keyspace::Shard& shard,
                        snapshot::LiveTier& tier) {
  constexpr size_t kMaxRows = 2 * keyspace::ColdKeyFilter::kMaxKeys;
  keyspace::ColdKeyFilter& filter = shard.residency->absent().filter();
  std::vector<keyspace::SpaceId> spaces;
  keyspace::LockedShards locks(keyspace);
  locks.LockOne(shard);
  filter.BeginBuild(shard.keys() + shard.cold_keys);
  for (int database = 0; database < keyspace.databases(); ++database) {
    if (shard.residency->cold(database).keys != 0) spaces.push_back(keyspace.space(database));
  }
  locks.Release();

  const memtable::KeyOrder width = memtable::kOrderEnd / keyspace.shards().size();
  const memtable::KeyOrder from = shard.index * width;
  std::vector<memtable::KeyOrder> listed;
  const auto take = [&](const snapshot::ColdKey& key, const snapshot::ColdHeader&) {
    listed.push_back(key.order);
  };
  for (const keyspace::SpaceId space : spaces) {
    if (tier.List(space, from, from + width, kMaxRows, take).value_or(0) != from + width) return;
  }
  // A key that was lost to damage may have no row, but must not appear to be missing.
  if (tier.ledger().version() != 0) return;
  locks.LockOne(shard);
  filter.FinishBuild(listed);
}

}  // namespace

void ColdFilterBuilder::BuildSome(keyspace::Keyspace& keyspace, snapshot::LiveTier& tier) {
  constexpr std::chrono::milliseconds kTimeLimit{20};
  if (tier.ledger().version() != 0) return;
  const auto deadline = std::chrono::steady_clock::now() + kTimeLimit;
  for (size_t left = keyspace.shards().size(); left > 0; --left) {
    keyspace::Shard& shard = keyspace.shards()[next_shard_++ % keyspace.shards().size()];
    if (!shard.residency->absent().filter().BuildIsDue()) continue;
    BuildFilterOfShard(keyspace, shard, tier);
    if (std::chrono::steady_clock::now() >= deadline) return;
  }
}

}  // namespace holdfast
