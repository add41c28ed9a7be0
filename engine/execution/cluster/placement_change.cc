#include "engine/execution/cluster/placement_change.h"

#include <string_view>
#include <utility>
#include <vector>

#include "engine/core/core.h"
#include "engine/core/map_keeper.h"
#include "engine/execution/stages/deferred_command.h"
#include "engine/execution/state/invalidations.h"
#include "holdfast/check.h"

namespace holdfast {
namespace {

void BreakWatchesOfShard(keyspace::Shard& shard, int databases) {
  if (shard.watchers.Empty()) return;
  for (int database = 0; database < databases; ++database) {
    shard.watchers.ForEachKey(database,
                              [&](std::string_view key) { shard.watchers.Changed(database, key); });
  }
}

void CollectWaitersOfShard(const keyspace::Shard& shard,
                           std::vector<std::shared_ptr<keyspace::Waiter>>& waiters) {
  shard.waiters.ForEachKey([&](int database, std::string_view key) {
    keyspace::WaitTable::Place place{};
    while (const auto next = shard.waiters.Behind(database, key, place)) {
      place = next->place;
      if (!next->waiter->claimed()) waiters.push_back(next->waiter);
    }
  });
}

}  // namespace

void ChangePlacement(Core& core, std::shared_ptr<const commands::Placement> placement,
                     const std::function<void(keyspace::LockedShards&)>& append) {
  HF_CHECK(core.role() != nullptr && placement != nullptr);
  keyspace::Keyspace& keyspace = core.keyspace();
  Invalidations invalidations(core.clients());
  mail::Wakeups wakeups;
  std::vector<std::shared_ptr<keyspace::Waiter>> waiters;
  keyspace::LockedShards all_shards(keyspace);
  all_shards.LockGate();
  if (append != nullptr) append(all_shards);
  for (keyspace::Shard& shard : keyspace.shards()) {
    HF_CHECK(!shard.in_steps);
    const keyspace::ShardState state = placement->StateOfShard(shard.index);
    if (state == shard.state || state == keyspace::ShardState::kServed) continue;
    BreakWatchesOfShard(shard, keyspace.databases());
    while (shard.readers.keys() > 0) invalidations.Forgotten(shard, shard.readers.PickKey(0));
    CollectWaitersOfShard(shard, waiters);
  }
  core.map().PutInForce(std::move(placement));
  invalidations.Deliver(wakeups);
  all_shards.Release();
  wakeups.Send();
  for (const auto& waiter : waiters) static_cast<DeferredCommand&>(*waiter).TryAgain();
  core.log().progress().Notify();
}

}  // namespace holdfast
