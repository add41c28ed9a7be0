// Keeps the indexes and filters of the column families that RocksDB compacts within a share of the
// memory limit.
//
// While they fit, all tables have the ordinary layout, and this class only counts their sizes.
// Beyond the share, compactions write paged tables (paged_layout.h), and omit the filters of the
// deepest levels, which have the most keys. If the existing tables use too much memory, as after a
// restart with a lower limit, a thread rewrites them one at a time.
//
// The tier's database owns it, and RocksDB reports each table to it. Any thread may call it. A
// rewrite that fails is tried again later. It is private to snapshot/.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/listener.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "engine/support/mutex.h"
#include "engine/support/periodic_thread.h"
#include "snapshot/compaction/paged_layout.h"

namespace holdfast::snapshot {

class IndexMemory final : public rocksdb::EventListener {
 public:
  // The memory that indexes and filters may take under a limit. A limit of 0 means none.
  static uint64_t ShareOf(uint64_t memory_limit);

  IndexMemory(uint64_t memory_limit, double filter_bits)
      : filter_bits_(filter_bits), share_(ShareOf(memory_limit)) {}
  ~IndexMemory() override { Stop(); }
  IndexMemory(const IndexMemory&) = delete;
  IndexMemory& operator=(const IndexMemory&) = delete;

  // Returns the table factory for a column family.
  std::shared_ptr<rocksdb::TableFactory> Configured(
      std::shared_ptr<rocksdb::TableFactory> ordinary);
  // Reads the sizes of the existing tables. Call Stop before the database or a handle is closed.
  void Attach(rocksdb::DB& database, std::span<rocksdb::ColumnFamilyHandle* const> families);
  void Stop();
  void SetMemoryLimit(uint64_t bytes);

  // A compaction opens all its new tables before it closes the old ones. This returns the memory
  // that must be kept free for that, and which RocksDB does not report.
  uint64_t ReservedBytes() const;
  bool HasPagedTables() const { return paged_tables_.load() != 0; }

  const char* Name() const override { return "holdfast::IndexMemory"; }
  void OnTableFileCreated(const rocksdb::TableFileCreationInfo& info) override;
  void OnExternalFileIngested(rocksdb::DB* database,
                              const rocksdb::ExternalFileIngestionInfo& info) override;
  void OnTableFileDeleted(const rocksdb::TableFileDeletionInfo& info) override;

 private:
  struct Table {
    uint64_t ordinary_bytes = 0;  // It would take this much memory in the ordinary layout.
    uint64_t resident_bytes = 0;
    bool paged = false;
    bool filtered = false;
  };
  using LiveTables = std::vector<rocksdb::LiveFileMetaData>;

  void Add(const std::string& path, const rocksdb::TableProperties& properties) HF_REQUIRES(mutex_);
  const Table* Find(const rocksdb::LiveFileMetaData& file) const HF_REQUIRES(mutex_);
  void RequestReview() HF_REQUIRES(mutex_);
  void Review(rocksdb::DB& database);
  void ChooseLayout(const LiveTables& live);
  const rocksdb::LiveFileMetaData* TableToRewrite(const LiveTables& live) const;
  bool Rewrite(rocksdb::DB& database, const rocksdb::LiveFileMetaData& file) const;

  const double filter_bits_;
  const std::shared_ptr<FirstUnfilteredLevel> first_unfiltered_ =
      std::make_shared<FirstUnfilteredLevel>(kAllLevelsFiltered);
  std::atomic<uint64_t> paged_tables_{0};
  std::vector<rocksdb::ColumnFamilyHandle*> families_;  // It does not change after Attach.
  // Only the thread uses these two.
  std::chrono::seconds retry_pause_{0};
  std::chrono::steady_clock::time_point retry_at_;

  mutable Mutex mutex_;  // RocksDB never waits for it while it holds its own mutex.
  rocksdb::DB* database_ HF_GUARDED_BY(mutex_) = nullptr;
  uint64_t share_ HF_GUARDED_BY(mutex_);
  std::map<std::string, Table> tables_ HF_GUARDED_BY(mutex_);  // The key is the file's name.
  uint64_t ordinary_bytes_ HF_GUARDED_BY(mutex_) = 0;
  uint64_t resident_bytes_ HF_GUARDED_BY(mutex_) = 0;
  PeriodicThread thread_;  // It is started under the mutex when it is first needed.
};

}  // namespace holdfast::snapshot
