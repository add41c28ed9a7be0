#include "snapshot/rocks/piece_collector.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "holdfast/check.h"
#include "snapshot/pieces/chunk_tree.h"
#include "snapshot/pieces/piece_cleaner.h"
#include "snapshot/pieces/piece_family.h"
#include "snapshot/pieces/rocks_pieces.h"
#include "snapshot/rocks/landing.h"
#include "snapshot/rocks/rocks_database.h"
#include "snapshot/rocks/value_sweep.h"

namespace holdfast::snapshot {
namespace {

// It gives the pieces of the tables and those of `chunks` together.
class JoinedCursor final : public PieceSweep::Cursor {
 public:
  JoinedCursor(std::unique_ptr<Cursor> tables, std::unique_ptr<Cursor> chunks)
      : tables_(std::move(tables)), chunks_(std::move(chunks)) {}

  Result<Piece> From(uint64_t number) override {
    in_tables_ = HF_TRY(tables_->From(number));
    if (!in_chunks_ || (in_chunks_->number != 0 && in_chunks_->number < number))
      in_chunks_ = HF_TRY(chunks_->From(number));
    const Piece chunk = *in_chunks_;
    return chunk.number != 0 && (in_tables_.number == 0 || chunk.number < in_tables_.number)
               ? chunk
               : in_tables_;
  }
  // These two describe the piece that From has returned last.
  bool InTables(uint64_t number) const { return in_tables_.number == number; }
  std::optional<uint64_t> BytesInChunks(uint64_t number) const {
    if (!in_chunks_ || in_chunks_->number != number) return std::nullopt;
    return in_chunks_->bytes;
  }

 private:
  const std::unique_ptr<Cursor> tables_;
  const std::unique_ptr<Cursor> chunks_;
  Piece in_tables_;
  std::optional<Piece> in_chunks_;
};

bool WasRefused(const Result<SweepResult>& swept) {
  return !swept && swept.error().code == ErrorCode::kBusy;
}

}  // namespace

PieceCollector::PieceCollector(LiveTier& tier, LiveTier::IsHeld is_referenced)
    : database_(*tier.database_), is_referenced_(std::move(is_referenced)) {}

// The rate limit could otherwise keep a rewrite waiting for a long time.
void PieceCollector::Cancel() {
  if (cancelled_.exchange(true)) return;
  database_.piece_family->Cancel();
  database_.limiter->LetGo();
}

Status PieceCollector::Collect(bool short_of_room) {
  const MutexLock lock(mutex_);
  HF_TRY_STATUS(SweepDue(short_of_room, /*idle=*/false));
  HF_TRY_STATUS(SweepOldValues(SIZE_MAX));
  return Flush();
}

// Errors are left for the next round.
std::chrono::milliseconds PieceCollector::RunRound() {
  using Effort = PieceCleaner::Effort;
  constexpr size_t kOldValuesPerRound = 64;
  constexpr int kJobsPerRound = 4;
  PieceCleaner& cleaner = *database_.piece_cleaner;
  pace_.Begin(database_.piece_and_string_bytes_landed.load());
  const bool short_of_room = cleaner.TakeRoomRequest();
  const bool idle = pace_.idle() && !database_.compacts_piecewise.load();
  database_.piece_family->tables().EvictOffsets();
  bool work_is_left = false;
  if (backlog_ != Backlog::kUrgent) cleaner.NoteSweepBegun();
  if (is_referenced_) backlog_ = SweepWholeValues();
  {
    const MutexLock lock(mutex_);
    const bool swept = SweepDue(short_of_room, idle) && SweepOldValues(kOldValuesPerRound);
    work_is_left = Flush() && swept && idle && next_old_value_ != 0;
  }
  if (backlog_ != Backlog::kUrgent) cleaner.NoteSweepEnded();
  work_is_left = work_is_left || backlog_ == Backlog::kUrgent;
  // It would be wasteful to recompress tables whose garbage is not known yet.
  Effort effort = idle && !work_is_left ? Effort::kIdle : Effort::kBusy;
  if (short_of_room) effort = Effort::kRoom;
  // The checkpoint still links what is rewritten, so `max-disk` needs time to take snapshots.
  const bool paced = effort == Effort::kIdle && cleaner.HasDiskLimit();
  const int most_jobs = effort == Effort::kIdle ? 1 : kJobsPerRound;
  // A step cleans the tables itself, and sees that each job has room.
  const bool others_clean = database_.compacts_piecewise.load() || database_.sweep_debt.is_paused();
  const bool is_needed = !others_clean || short_of_room || cleaner.Congested();
  int jobs = 0;
  while (is_needed && jobs < most_jobs && !cancelled() &&
         cleaner.Step(effort, PieceCleaner::Clock::now()).value_or(false))
    ++jobs;
  if (jobs == most_jobs && short_of_room) cleaner.RequestRoom();
  is_settled_ = effort == Effort::kIdle && jobs == 0;
  const auto pause = pace_.End(work_is_left || (jobs == most_jobs && !paced));
  return backlog_ == Backlog::kCalm ? std::min(pause, PiecePace::kShortPause) : pause;
}

// Checks that are not urgent take a small part of a core, unless they find many dead values. After
// an error, the next round tries again.
PieceCollector::Backlog PieceCollector::SweepWholeValues() {
  constexpr uint64_t kValuesPerBatch = 512;
  constexpr int kMostBatches = 32;
  constexpr int kCalmBatches = 2;
  SweepDebt& debt = database_.sweep_debt;
  // A thorough pass checks all values.
  if (database_.compacts_piecewise.load() || debt.is_paused()) return Backlog::kNone;
  debt.Update();
  for (int batch = 0, calm = 0; debt.total() > 0 && !cancelled(); ++batch) {
    if (batch == kMostBatches) return Backlog::kUrgent;
    if (calm == kCalmBatches) return Backlog::kCalm;
    const uint64_t count = std::min(debt.total(), kValuesPerBatch);
    const uint64_t freed = database_.values_freed.load();
    const Result<uint64_t> next =
        ValueSweep(database_).SweepValues(next_whole_value_, count, is_referenced_);
    if (!next) break;
    if (debt.urgent() == 0 && database_.values_freed.load() - freed <= count / 2) ++calm;
    next_whole_value_ = *next;
    debt.Pay(count, *next == 0);
  }
  return Backlog::kNone;
}

// A refusal by a snapshot is not the value's failure, so the value stays due.
Status PieceCollector::SweepDue(bool short_of_room, bool idle) {
  GarbageLedger& ledger = *database_.garbage;
  for (const auto& due : ledger.DueValues(GarbageLedger::Clock::now(), short_of_room, idle)) {
    if (cancelled()) return {};
    const Result<SweepResult> swept = Sweep(due.value_id);
    if (WasRefused(swept)) return std::unexpected(swept.error());
    ledger.NoteSwept(due, swept, GarbageLedger::Clock::now());
  }
  return {};
}

// The marks are not stored, so any value from before the start may have garbage.
Status PieceCollector::SweepOldValues(size_t at_most) {
  HF_TRY_STATUS(Flush());  // Otherwise the pending deletions would be found again.
  GarbageLedger& ledger = *database_.garbage;
  for (; at_most > 0 && next_old_value_ != 0 && !cancelled(); --at_most) {
    const uint64_t value_id = database_.piece_family->tables().NextValue(next_old_value_);
    if (value_id == 0 || value_id >= ledger.first_new_id()) {
      next_old_value_ = 0;
      break;
    }
    HF_CHECK(value_id >= next_old_value_);
    const Result<SweepResult> swept = Sweep(value_id);
    if (WasRefused(swept)) return std::unexpected(swept.error());
    if (!swept || swept->held_bytes > 0) ledger.NoteUnknownGarbage(value_id);
    next_old_value_ = value_id + 1;
  }
  return {};
}

Result<SweepRoots> PieceCollector::RootsOf(const memtable::StoredValue& value) {
  const MutexLock no_landing(database_.ingestion_lock.mutex());
  if (!database_.ingestion_lock.MayDelete()) return SnapshotIsLinking();
  SweepRoots roots{.next_number = database_.pieces->NextNumber(), .holds = {}, .rows = {}};
  roots.holds = value.Holds();
  const ValueSweep::Namers namers = HF_TRY(ValueSweep(database_).NamersOf(value.id()));
  for (const ColdValue& row : namers.rows) {
    if (!row.header.paged && IsPlainBytes(row.header.type)) {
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
  const std::shared_ptr<memtable::StoredValue> value = database_.pieces->Value(value_id);
  SweepRoots roots = HF_TRY(RootsOf(*value));
  // LiveTier::SweepValues removes such a value as a whole, and may already have.
  if (roots.rows.empty() && roots.holds.empty()) return SweepResult();
  uint64_t live_bytes = 0;
  for (const memtable::HeldPieces& row : roots.rows) live_bytes += row.base.bytes;
  uint64_t bytes_in_chunks = 0;
  const SweepResult result = HF_TRY(SweepFrom(value_id, std::move(roots), bytes_in_chunks));
  if (bytes_in_chunks == 0) return result;
  // The tables of `chunks` are compressed, and may still have pieces that earlier sweeps deleted.
  const uint64_t disk_bytes =
      database_.BytesBetween(kChunks, BigEndianKey(value_id), BigEndianKey(value_id + 1));
  const double share = static_cast<double>(bytes_in_chunks) /
                       static_cast<double>(bytes_in_chunks + result.held_bytes + live_bytes);
  garbage_disk_bytes_ +=
      std::min(bytes_in_chunks, static_cast<uint64_t>(share * static_cast<double>(disk_bytes)));
  return result;
}

Result<SweepResult> PieceCollector::SweepFrom(uint64_t value_id, SweepRoots roots,
                                              uint64_t& bytes_in_chunks) {
  constexpr size_t kMostDeletions = size_t{1} << 15;
  PieceTables& tables = database_.piece_family->tables();
  JoinedCursor cursor(tables.CursorOf(value_id), database_.pieces->CursorInChunks(value_id));
  std::vector<uint64_t> dead;
  const auto mark = [&] {
    tables.Mark(value_id, dead);
    deleted_.fetch_add(dead.size(), std::memory_order_relaxed);
    dead.clear();
  };
  const auto take = [&](uint64_t number) HF_REQUIRES(mutex_) -> Status {
    HF_CHECK(number != 0 && number < database_.pieces->NextNumber());
    if (cursor.InTables(number)) dead.push_back(number);
    if (dead.size() >= kMostDeletions) mark();
    const std::optional<uint64_t> bytes = cursor.BytesInChunks(number);
    if (!bytes) return {};
    bytes_in_chunks += *bytes;
    garbage_.push_back(NumberedPieceKey(value_id, number));
    return garbage_.size() < kMostDeletions ? Status() : Flush();
  };
  PieceSweep sweep(*database_.pieces, value_id, std::move(roots),
                   {.cancelled = [this] { return cancelled(); }});
  Result<SweepResult> result = sweep.Run(cursor, take);
  mark();
  return result;
}

Status PieceCollector::Flush() {
  if (!garbage_.empty()) HF_TRY_STATUS(Landing::EraseKeys(database_, kChunks, garbage_));
  deleted_.fetch_add(garbage_.size(), std::memory_order_relaxed);
  garbage_ = {};
  if (garbage_disk_bytes_ > 0)
    database_.full_compaction->NoteDead(kChunks, std::exchange(garbage_disk_bytes_, 0));
  return {};
}

}  // namespace holdfast::snapshot
