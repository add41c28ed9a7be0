// Deletes the pieces of collections that the live tier no longer needs. It sweeps the values that
// the tier's GarbageLedger names, and lands the deletions of several values together.
//
// The tier outlives it. Any thread may call it without locks; calls run one at a time and may take
// seconds. After an error the garbage stays, and a later call tries again.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>
#include <vector>

#include "engine/support/mutex.h"
#include "holdfast/result.h"
#include "snapshot/rocks/live_tier.h"
#include "snapshot/rocks/piece_sweep.h"

namespace holdfast::snapshot {

class PieceCollector {
 public:
  explicit PieceCollector(LiveTier& tier) : tier_(tier) {}

  // If the disk is `short_of_room`, a value is swept however little garbage it has.
  Status Collect(bool short_of_room);
  // Ends the running call soon, and all later ones at once.
  void Cancel() { cancelled_.store(true, std::memory_order_relaxed); }
  uint64_t pieces_deleted() const { return deleted_.load(std::memory_order_relaxed); }

 private:
  Result<SweepRoots> RootsOf(const memtable::StoredValue& value);
  Result<SweepResult> Sweep(uint64_t value_id) HF_REQUIRES(mutex_);
  Status Flush() HF_REQUIRES(mutex_);

  LiveTier& tier_;
  std::atomic<bool> cancelled_{false};
  std::atomic<uint64_t> deleted_{0};
  Mutex mutex_;
  std::vector<std::string> garbage_ HF_GUARDED_BY(mutex_);  // The keys that are yet to be deleted.
  uint64_t garbage_disk_bytes_ HF_GUARDED_BY(mutex_) = 0;
};

}  // namespace holdfast::snapshot
