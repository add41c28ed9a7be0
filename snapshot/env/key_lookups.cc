#include "snapshot/env/key_lookups.h"

#include <rocksdb/comparator.h>

#include <algorithm>
#include <utility>

#include "holdfast/check.h"
#include "snapshot/env/cached_reads.h"
#include "snapshot/env/read_batch.h"

namespace holdfast::snapshot {

KeyLookups::KeyLookups(const Family& family, std::span<const rocksdb::Slice> keys, bool only_cached)
    : values_(keys.size()), statuses_(keys.size()) {
  HF_CHECK(family.handle != nullptr);
  HF_DCHECK(family.handle->GetComparator() == rocksdb::BytewiseComparator());
  if (only_cached) {
    TryAll(family, keys);
    return;
  }
  ReadBatch batch;
  TryAll(family, keys);
  std::vector<size_t> missed;
  for (size_t i = 0; i < keys.size(); ++i) {
    if (statuses_[i].IsTimedOut()) missed.push_back(i);
  }
  if (missed.empty()) return;
  const auto get = [&](size_t i, const rocksdb::ReadOptions& options) {
    values_[i].Reset();
    statuses_[i] = family.db.Get(options, family.handle, keys[i], &values_[i]);
    return !statuses_[i].IsTimedOut();
  };
  batch.Finish(
      std::move(missed), [&](size_t i) { return get(i, OnlyCached()); },
      [&](size_t i) { get(i, {}); });
}

// A Get costs half as much as a list of one key. In a paged index, MultiGet reads ahead whatever
// the options say, which may wait for the disk.
void KeyLookups::TryAll(const Family& family, std::span<const rocksdb::Slice> keys) {
  const rocksdb::ReadOptions options = OnlyCached();
  if (keys.size() == 1 || family.has_paged_indexes) {
    for (size_t i = 0; i < keys.size(); ++i)
      statuses_[i] = family.db.Get(options, family.handle, keys[i], &values_[i]);
  } else if (!keys.empty()) {
    // RocksDB would sort them again, and that costs a twentieth of the lookups.
    const bool is_sorted = std::ranges::is_sorted(
        keys, [](const rocksdb::Slice& a, const rocksdb::Slice& b) { return a.compare(b) < 0; });
    family.db.MultiGet(options, family.handle, keys.size(), keys.data(), values_.data(),
                       statuses_.data(), is_sorted);
  }
}

}  // namespace holdfast::snapshot
