#include "snapshot/compaction/merge_mode.h"

#include <fmt/core.h>

#include <string>

#include "snapshot/env/rocks_handles.h"

namespace holdfast::snapshot {

void MergeMode::MergeLittle() {
  if (merges_little_.load()) return;
  const MutexLock lock(mutex_);
  if (merges_little_.exchange(true)) return;
  // Runs that are much smaller than those below them go on being merged.
  for (rocksdb::ColumnFamilyHandle* family : rocks_.families) {
    rocks_.db
        ->SetOptions(family, {{"compaction_options_universal",
                               "{max_size_amplification_percent=4294967295;}"}})
        .PermitUncheckedError();
  }
}

void MergeMode::MergeAsUsual() {
  const MutexLock lock(mutex_);
  if (!merges_little_.exchange(false)) return;
  const std::string usual = fmt::format("{{max_size_amplification_percent={};}}", kStalePercent);
  for (rocksdb::ColumnFamilyHandle* family : rocks_.families)
    rocks_.db->SetOptions(family, {{"compaction_options_universal", usual}}).PermitUncheckedError();
}

}  // namespace holdfast::snapshot
