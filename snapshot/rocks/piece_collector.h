// Finds the pieces of collections that the live tier no longer needs, and has them removed. It
// sweeps the values that the tier's GarbageLedger names, and once each value from before the start.
// Dead pieces in the piece tables are marked for the PieceCleaner, and those in `chunks` are
// deleted.
//
// The tier outlives all calls except a repeated Cancel. Any thread may call it without locks; calls
// run one at a time and may take seconds. After an error the garbage stays, and a later call tries
// again.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "engine/support/mutex.h"
#include "holdfast/result.h"
#include "snapshot/pieces/piece_pace.h"
#include "snapshot/pieces/piece_sweep.h"
#include "snapshot/rocks/live_tier.h"

namespace holdfast::snapshot {

class PieceCollector {
 public:
  // With `is_referenced`, the rounds also call LiveTier::SweepValues as SweepDebt asks for it.
  explicit PieceCollector(LiveTier& tier, LiveTier::IsHeld is_referenced = nullptr);

  // Sweeps the values that are due. If the disk is `short_of_room`, a value is swept however little
  // garbage it has. The error is kBusy while a snapshot forbids sweeps (N8).
  Status Collect(bool short_of_room);
  // Runs one round of the background work, which is to sweep and then to clean. Returns the time
  // that the caller lets pass before the next round. Only one thread calls it.
  std::chrono::milliseconds RunRound();
  // No pieces have landed lately, and the last round found no table to clean.
  bool is_settled() const { return is_settled_; }
  // Ends the running call soon, and all later ones at once. It also cancels the cleaner.
  void Cancel();
  uint64_t pieces_deleted() const { return deleted_.load(std::memory_order_relaxed); }

 private:
  enum class Backlog : uint8_t { kNone, kCalm, kUrgent };

  Backlog SweepWholeValues();
  Status SweepDue(bool short_of_room, bool idle) HF_REQUIRES(mutex_);
  Status SweepOldValues(size_t at_most) HF_REQUIRES(mutex_);
  Result<SweepRoots> RootsOf(const memtable::StoredValue& value);
  Result<SweepResult> Sweep(uint64_t value_id) HF_REQUIRES(mutex_);
  Result<SweepResult> SweepFrom(uint64_t value_id, SweepRoots roots, uint64_t& bytes_in_chunks)
      HF_REQUIRES(mutex_);
  Status Flush() HF_REQUIRES(mutex_);
  bool cancelled() const { return cancelled_.load(std::memory_order_relaxed); }

  TierDatabase& database_;
  std::atomic<bool> cancelled_{false};
  std::atomic<uint64_t> deleted_{0};
  const LiveTier::IsHeld is_referenced_;
  // Only the thread of the rounds uses these four.
  PiecePace pace_;
  bool is_settled_ = false;
  Backlog backlog_ = Backlog::kNone;
  uint64_t next_whole_value_ = 0;
  Mutex mutex_;
  // The values from before the start have been swept up to this id. It is 0 after the last one.
  uint64_t next_old_value_ HF_GUARDED_BY(mutex_) = 1;
  std::vector<std::string> garbage_
      HF_GUARDED_BY(mutex_);  // These keys of `chunks` are to be deleted.
  uint64_t garbage_disk_bytes_ HF_GUARDED_BY(mutex_) = 0;
};

}  // namespace holdfast::snapshot
