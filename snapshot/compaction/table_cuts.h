// Decides where compactions end one table and begin the next in the sorted levels of the live tier.
// Small tables that line up with each other can be merged a few at a time
// (snapshot/rocks/piecewise_compaction.h). Until a size is set, it does not affect any compaction.
//
// The tier's database and its rocksdb::DB share it. Any thread may call it. Nothing here fails. It
// is private to snapshot/.
#pragma once

#include <rocksdb/sst_partitioner.h>

#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

namespace holdfast::snapshot {

// The last of RocksDB's seven levels, and the level whose tables are merged into it.
inline constexpr int kBottomLevel = 6;
inline constexpr int kStagingLevel = kBottomLevel - 1;

class TableCuts final : public rocksdb::SstPartitionerFactory {
 public:
  // A table below level 0 ends when it has this size. 0 leaves the size to RocksDB.
  void SetTableBytes(uint64_t bytes);
  // A table of the staging level also ends before each of these keys.
  void SetKeys(std::vector<std::string> keys);

  const char* Name() const override { return "holdfast.TableCuts"; }
  std::unique_ptr<rocksdb::SstPartitioner> CreatePartitioner(
      const rocksdb::SstPartitioner::Context& context) const override;

 private:
  mutable std::mutex mutex_;  // guards what follows
  uint64_t table_bytes_ = 0;
  std::vector<std::string> keys_;  // sorted
};

}  // namespace holdfast::snapshot
