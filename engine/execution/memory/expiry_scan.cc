#include "engine/execution/memory/expiry_scan.h"

#include <algorithm>
#include <string>

#include "engine/keyspace/keyspace.h"
#include "engine/keyspace/locked_shards.h"
#include "holdfast/check.h"

namespace holdfast {

void ExpiryScan::NoteDeletedByIndex(size_t keys, const keyspace::ColdAddress& last) {
  HF_CHECK(!running_);
  deleted_by_index_ += keys;
  if (deleted_by_index_ < deletions_before_scan_) return;
  deleted_by_index_ = 0;
  const int database = keyspace_.DatabaseOf(last.space);
  if (database < 0) return;
  keyspace::LockedShards none(keyspace_);
  const uint64_t steps = keyspace_.SizeOf(none, database).cold / (2 * kRowsPerStep);
  width_ = memtable::kOrderEnd / std::max<uint64_t>(steps, 1);
  space_ = last.space;
  from_ = last.order;
  running_ = true;
}

std::vector<keyspace::ColdHint> ExpiryScan::Next(UnixMs now_ms) {
  // Longer names are left to the index, so that a step needs little memory.
  constexpr size_t kLongestName = 1024;
  HF_CHECK(running_ && from_ < memtable::kOrderEnd);
  std::vector<keyspace::ColdHint> expired;
  listed_rows_ = 0;
  const auto take = [&](const keyspace::ColdAddress& key, const keyspace::ColdFacts& facts) {
    ++listed_rows_;
    if (facts.expiry_ms != memtable::kNoExpiry && facts.expiry_ms <= now_ms &&
        key.name.size() <= kLongestName)
      expired.push_back({facts.expiry_ms, key.space, key.order, std::string(key.name)});
  };
  const memtable::KeyOrder end = from_ + std::min(width_, memtable::kOrderEnd - from_);
  const auto next = keyspace_.cold_store()->List(space_, from_, end, kRowsPerStep, take);
  if (!next) expired.clear();
  was_cut_short_ = next == memtable::kOrderEnd && from_ != 0;
  // Keys with the same hash tag lie closer together than the size of their database suggests.
  if (next && *next < end) width_ = 2 * (*next - from_);
  from_ = next.value_or(0) % memtable::kOrderEnd;
  return expired;
}

void ExpiryScan::NoteDeletedByScan(size_t keys) {
  // With rows of up to 4 KiB, a key then costs at most a third of a large request.
  constexpr size_t kRowsPerDeletion = 10;
  constexpr size_t kLeastDeletions = 32;
  constexpr size_t kMostDeletionsBeforeScan = 32 * kRowsPerStep;
  const bool pays = keys >= kLeastDeletions && keys * kRowsPerDeletion >= listed_rows_;
  deletions_before_scan_ =
      pays ? kRowsPerStep / 2 : std::min(2 * deletions_before_scan_, kMostDeletionsBeforeScan);
  running_ = pays || was_cut_short_;
}

}  // namespace holdfast
