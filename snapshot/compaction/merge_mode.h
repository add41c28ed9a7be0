// Turns off the compactions that remove stale rows while a table is damaged. Once a compaction has
// met damage, every compaction that includes the same table will meet it too.
//
// The tier's database owns it. Any thread may call it once RocksDB is open. If RocksDB refuses an
// option, the error is ignored. It is private to snapshot/.
#pragma once

#include <atomic>

#include "engine/support/mutex.h"

namespace holdfast::snapshot {

struct RocksHandles;

// Stale rows may take this percentage of the disk space of the live rows, and as much of the
// filters' memory. With less, all rows would be rewritten more often.
inline constexpr unsigned kStalePercent = 150;

class MergeMode {
 public:
  explicit MergeMode(const RocksHandles& rocks) : rocks_(rocks) {}

  // From now on, few rows are merged that do not have to be.
  void MergeLittle() HF_EXCLUDES(mutex_);
  void MergeAsUsual() HF_EXCLUDES(mutex_);
  bool merges_little() const { return merges_little_.load(); }

 private:
  const RocksHandles& rocks_;
  Mutex mutex_;  // It is held while `merges_little_` and the options change.
  std::atomic<bool> merges_little_{false};
};

}  // namespace holdfast::snapshot
