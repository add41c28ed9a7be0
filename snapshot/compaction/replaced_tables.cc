#include "snapshot/compaction/replaced_tables.h"

#include <algorithm>
#include <utility>

#include "holdfast/check.h"

namespace holdfast::snapshot {

void ReplacedTables::NoteCheckpoint(Tables linked) {
  const MutexLock lock(mutex_);
  linked_ = std::move(linked);
  Compare();
  stale_.store(false);
}

bool ReplacedTables::Look(std::optional<Tables> live, bool busy) {
  const MutexLock lock(mutex_);
  const bool has_changed = live && *live != live_;
  quiet_looks_ = busy || has_changed ? 0 : std::min(quiet_looks_ + 1, kQuietLooks);
  if (has_changed) {
    live_ = *std::move(live);
    Compare();
  }
  stale_.store(quiet_looks_ == kQuietLooks && has_replaced_much_);
  return quiet_looks_ == kQuietLooks - 1;
}

uint64_t ReplacedTables::BytesMissingFrom(const Tables& live) {
  const MutexLock lock(mutex_);
  return BytesMissingLocked(live);
}

uint64_t ReplacedTables::BytesMissingLocked(const Tables& live) const {
  HF_DCHECK(std::ranges::is_sorted(live));
  uint64_t bytes = 0;
  for (const auto& table : linked_)
    bytes += std::ranges::binary_search(live, table) ? 0 : table.second;
  return bytes;
}

void ReplacedTables::Compare() {
  uint64_t live_bytes = 0;
  for (const auto& [number, bytes] : live_) live_bytes += bytes;
  has_replaced_much_ = BytesMissingLocked(live_) >= std::max(kLeastBytes, live_bytes / 4);
}

}  // namespace holdfast::snapshot
