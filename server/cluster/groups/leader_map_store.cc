#include "server/cluster/groups/leader_map_store.h"

#include <chrono>
#include <optional>
#include <string_view>
#include <thread>
#include <utility>

#include "aof/read/map_commands.h"
#include "engine/commands/cluster_node.h"
#include "engine/core/map_keeper.h"
#include "engine/core/settings_keeper.h"
#include "engine/execution/cluster/placement_change.h"
#include "engine/execution/cluster/shard_purger.h"
#include "engine/execution/memory/background_writer.h"
#include "engine/execution/script_scheduler.h"
#include "engine/store.h"
#include "engine/support/mutex.h"
#include "holdfast/check.h"
#include "server/cluster/raft/store_role.h"

namespace holdfast::cluster {
namespace {

class LeaderMapStore final : public MapStore {
 public:
  LeaderMapStore(Store& store, StoreRole& role, uint64_t term)
      : store_(store), role_(role), term_(term) {}

  std::shared_ptr<const commands::Placement> placement() const override {
    return store_.core().map().placement();
  }
  Status Adopt(const commands::SlotMap& map, const std::string& name) override;
  Result<bool> DeleteSomeKeys(const commands::ShardSet& shards, uint64_t map_version) override;
  uint64_t LogPosition() const override { return role_.log().tail(); }
  bool IsCommitted(uint64_t position) const override { return role_.log().covered() >= position; }

 private:
  // On success the thread has a permit until the end of its turn.
  Status Lead(ThreadState& thread) const {
    if (thread.role.TryLead() && role_.LeadsIn(term_)) return {};
    return MakeError(ErrorCode::kUnavailable, std::string(commands::kNotLeaderSentence));
  }
  Result<ShardPurger::Progress> Purge(const commands::ShardSet& shards, uint64_t map_version)
      HF_REQUIRES(purge_mutex_);

  Store& store_;
  StoreRole& role_;
  const uint64_t term_;
  Mutex purge_mutex_;
  ShardPurger purger_ HF_GUARDED_BY(purge_mutex_);
  // It is made when it is first needed, so that a group without a map takes no slot of the log.
  std::optional<BackgroundWriter> purge_writer_ HF_GUARDED_BY(purge_mutex_);
};

// The record passes no admission, so no limit or pause can hold it back.
Status LeaderMapStore::Adopt(const commands::SlotMap& map, const std::string& name) {
  Core& core = store_.core();
  // The text is parsed as the followers will parse it, so the log never has an invalid map.
  const std::string text = commands::FormatSlotMap(map);
  std::shared_ptr<const commands::Placement> next =
      core.map().Place(HF_TRY(ParseGroupMap(name, text)));
  ThreadState thread(store_.execution());
  // This also waits for KEYS and DBSIZE, so that each of them sees one map.
  const ScriptScheduler::Turn script_lock = store_.execution().script_scheduler().Take();
  HF_TRY_STATUS(Lead(thread));
  if (core.settings().level() < commands::kSharedSettingsLevel) {
    return MakeError(ErrorCode::kUnsupported,
                     "a slot map needs level 2; run 'cluster upgrade' first");
  }
  thread.log.BorrowSlot();
  ChangePlacement(core, std::move(next), [&](keyspace::LockedShards& all_shards) {
    const std::string_view command[] = {aof::kMapCommand, name, text};
    // Replicas do not know this command, so the record bypasses LogAppender::ChangeLog.
    HF_CHECK(thread.log.group().Empty() && !thread.log.group().for_replicas());
    thread.log.group().Record(0, command);
    const aof::LogPosition position = thread.log.Append(all_shards);
    HF_CHECK(position != 0);
  });
  thread.stats.counters().changes.Add(1);
  thread.EndTurn();
  return {};
}

Result<bool> LeaderMapStore::DeleteSomeKeys(const commands::ShardSet& shards,
                                            uint64_t map_version) {
  constexpr std::chrono::milliseconds kHeldPause(2);
  const std::shared_ptr<const commands::Placement> now = placement();
  if (now == nullptr || now->map().version != map_version) return false;
  const commands::ShardSet listed =
      now->ShardsIn(keyspace::ShardState::kServed) | now->ShardsIn(keyspace::ShardState::kSealed);
  if ((shards & listed).any())
    return MakeError(ErrorCode::kInvalidArgument, "the keys of served slots cannot be purged");
  const MutexLock lock(purge_mutex_);
  if (!purge_writer_) purge_writer_.emplace(store_.execution());
  purge_writer_->thread.BeginTurn();
  const Result<ShardPurger::Progress> progress = Purge(shards, map_version);
  purge_writer_->thread.EndTurn();
  if (!progress) return std::unexpected(progress.error());
  // A deleted collection would otherwise hold its memory until the next round of expiry.
  store_.keyspace().FreeDiscarded();
  if (*progress == ShardPurger::Progress::kHeld) std::this_thread::sleep_for(kHeldPause);
  return *progress == ShardPurger::Progress::kEmpty;
}

Result<ShardPurger::Progress> LeaderMapStore::Purge(const commands::ShardSet& shards,
                                                    uint64_t map_version) {
  HF_TRY_STATUS(Lead(purge_writer_->thread));
  if (!purge_writer_->remover.MayDrop()) return ShardPurger::Progress::kHeld;
  return purger_.DeleteBatch(*purge_writer_, shards, map_version);
}

}  // namespace

std::unique_ptr<MapStore> MakeMapStore(Store& store, StoreRole& role, uint64_t term) {
  return std::make_unique<LeaderMapStore>(store, role, term);
}

}  // namespace holdfast::cluster
