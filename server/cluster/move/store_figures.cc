#include "server/cluster/move/store_figures.h"

#include <algorithm>
#include <array>
#include <cstdint>

#include "engine/core/map_keeper.h"
#include "engine/keyspace/locked_shards.h"
#include "engine/keyspace/shard_residency.h"
#include "engine/persistence/disk/disk_ledger.h"
#include "engine/persistence/store_persistence.h"
#include "engine/store.h"
#include "engine/tier/cold_tier.h"

namespace holdfast::cluster {
namespace {

struct ShardTally {
  uint64_t keys = 0;
  uint64_t memory_bytes = 0;
  uint64_t cold_keys = 0;   // All or a part of these is only in the tier.
  uint64_t clean_keys = 0;  // These are both in memory and in the tier.
};

ShardTally TallyShard(const keyspace::Shard& shard, int databases) {
  ShardTally tally;
  for (int database = 0; database < databases; ++database) {
    const keyspace::ColdCount& cold = shard.residency->cold(database);
    tally.keys += cold.keys;
    tally.cold_keys += cold.keys + cold.partial + cold.references;
    tally.clean_keys += cold.clean;
    const memtable::Table* table = shard.table(database);
    if (table == nullptr) continue;
    tally.keys += table->live();
    tally.memory_bytes += table->allocated_bytes() - table->index_bytes();
  }
  return tally;
}

// A tenth of each limit, and at most 1 GB, is left for the writes of the target's own clients.
uint64_t RoomBelowReserve(uint64_t limit, uint64_t used) {
  constexpr uint64_t kMostReserveBytes = uint64_t{1} << 30;
  const uint64_t usable = limit - std::min(limit / 10, kMostReserveBytes);
  return usable - std::min(usable, used);
}

uint64_t RoomOfStore(Store& store) {
  const DiskLedger ledger = store.log().disk_guard().limit().Ledger();
  const DiskUsage& usage = ledger.usage();
  uint64_t room =
      std::min(RoomBelowReserve(ledger.volume_limit(), usage.total),
               RoomBelowReserve(ledger.TierCapacity(), ledger.drops() ? 0 : usage.tier));
  const eviction::MemoryBudget& memory = store.keyspace().budget();
  if (memory.limited() && store.core().eviction_rules().Get().policy.rank == eviction::Rank::kNone)
    room = std::min(room, RoomBelowReserve(memory.limit(), memory.used()));
  return room;
}

}  // namespace

ShardKeyCount CountShardKeys(keyspace::Keyspace& keyspace, const commands::ShardSet& shards,
                             int database) {
  ShardKeyCount count;
  for (keyspace::Shard& shard : keyspace.shards()) {
    if (!shards[shard.index]) continue;
    keyspace::LockedShards locks(keyspace);
    locks.LockOne(shard);
    if (const memtable::Table* table = shard.table(database)) count.keys += table->live();
    count.keys += shard.residency->cold(database).keys;
    count.unknown += shard.residency->cold(database).unknown;
  }
  return count;
}

// The tier does not know the bytes of a shard, so its size is divided by the number of keys.
StoreFigures MeasureStoreFigures(Store& store) {
  keyspace::Keyspace& keyspace = store.keyspace();
  StoreFigures figures;
  std::array<ShardTally, commands::kMapShards> tallies;
  uint64_t stored_keys = 0;
  const auto placement = store.core().map().placement();
  const bool is_importing = placement != nullptr && placement->is_importing();
  for (keyspace::Shard& shard : keyspace.shards()) {
    keyspace::LockedShards locks(keyspace);
    locks.LockOne(shard);
    const ShardTally& tally = tallies[shard.index] = TallyShard(shard, keyspace.databases());
    stored_keys += tally.cold_keys + tally.clean_keys;
    if (is_importing || shard.state == keyspace::ShardState::kServed) figures.keys += tally.keys;
  }
  const uint64_t bytes_per_key =
      store.cold_tier()->live_tier().Layout().bytes / std::max<uint64_t>(stored_keys, 1);
  for (size_t i = 0; i < tallies.size(); ++i)
    figures.shard_bytes[i] = tallies[i].memory_bytes + tallies[i].cold_keys * bytes_per_key;
  figures.room_bytes = RoomOfStore(store);
  return figures;
}

}  // namespace holdfast::cluster
