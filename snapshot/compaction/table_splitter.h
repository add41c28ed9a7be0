// Decides where compactions end one table and begin the next in the sorted levels of the live tier.
// Small tables that end at the same keys can be merged a few at a time (key_ranges.h). Until a size
// is set, it does not affect any compaction.
//
// The tier's database and its rocksdb::DB share it. Any thread may call it. Nothing here fails. It
// is private to snapshot/.
#pragma once

#include <rocksdb/sst_partitioner.h>

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "engine/support/mutex.h"

namespace holdfast::snapshot {

// This is the last of RocksDB's seven levels.
inline constexpr int kBottomLevel = 6;

class TableSplitter final : public rocksdb::SstPartitionerFactory {
 public:
  // A table below level 0 ends when it has this size. 0 leaves the size to RocksDB.
  void SetTableBytes(uint64_t bytes);
  // No table has keys on both sides of a fence. A fence is the last key of its side. They ascend.
  void SetFences(std::vector<std::string> fences);

  const char* Name() const override { return "holdfast.TableSplitter"; }
  std::unique_ptr<rocksdb::SstPartitioner> CreatePartitioner(
      const rocksdb::SstPartitioner::Context& context) const override;

 private:
  mutable Mutex mutex_;
  uint64_t table_bytes_ HF_GUARDED_BY(mutex_) = 0;
  std::vector<std::string> fences_ HF_GUARDED_BY(mutex_);
};

}  // namespace holdfast::snapshot
