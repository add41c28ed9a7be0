// Sets the size of the tables that compactions and the cleaning of pieces write. A disk limit asks
// for small ones. A large tier needs large ones, because each table costs an open file, a link in
// each checkpoint and a read at each start. Existing tables are not rewritten for their size.
//
// The tier's database owns it. Any thread may call it once that is open. It is private to
// snapshot/.
#pragma once

#include <cstdint>

#include "engine/support/mutex.h"

namespace holdfast::snapshot {

class PieceCleaner;
class SpillSizes;
class TableSplitter;
struct RocksHandles;

// Returns 0 while tables of the usual size suffice. A compaction holds about a tenth of a table's
// size in memory to build its filter, so a memory limit other than 0 bounds the result too.
uint64_t GrownTableBytes(uint64_t usual_bytes, uint64_t tier_bytes, uint64_t memory_limit);

class TableSizing {
 public:
  struct Tier {
    const RocksHandles& rocks;
    TableSplitter& splitter;
    PieceCleaner& piece_cleaner;
    SpillSizes& spill_sizes;
  };

  TableSizing(const Tier& tier, uint64_t usual_bytes, uint64_t memory_limit)
      : tier_(tier), usual_bytes_(usual_bytes), memory_limit_(memory_limit) {}

  // See LiveTier::SetTableBytes.
  void SetLimitedBytes(uint64_t bytes) HF_EXCLUDES(mutex_);
  void SetMemoryLimit(uint64_t bytes) HF_EXCLUDES(mutex_);
  // Adapts the size to that of the tier. Call it about once a second.
  void Update() HF_EXCLUDES(updating_, mutex_);

 private:
  void Apply() HF_REQUIRES(mutex_);

  const Tier tier_;
  const uint64_t usual_bytes_;
  Mutex updating_;  // It is held while RocksDB's options change, and is locked first.
  Mutex mutex_;
  uint64_t memory_limit_ HF_GUARDED_BY(mutex_);
  uint64_t limited_bytes_ HF_GUARDED_BY(mutex_) = 0;
  uint64_t grown_bytes_ HF_GUARDED_BY(mutex_) = 0;
};

}  // namespace holdfast::snapshot
