// Keeps the indexes and filters of the column families that RocksDB compacts within a share of the
// memory limit.
//
// While they fit, all tables have the ordinary layout, and this class does nothing.
// Beyond the share, compactions write paged tables (paged_layout.h), and omit the filters of the
// deepest levels, which have the most keys. If the existing tables use too much memory, as after a
// restart with a lower limit, a thread rewrites them one at a time.
//
// The tier's database owns it, and the catalog reports its changes to it. Any thread may call it. A
// rewrite that fails is tried again later. It is private to snapshot/.
#pragma once

#include <rocksdb/db.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <span>
#include <vector>

#include "engine/support/mutex.h"
#include "engine/support/periodic_thread.h"
#include "snapshot/compaction/paged_layout.h"
#include "snapshot/env/table_catalog.h"

namespace holdfast::snapshot {

class IndexMemory {
 public:
  // The memory that indexes and filters may take under a limit. A limit of 0 means none.
  static uint64_t ShareOf(uint64_t memory_limit);

  // The catalog outlives it, and reports nothing after it is destroyed.
  IndexMemory(TableCatalog& catalog, uint64_t memory_limit, double filter_bits);
  ~IndexMemory() { Stop(); }
  IndexMemory(const IndexMemory&) = delete;
  IndexMemory& operator=(const IndexMemory&) = delete;

  // Returns the table factory for a column family.
  std::shared_ptr<rocksdb::TableFactory> Configured(
      std::shared_ptr<rocksdb::TableFactory> ordinary);
  // The catalog is complete. Call Stop before the database or a handle is closed.
  void Attach(rocksdb::DB& database, std::span<rocksdb::ColumnFamilyHandle* const> families);
  void Stop();
  void SetMemoryLimit(uint64_t bytes);

  // A compaction opens all its new tables before it closes the old ones. This returns the memory
  // that must be kept free for that, and which RocksDB does not report.
  uint64_t ReservedBytes() const;
  bool HasPagedTables() const { return catalog_.HasPagedTables(); }
  // Returns true if the tables would take too much memory if all of them were open.
  bool ExceedsShare() const;

 private:
  struct LiveTable : TableCatalog::Table {
    Family family = kRows;
  };
  using LiveTables = std::vector<LiveTable>;

  // The memory that these tables would take in the ordinary layout.
  uint64_t OrdinaryBytes(const TableContents& contents) const;
  void RequestReview() HF_REQUIRES(mutex_);
  void Review(rocksdb::DB& database);
  void ChooseLayout(const LiveTables& live);
  const LiveTable* TableToRewrite(const LiveTables& live) const;
  bool Rewrite(rocksdb::DB& database, const LiveTable& table) const;

  const TableCatalog& catalog_;
  const double filter_bits_;
  const std::shared_ptr<FirstUnfilteredLevel> first_unfiltered_ =
      std::make_shared<FirstUnfilteredLevel>(kAllLevelsFiltered);
  std::vector<rocksdb::ColumnFamilyHandle*> families_;  // It does not change after Attach.
  // Only the thread uses these two.
  std::chrono::seconds retry_pause_{0};
  std::chrono::steady_clock::time_point retry_at_;

  mutable Mutex mutex_;  // RocksDB never waits for it while it holds its own mutex.
  rocksdb::DB* database_ HF_GUARDED_BY(mutex_) = nullptr;
  uint64_t share_ HF_GUARDED_BY(mutex_);
  PeriodicThread thread_;  // It is started under the mutex when it is first needed.
};

}  // namespace holdfast::snapshot
