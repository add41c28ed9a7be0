#include "snapshot/rocks/expiry_sweep.h"

#include <rocksdb/table_properties.h>

#include <algorithm>
#include <bit>
#include <utility>

#include "holdfast/check.h"
#include "snapshot/pieces/piece_cleaner.h"
#include "snapshot/rocks/expiry_index.h"
#include "snapshot/rocks/rocks_database.h"
#include "snapshot/rows/spill_log.h"

namespace holdfast::snapshot {
namespace {

// So many stale hints or tombstones take about 200 KB, which is not worth any work.
constexpr uint64_t kToleratedHints = 4096;
constexpr size_t kHintsPerSweepStep = 2048;

}  // namespace

ExpirySweep::ExpirySweep(LiveTier& tier) : database_(*tier.database_) {}

// The properties of a table that is not open are read from its file, so they are asked for only
// after a change.
void ExpirySweep::Count() {
  const uint64_t bytes = database_.DiskBytes(kExpiries);
  rocksdb::TablePropertiesCollection tables;
  if (bytes == counts_.bytes ||
      !database_.db->GetPropertiesOfAllTables(database_.family(kExpiries), &tables).ok())
    return;
  counts_ = {.bytes = bytes};
  for (const auto& [path, properties] : tables) {
    counts_.entries += properties->num_entries;
    counts_.tombstones += properties->num_deletions;
  }
}

// A request is ignored while another family is compacted, and a compaction may fail. While the
// index stays the same, the request is therefore repeated at doubling intervals.
void ExpirySweep::RequestCompaction() {
  if (std::exchange(requested_bytes_, counts_.bytes) != counts_.bytes) requests_ = 0;
  uint64_t room = 0;
  if (!std::has_single_bit(++requests_) || database_.compacts_piecewise.load() ||
      !database_.env->GetFreeSpace(database_.directory, &room).ok() || room < 2 * counts_.bytes)
    return;
  database_.full_compaction->Begin({kExpiries});
}

// This rewrites at most four rows for each expired key. With `max-disk` or on a disk with little
// room, it is left to the compactions that work in small steps.
void ExpirySweep::CompactAfterExpiry(uint64_t expired_keys, const Keys& left) {
  if (expired_keys < left.all / 4 || database_.piece_cleaner->HasDiskLimit() ||
      database_.compacts_piecewise.load() || database_.errors->Damage() ||
      !database_.spill->Flush())
    return;
  const uint64_t bytes = database_.DiskBytes(kRows) + database_.DiskBytes(kExpiries);
  uint64_t room = 0;
  if (database_.env->GetFreeSpace(database_.directory, &room).ok() && room > 4 * bytes)
    database_.full_compaction->Begin({kRows, kExpiries});
}

// Another sweep would find nothing new unless the rows, the hints or the keys have changed.
bool ExpirySweep::BeginSweep(const Keys& keys) {
  HF_CHECK(!next_);
  const std::array state{database_.expiry.landings(), database_.DiskBytes(kRows), keys.all,
                         keys.expiring};
  if (std::exchange(swept_state_, state) == state) return false;
  next_.emplace();
  kept_ = 0;
  // A key that is written again with the same time repeats its hint. A compaction merges these
  // copies much faster than the sweep checks them, and then ends the sweep early.
  RequestCompaction();
  return true;
}

ExpirySweep::Backlog ExpirySweep::Step(const std::function<Keys()>& count_keys) {
  Count();
  if (counts_.tombstones > std::max(kToleratedHints, counts_.entries / 4)) RequestCompaction();
  const uint64_t hints = counts_.entries - std::min(counts_.entries, 2 * counts_.tombstones);
  const Keys keys = hints > kToleratedHints ? count_keys() : Keys();
  const uint64_t needed = keys.expiring + std::min(extra_hints_, keys.all);
  if (hints <= (next_ ? needed : 2 * needed) + kToleratedHints) {
    next_.reset();
    return Backlog::kNone;
  }
  if (!next_ && !BeginSweep(keys)) return Backlog::kNone;
  auto swept = ExpiryIndex(database_).Sweep(next_.value_or(""), kHintsPerSweepStep);
  if (!swept && swept.error().code == ErrorCode::kBusy) return Backlog::kSmall;
  if (!swept) {
    database_.errors->Note(swept.error());
    next_.reset();
    return Backlog::kNone;
  }
  kept_ += swept->kept;
  if (swept->next.empty()) {
    next_.reset();
    extra_hints_ = kept_ - std::min(kept_, keys.expiring);
    return Backlog::kSmall;  // The next step has the tombstones compacted.
  }
  next_ = std::move(swept->next);
  return hints > 4 * needed + kToleratedHints ? Backlog::kLarge : Backlog::kSmall;
}

}  // namespace holdfast::snapshot
