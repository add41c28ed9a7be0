#include "snapshot/rocks/piece_collector.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "holdfast/check.h"
#include "snapshot/rocks/chunk_tree.h"
#include "snapshot/rocks/landing.h"
#include "snapshot/rocks/rocks_database.h"
#include "snapshot/rocks/rocks_pieces.h"
#include "snapshot/rocks/value_sweep.h"

namespace holdfast::snapshot {

Status PieceCollector::Collect(bool short_of_room) {
  const MutexLock lock(mutex_);
  GarbageLedger& ledger = *tier_.database_->garbage;
  for (const auto& due : ledger.DueValues(GarbageLedger::Clock::now(), short_of_room)) {
    if (cancelled_.load(std::memory_order_relaxed)) return {};
    const Result<SweepResult> swept = Sweep(due.value_id);
    ledger.NoteSwept(due, swept, GarbageLedger::Clock::now());
  }
  return Flush();
}

Result<SweepRoots> PieceCollector::RootsOf(const memtable::StoredValue& value) {
  TierDatabase& database = *tier_.database_;
  const std::lock_guard no_landing(database.landing_mutex);
  if (!database.MayDelete()) return SnapshotIsLinking();
  SweepRoots roots{.next_number = database.pieces->NextNumber(), .holds = {}, .rows = {}};
  roots.holds = value.Holds();
  const ValueSweep::Namers namers = HF_TRY(ValueSweep(database).NamersOf(value.id()));
  for (const ColdValue& row : namers.rows) {
    if (!row.header.paged && row.header.type == memtable::ValueType::kString) {
      roots.rows.push_back(
          {.kind = {row.header.type, false}, .base = ImpliedRoot(row.header.size)});
      continue;
    }
    if (!row.header.paged)
      return MakeError(ErrorCode::kCorruption, "cold rows disagree about the form of a value");
    const TreeRoots trees = HF_TRY(DecodeRoots(row.payload));
    roots.rows.push_back({.kind = {row.header.type, false}, .base = trees[0]});
    roots.rows.push_back({.kind = {row.header.type, true}, .base = trees[1]});
  }
  return roots;
}

// A piece that cannot be read ends the sweep but is not taken for damage, because a reader may hold
// the roots of a row that was replaced before it took the hold.
Result<SweepResult> PieceCollector::Sweep(uint64_t value_id) {
  constexpr size_t kMostDeletions = size_t{1} << 15;
  TierDatabase& database = *tier_.database_;
  const std::shared_ptr<memtable::StoredValue> value = database.pieces->Value(value_id);
  SweepRoots roots = HF_TRY(RootsOf(*value));
  // LiveTier::SweepValues removes such a value with one range deletion, and may already have.
  if (roots.rows.empty() && roots.holds.empty()) return SweepResult();
  uint64_t live_bytes = 0;
  for (const memtable::HeldPieces& row : roots.rows) live_bytes += row.base.bytes;
  const uint64_t disk_bytes =
      database.BytesBetween(kChunks, BigEndianKey(value_id), BigEndianKey(value_id + 1));
  PieceSweep sweep(*database.pieces, value_id, std::move(roots),
                   {.cancelled = [this] { return cancelled_.load(std::memory_order_relaxed); }});
  const auto take = [&](uint64_t number) HF_REQUIRES(mutex_) -> Status {
    HF_CHECK(number != 0 && number < database.pieces->NextNumber());
    garbage_.push_back(NumberedPieceKey(value_id, number));
    return garbage_.size() < kMostDeletions ? Status() : Flush();
  };
  const SweepResult result = HF_TRY(sweep.Run(*database.pieces->CursorOf(value_id), take));
  if (result.garbage_bytes == 0) return result;
  // The tables are compressed, and may still have pieces that earlier sweeps deleted.
  const double share = static_cast<double>(result.garbage_bytes) /
                       static_cast<double>(result.garbage_bytes + result.held_bytes + live_bytes);
  garbage_disk_bytes_ += std::min(result.garbage_bytes,
                                  static_cast<uint64_t>(share * static_cast<double>(disk_bytes)));
  return result;
}

Status PieceCollector::Flush() {
  if (!garbage_.empty()) HF_TRY_STATUS(Landing::EraseKeys(*tier_.database_, kChunks, garbage_));
  deleted_.fetch_add(garbage_.size(), std::memory_order_relaxed);
  garbage_ = {};
  if (garbage_disk_bytes_ > 0)
    tier_.database_->full_compaction->NoteDead(kChunks, std::exchange(garbage_disk_bytes_, 0));
  return {};
}

}  // namespace holdfast::snapshot
