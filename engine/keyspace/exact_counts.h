// Makes the key counts exact after blind writes. An entry that was written without a look at the
// cold tier is counted as new, which is wrong if the tier had the key. The tier finds that out
// after the entry's first write. A caller that wants to know sooner queues the question alone.
//
// The Keyspace owns it. Any thread may call it, without a lock. The functions that ask the tier may
// take a second, and fail if the tier cannot be written now.
#pragma once

#include <atomic>
#include <cstdint>

#include "holdfast/result.h"
#include "memtable/key.h"

namespace holdfast::keyspace {

class Keyspace;
class LockedShards;
struct Shard;

struct DatabaseSize {
  uint64_t keys = 0;
  uint64_t expiring = 0;
  uint64_t cold = 0;   // These keys are not in memory.
  uint64_t clean = 0;  // These keys are in memory, and the tier has the same values.
  uint64_t clean_bytes = 0;
  uint64_t references = 0;  // These keys are in memory without their long values.
  uint64_t partial = 0;     // These keys are collections with cold parts.
  uint64_t tombstones = 0;  // These are not keys, but deletions that have not landed yet.
  uint64_t unknown = 0;     // `keys` may be too high by this number.
};

class ExactCounts {
 public:
  // While one of these exists, no command begins a blind write.
  class Looking {
   public:
    explicit Looking(ExactCounts& counts) : counts_(counts) { ++counts_.looking_; }
    ~Looking() { --counts_.looking_; }
    Looking(const Looking&) = delete;
    Looking& operator=(const Looking&) = delete;

   private:
    ExactCounts& counts_;
  };

  explicit ExactCounts(Keyspace& keyspace) : keyspace_(keyspace) {}

  bool MustLook() const { return looking_.load(std::memory_order_relaxed) != 0; }
  // Asks the tier for all keys of the database whose existence is unknown, and waits for the
  // answers.
  Status AskForUnknown(int database);
  // Repeats that until no such key is left, and returns the exact size.
  Result<DatabaseSize> SettleSize(LockedShards& locks, int database);

 private:
  bool QueueProbes(Shard& shard, int database, memtable::KeyOrder& next);

  Keyspace& keyspace_;
  std::atomic<int> looking_{0};
};

}  // namespace holdfast::keyspace
