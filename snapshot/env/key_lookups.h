// Looks many keys up in RocksDB. RocksDB 7.8 would read their blocks one after the other, so the
// lookups that miss the page cache are repeated in a ReadBatch.
//
// One thread uses an object. Each lookup has its own status. It is private to snapshot/.
#pragma once

#include <rocksdb/db.h>

#include <span>
#include <vector>

namespace holdfast::snapshot {

class KeyLookups {
 public:
  struct Family {
    rocksdb::DB& db;
    rocksdb::ColumnFamilyHandle* handle;
    bool has_paged_indexes = false;
  };

  // With `only_cached`, a lookup that would have to wait for the disk has the status TimedOut. The
  // blocks of all values stay in memory until the object is destroyed.
  KeyLookups(const Family& family, std::span<const rocksdb::Slice> keys, bool only_cached);

  const rocksdb::Status& status(size_t index) const { return statuses_[index]; }
  const rocksdb::Slice& value(size_t index) const { return values_[index]; }

 private:
  void TryAll(const Family& family, std::span<const rocksdb::Slice> keys);

  std::vector<rocksdb::PinnableSlice> values_;
  std::vector<rocksdb::Status> statuses_;
};

}  // namespace holdfast::snapshot
