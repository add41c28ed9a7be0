#include "engine/persistence/save/key_recount.h"

#include <set>
#include <utility>
#include <vector>

#include "engine/keyspace/damaged_keys.h"
#include "engine/keyspace/locked_shards.h"
#include "holdfast/check.h"
#include "snapshot/checkpoint/linked_tables.h"

namespace holdfast {
namespace {

// The position of a database in the metadata, and a shard.
using ShardsOfDatabases = std::set<std::pair<size_t, uint64_t>>;

void AddShardsOf(const snapshot::PlaceRange& places, const snapshot::CheckpointMetadata& metadata,
                 ShardsOfDatabases& shards) {
  const memtable::KeyOrder shard_orders = memtable::kOrderEnd / metadata.shards;
  for (size_t i = 0; i < metadata.databases.size(); ++i) {
    const auto range = places.In(metadata.databases[i].space);
    if (!range) continue;
    for (uint64_t shard = range->from / shard_orders; shard * shard_orders < range->end; ++shard)
      shards.emplace(i, shard);
  }
}

}  // namespace

// A shard without cold keys does not ask the tier, so one in which names are lost counts one more.
Status RecountKeys(keyspace::Keyspace& keyspace, const std::string& checkpoint,
                   std::span<const snapshot::PlaceRange> ranges,
                   const snapshot::DamageRecord& damage, snapshot::CheckpointMetadata& metadata) {
  ShardsOfDatabases shards;
  for (const snapshot::PlaceRange& places : ranges) AddShardsOf(places, metadata, shards);
  if (shards.empty()) return {};
  ShardsOfDatabases with_lost_names;
  for (const snapshot::RowLoss& loss : damage.losses) {
    for (const snapshot::PlaceRange& places : loss.ranges)
      AddShardsOf(places, metadata, with_lost_names);
  }
  const memtable::KeyOrder shard_orders = memtable::kOrderEnd / metadata.shards;
  std::vector<snapshot::OrderRange> orders;
  for (const auto& [i, shard] : shards) {
    orders.push_back({.space = metadata.databases[i].space,
                      .from = shard * shard_orders,
                      .end = (shard + 1) * shard_orders});
  }
  const std::vector<snapshot::CheckpointCounts> rows =
      HF_TRY(snapshot::CountRows(checkpoint, orders));
  HF_CHECK(rows.size() == shards.size());
  auto next = rows.begin();
  for (const auto& [i, shard] : shards) {
    snapshot::CheckpointCounts right = *next++;
    if (with_lost_names.contains({i, shard})) ++right.keys;
    const snapshot::CheckpointCounts was =
        std::exchange(metadata.databases[i].shards[shard], right);
    keyspace::LockedShards locks(keyspace);
    locks.LockOne(keyspace.shards()[shard]);
    const int database = keyspace.DatabaseOf(metadata.databases[i].space);
    if (database < 0) continue;
    keyspace::AdjustColdCount(keyspace.shards()[shard], database,
                              static_cast<int64_t>(right.keys - was.keys),
                              static_cast<int64_t>(right.expiring - was.expiring));
  }
  return {};
}

}  // namespace holdfast
