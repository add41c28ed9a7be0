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

void ReplacedTables::Compare() {
  HF_DCHECK(std::ranges::is_sorted(live_));
  uint64_t live_bytes = 0;
  uint64_t replaced_bytes = 0;
  for (const auto& [number, bytes] : live_) live_bytes += bytes;
  for (const auto& table : linked_)
    replaced_bytes += std::ranges::binary_search(live_, table) ? 0 : table.second;
  has_replaced_much_ = replaced_bytes >= std::max(kLeastBytes, live_bytes / 4);
}

}  // namespace holdfast::snapshot
