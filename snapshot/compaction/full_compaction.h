// Merges all rows of one column family, or of all families, on a thread of its own. RocksDB 7.8
// does not cancel such a request while it waits for a running compaction, which may take as long as
// writing all rows. With this thread, the caller of a cancelled request returns at once. RocksDB
// stops when it can, at the latest when it is closed.
//
// The tier's database owns it, and cancels all of RocksDB's background work before destroying it.
// Any thread may call it. It is private to snapshot/.
#pragma once

#include <rocksdb/db.h>

#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <mutex>
#include <span>
#include <thread>
#include <vector>

#include "holdfast/result.h"

namespace holdfast::snapshot {

class FullCompaction {
 public:
  FullCompaction(rocksdb::DB& database, std::span<rocksdb::ColumnFamilyHandle* const> families);
  ~FullCompaction();
  FullCompaction(const FullCompaction&) = delete;
  FullCompaction& operator=(const FullCompaction&) = delete;

  // Of all families. One after the other. kUnavailable once it is cancelled, which is for good.
  Status Run();
  // Runs another compaction in the same way. After Cancel the job outlives the call, so it must own
  // what it uses.
  Status Run(std::function<Status()> job);
  // Of these, by their numbers, and nobody waits for it; unless one is under way, or it is
  // cancelled.
  void Begin(std::vector<size_t> families);
  void Cancel();

  // While this is set, Begin only records its families, and the RangeCleaner compacts them.
  void SetDeferring(bool defers) { defers_.store(defers); }
  bool IsDeferred(size_t family) const { return deferred_[family].load(); }
  void ForgetDeferred(size_t family) { deferred_[family].store(false); }

  // About as much of a family was erased by ranges since it was merged last. RocksDB's own
  // compactions weigh files, and take no account of what ranges have erased in them.
  void NoteDead(size_t family, uint64_t bytes) { dead_bytes_[family].fetch_add(bytes); }
  // A compaction has removed this many of those bytes.
  void NoteMerged(size_t family, uint64_t bytes);
  uint64_t dead_bytes(size_t family) const { return dead_bytes_[family].load(); }

 private:
  Status Start(std::function<Status()> job);
  Status Compact(std::span<const size_t> families);

  rocksdb::DB& database_;
  const std::vector<rocksdb::ColumnFamilyHandle*> families_;
  std::vector<std::atomic<uint64_t>> dead_bytes_;  // of each
  std::vector<std::atomic<bool>> deferred_;
  std::atomic<bool> defers_{false};
  std::atomic<bool> cancelled_{false};  // set under mutex_
  std::mutex mutex_;                    // guards what follows
  std::condition_variable changed_;
  bool running_ = false;
  Status ended_;  // of the last one
  std::thread thread_;
};

}  // namespace holdfast::snapshot
