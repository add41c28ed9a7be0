// Knows which keys of the live tier are damaged (residency.md, "Damage"). Every write tells it of
// its rows, so a key stops being damaged when it is overwritten or deleted.
//
// The tier's database owns it. Any thread may call it, under any lock, and no call reads the disk.
// A tier that has never met damage pays one atomic load for each read and each write.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/support/mutex.h"
#include "snapshot/format/damage_record.h"

namespace holdfast::snapshot {

class KeyBatch;

class DamageLedger {
 public:
  using LossId = uint64_t;
  // A loss passes through these phases in order.
  enum class Phase : uint8_t {
    kWatching,  // The damaged file is still in use. Landings settle places, and nothing is hidden.
    kHiding,    // The file has been repaired, so the ranges may show older rows.
    kOpen,      // Markers have replaced those rows.
  };

  // It is 0 until there has been damage, and changes before a range can show older rows (D2).
  uint64_t version() const { return version_.load(std::memory_order_acquire); }
  // Makes the ledger follow landings. It is called before the first marker lands.
  void Activate() { version_.fetch_add(1, std::memory_order_acq_rel); }
  // Takes over the record of the checkpoint, before the tier is used.
  void Restore(DamageRecord record) HF_EXCLUDES(mutex_);
  // The caller holds the ingestion lock.
  void NoteLanded(const KeyBatch& rows) HF_EXCLUDES(mutex_);

  // Whether the place may have had a row that is lost. It does not look at markers.
  bool Hides(std::string_view place) const HF_EXCLUDES(mutex_);
  bool IsDamaged(std::string_view place) const HF_EXCLUDES(mutex_);
  // Whether a row at this place may be one that the key counts do not include.
  bool MayShowOlderRow(std::string_view place) const HF_EXCLUDES(mutex_);
  // The ranges in which keys with unknown names are lost.
  std::vector<PlaceRange> LostRanges() const HF_EXCLUDES(mutex_);
  DamageRecord Record() const HF_EXCLUDES(mutex_);
  // The number of damaged keys in these spaces. A loss counts as at least one key.
  uint64_t Count(const std::set<SpaceId>& spaces) const HF_EXCLUDES(mutex_);

  LossId Add(RowLoss loss) HF_EXCLUDES(mutex_);
  void Settle(LossId id, std::span<const std::string> places) HF_EXCLUDES(mutex_);
  void SetPhase(LossId id, Phase phase) HF_EXCLUDES(mutex_);
  // Removes the loss, if it is still there. The tier's answers for its ranges count again.
  void Remove(LossId id) HF_EXCLUDES(mutex_);
  std::map<LossId, RowLoss> Losses() const HF_EXCLUDES(mutex_);
  // Forgets the damage of flushed databases. No snapshot is running.
  void KeepSpaces(const std::set<SpaceId>& spaces) HF_EXCLUDES(mutex_);

  // D5: the next snapshot counts the keys of the shards that these ranges touch.
  void Recount(PlaceRange range) HF_EXCLUDES(mutex_);
  std::vector<PlaceRange> Recounts() const HF_EXCLUDES(mutex_);
  // Forgets so many of the oldest of them.
  void ForgetRecounts(size_t count) HF_EXCLUDES(mutex_);

 private:
  struct Entry {
    RowLoss loss;
    Phase phase = Phase::kWatching;
  };
  using Entries = std::map<LossId, Entry>;

  bool HidesLocked(std::string_view place) const HF_REQUIRES(mutex_);
  void NoteRow(std::string_view place, bool is_marker) HF_REQUIRES(mutex_);
  Entries::iterator Erase(Entries::iterator entry) HF_REQUIRES(mutex_);
  void EraseComplete() HF_REQUIRES(mutex_);

  std::atomic<uint64_t> version_{0};
  mutable Mutex mutex_;
  Places keys_ HF_GUARDED_BY(mutex_);
  Entries losses_ HF_GUARDED_BY(mutex_);
  LossId next_id_ HF_GUARDED_BY(mutex_) = 1;
  std::vector<PlaceRange> recounts_ HF_GUARDED_BY(mutex_);
};

}  // namespace holdfast::snapshot
