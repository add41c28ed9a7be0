#include "snapshot/compaction/replaced_tables.h"

#include <algorithm>
#include <utility>

namespace holdfast::snapshot {

void ReplacedTables::NoteCheckpoint(Tables linked) {
  const MutexLock lock(mutex_);
  linked_ = std::move(linked);
  stale_.store(false);
}

bool ReplacedTables::Look(Tables live, bool busy) {
  const MutexLock lock(mutex_);
  quiet_looks_ = busy || live != live_ ? 0 : std::min(quiet_looks_ + 1, kQuietLooks);
  live_ = std::move(live);
  uint64_t live_bytes = 0;
  uint64_t replaced_bytes = 0;
  for (const auto& [number, bytes] : live_) live_bytes += bytes;
  for (const auto& [number, bytes] : linked_) replaced_bytes += live_.contains(number) ? 0 : bytes;
  stale_.store(quiet_looks_ == kQuietLooks &&
               replaced_bytes >= std::max(kLeastBytes, live_bytes / 4));
  return quiet_looks_ == kQuietLooks - 1;
}

}  // namespace holdfast::snapshot
