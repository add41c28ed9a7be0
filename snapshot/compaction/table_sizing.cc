#include "snapshot/compaction/table_sizing.h"

#include <algorithm>
#include <bit>
#include <string>
#include <utility>

#include "holdfast/check.h"
#include "snapshot/compaction/table_splitter.h"
#include "snapshot/env/rocks_handles.h"
#include "snapshot/env/table_catalog.h"
#include "snapshot/pieces/piece_cleaner.h"
#include "snapshot/rows/spill_sizes.h"

namespace holdfast::snapshot {

uint64_t GrownTableBytes(uint64_t usual_bytes, uint64_t tier_bytes, uint64_t memory_limit) {
  constexpr uint64_t kPartOfTier = 2048;
  constexpr uint64_t kPartOfMemory = 16;
  constexpr uint64_t kMostBytes = uint64_t{1} << 30;
  HF_CHECK(usual_bytes > 0);
  // This rounds to the nearest power of two, so that the size seldom changes.
  uint64_t bytes = std::min(tier_bytes / kPartOfTier * 3 / 2, kMostBytes);
  if (memory_limit != 0) bytes = std::min(bytes, memory_limit / kPartOfMemory);
  bytes = std::bit_floor(bytes);
  return bytes > usual_bytes ? bytes : 0;
}

void TableSizing::SetLimitedBytes(uint64_t bytes) {
  const MutexLock lock(mutex_);
  limited_bytes_ = bytes;
  Apply();
}

void TableSizing::SetMemoryLimit(uint64_t bytes) {
  const MutexLock lock(mutex_);
  memory_limit_ = bytes;
}

void TableSizing::Update() {
  const MutexLock updating(updating_);
  uint64_t tier_bytes = 0;
  for (size_t family = 0; family <= TableCatalog::kPieces; ++family)
    tier_bytes += tier_.rocks.catalog->DiskBytes(family);
  uint64_t grown = 0;
  {
    const MutexLock lock(mutex_);
    grown = GrownTableBytes(usual_bytes_, tier_bytes, memory_limit_);
    if (std::exchange(grown_bytes_, grown) == grown) return;
    Apply();
  }
  const std::string target = std::to_string(std::max(usual_bytes_, grown));
  // RocksDB applies the option even if it then fails to record it in its options file.
  for (rocksdb::ColumnFamilyHandle* family : tier_.rocks.families)
    tier_.rocks.db->SetOptions(family, {{"target_file_size_base", target}}).PermitUncheckedError();
}

void TableSizing::Apply() {
  HF_CHECK(grown_bytes_ == 0 || grown_bytes_ > usual_bytes_);
  tier_.splitter.SetTableBytes(limited_bytes_ == 0 ? 0 : std::max(limited_bytes_, grown_bytes_));
  tier_.piece_cleaner.SetTableBytes(limited_bytes_);
  tier_.piece_cleaner.SetGrownTableBytes(grown_bytes_);
  tier_.spill_sizes.SetTableBytes(limited_bytes_);
}

}  // namespace holdfast::snapshot
