// The cold tier of a store: the live tier's rows, the queue of writes before it and the pool of
// readers beside it, as the keyspace wants them (engine/keyspace/cold_store.h). Owned by the Store;
// which thread may call what says the interface. Stop before the keyspace goes.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "engine/commands/tier_figures.h"
#include "engine/keyspace/cold_store.h"
#include "engine/support/periodic_thread.h"
#include "engine/tier/cold_filter_builder.h"
#include "engine/tier/cold_reads.h"
#include "engine/tier/cold_rows.h"
#include "engine/tier/cold_writes.h"
#include "engine/tier/hint_sweep_thread.h"
#include "engine/tier/key_counter.h"
#include "engine/tier/stored_types.h"
#include "engine/tier/value_sweep_schedule.h"
#include "eviction/spill_pace.h"
#include "holdfast/result.h"
#include "snapshot/rocks/live_tier.h"
#include "snapshot/rocks/piece_collector.h"

namespace holdfast {

namespace keyspace {
class LoadSet;
struct Shard;
}  // namespace keyspace
class Core;
class TierRepair;

class ColdTier final : public keyspace::ColdStore, public commands::TierFigures {
 public:
  // Opened, not yet at work: keys may be counted in the meantime.
  static Result<std::unique_ptr<ColdTier>> Open(Core& core,
                                                const snapshot::LiveTierOptions& options);
  ~ColdTier() override;
  void Start();
  void SetCompactionRate(int64_t bytes_per_s);  // 0: no limit
  // What has not landed is in memory and in the log; what is asked for later is refused.
  void Stop();
  // The same, and closes its files: nobody asks for anything any more.
  void Close();

  // ---- ColdStore
  bool HasRoom(const keyspace::ColdItem& item) const override { return writes_->HasRoom(item); }
  void Queue(keyspace::ColdItem item) override {
    stored_types_.Note(item);
    writes_->Queue(std::move(item));
  }
  std::shared_ptr<memtable::StoredValue> NewValue() override { return tier_->NewValue(); }
  std::shared_ptr<memtable::Collection> OpenString(const CountedBlock& reference) override;
  Status LandPieces(const memtable::CollectionImage& image) override;
  void Hurry() override { writes_->Hurry(); }
  Status WaitUntilLanded() override { return writes_->WaitUntilLanded(); }
  Status WaitUntilProbed() override;
  keyspace::BoundedCounting* bounded_counting() override { return &key_counter_; }
  void StartReads(std::vector<std::shared_ptr<keyspace::Load>> loads) override {
    reads_->StartReads(std::move(loads));
  }
  void ReadInPlace(std::span<const std::shared_ptr<keyspace::Load>> loads) override {
    reads_->ReadInPlace(loads);
  }
  bool ReadCachedLoads(std::span<std::shared_ptr<keyspace::Load>> loads) override {
    return reads_->ReadCachedLoads(loads);
  }
  bool ReadCachedPieces(keyspace::PieceLoad& load) override {
    return reads_->ReadCachedPieces(load);
  }
  Result<memtable::KeyOrder> List(keyspace::SpaceId space, memtable::KeyOrder from,
                                  memtable::KeyOrder end, size_t enough,
                                  const TakeName& take) override;
  std::optional<memtable::KeyOrder> ListKnown(keyspace::SpaceId space, memtable::KeyOrder from,
                                              memtable::KeyOrder end, size_t enough,
                                              const TakeName& take) override;
  Status ReadEach(std::span<const keyspace::ColdAddress> keys, const TakeValue& take) override;
  Result<keyspace::ColdValue> ReadReferenced(const CountedBlock& reference) override;
  Result<std::vector<keyspace::ColdHint>> DueHints(UnixMs now_ms, size_t at_most) override;
  Status ForgetHints(std::span<const keyspace::ColdHint> hints) override;
  void ForgetSpace(keyspace::SpaceId space) override { writes_->ForgetSpace(space); }

  // ---- warm-up and replay; no lock held
  // Shows the keys of a space that stand at `orders` (ascending), in any order, until `take` says
  // no: see LiveTier::ReadOrders. Values longer than `longest` are left out. The bytes of short
  // ones are gone when `take` returns.
  using TakeOrdered =
      std::function<bool(const keyspace::ColdAddress& key, keyspace::ColdValue value)>;
  Status ReadOrders(keyspace::SpaceId space, std::span<const memtable::KeyOrder> orders,
                    memtable::KeyOrder near, uint64_t longest, const TakeOrdered& take);
  // The same for all keys of [from, end).
  Status ReadRange(keyspace::SpaceId space, memtable::KeyOrder from, memtable::KeyOrder end,
                   uint64_t longest, const TakeOrdered& take);
  // Reads the loads on this thread as background work, for which clients' reads do not wait.
  void ReadInBackground(keyspace::LoadSet& loads);
  // Of others than these: loads that wait, and keys that were read so far.
  uint64_t ReadsWaiting() const { return reads_->Waiting(); }
  uint64_t KeysRead() const { return reads_->KeysRead(); }
  double DiskWaitNsPerKey() const { return reads_->DiskWaitNsPerKey(); }
  uint64_t BytesRead() const { return reads_->BytesRead() + tier_->PieceBytesRead(); }

  // ---- snapshots; no lock held
  // See ColdWrites.
  bool Congested() const { return writes_->Congested(); }
  void KeepSpaces() { writes_->KeepSpaces(); }
  void LetSpacesGo() { writes_->LetSpacesGo(); }
  bool HasSpacesToDrop() const { return writes_->Figures().forgotten_spaces > 0; }
  StoredTypes& stored_types() { return stored_types_; }

  // The damage that has been met and is not contained yet. No checkpoint is made meanwhile, because
  // the last one and the log may still have what is lost. A node of a cluster contains no damage.
  std::optional<std::string> Damage();
  // The same until a restart, for a sync of its tables that failed: nobody knows what of them is on
  // the disk.
  void Distrust(const Error& error);
  TierRepair& repair() { return *repair_; }

  // Rows of spaces that no database has any more: a crash may have come before they were removed.
  void ForgetDeadSpaces();
  void CancelReclaiming() {
    collector_.Cancel();
    tier_->Cancel();
  }
  void NoteExpired(size_t keys) { hint_sweep_thread_.NoteExpired(keys); }
  // Frees long values that nothing names; see LiveTier::SweepValues.
  Result<uint64_t> Sweep(uint64_t from, size_t at_most);
  // Deletes all pieces of collections that are no longer needed. It may take seconds.
  Status SweepPieces() { return collector_.Collect(/*short_of_room=*/true); }
  // Returns true if memory, or a write on its way, may name this long value.
  bool IsReferenced(uint64_t value_id) { return references_.Held(value_id); }
  void BoundLandings(uint64_t bytes) { writes_->BoundLandings(bytes); }
  snapshot::LiveTier& live_tier() { return *tier_; }
  // While this is set, commands that add data wait for room on the disk. Any thread.
  void HoldWriters(bool hold) { holds_writers_.store(hold, std::memory_order_relaxed); }
  bool HoldsWriters() const { return holds_writers_.load(std::memory_order_relaxed); }
  // Moves every key out of memory, having checked what the tier has (spill_all.cc).
  Status SpillAll();
  // By a background thread, about once a second: what the tier holds in memory is counted in the
  // budget, some long values that nobody names any more are freed, and what is dead leaves the
  // disk.
  void Housekeep();
  // Ends the long pause that the collector of pieces makes in an idle store.
  void WakeCollector() { sweep_thread_.Wake(); }
  // The same thread calls this several times a second, so that eviction works ahead of heavy
  // spills.
  void FollowSpills(int64_t now_ns);
  // Any thread, after the memory limit changed: adjusts the share that is set aside for the tier.
  void FollowMemoryLimit();

  // What of the budget is its.
  uint64_t MemoryBytes() const;

  // What all writes and compactions have cost so far, and what they have landed. It does not block.
  struct Work {
    int64_t cpu_ns = 0;
    uint64_t landed_bytes = 0;
    uint64_t spilled_bytes = 0;  // So much memory was freed by landings.
    uint64_t dropped_bytes = 0;  // The disk limit has deleted rows of this size.
  };
  Work WorkDone() const;
  void NoteDroppedRow(uint64_t bytes) {
    dropped_bytes_.fetch_add(bytes, std::memory_order_relaxed);
  }

  void Add(commands::TierFields& fields) const override;
  // The last try to write to it failed; the next comes by itself.
  bool Failing() const { return writes_->Failing(); }
  // Why, in the words of the disk.
  Error WriteError() const { return writes_->LastError(); }

 private:
  ColdTier(Core& core, std::unique_ptr<snapshot::LiveTier> tier);
  uint64_t WorkingBytes() const;
  void MeasureMemory();
  void CountMemory();
  PeriodicThread::Duration CollectPieces();
  void SweepSome();
  Status ReadRows(uint64_t longest, const TakeOrdered& take,
                  const std::function<Status(const snapshot::LiveTier::TakeOrdered&)>& read_rows);
  Status CheckClean(keyspace::Shard& shard, int database);
  Status CheckCounts();
  bool CountsWrong(keyspace::Shard& shard, int database, std::span<const std::string> rows);
  void Loaded(const std::shared_ptr<keyspace::Load>& load,
              Result<std::optional<keyspace::ColdValue>> found);

  Core& core_;
  mutable std::mutex damage_mutex_;
  std::optional<std::string> damage_;  // under damage_mutex_
  std::unique_ptr<snapshot::LiveTier> tier_;
  std::unique_ptr<TierRepair> repair_;
  LiveTierRows rows_;
  snapshot::PieceCollector collector_;
  PeriodicThread sweep_thread_;  // A sweep of pieces may take seconds, so it has its own thread.
  HintSweepThread hint_sweep_thread_{core_, *tier_};
  ValueReferences references_;
  StoredTypes stored_types_;
  std::unique_ptr<ColdWrites> writes_;
  std::unique_ptr<ColdReads> reads_;
  KeyCounter key_counter_;
  std::atomic<uint64_t> held_bytes_{0};    // as of the last MeasureMemory
  std::mutex count_mutex_;                 // serializes CountMemory
  std::atomic<int64_t> counted_bytes_{0};  // changed by CountMemory alone
  std::atomic<bool> holds_writers_{false};
  std::atomic<uint64_t> dropped_bytes_{0};
  ValueSweepSchedule value_sweep_;    // Only Housekeep uses it.
  int seconds_without_sweep_ = 0;     // The same holds for this.
  ColdFilterBuilder filter_builder_;  // Only Housekeep uses it.
  eviction::SpillPace spill_pace_;
};

}  // namespace holdfast
