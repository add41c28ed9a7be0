// The list of the tier's tables, with their sizes and the memory of their indexes and filters.
// Asking RocksDB for any of this takes time for each table, and many callers ask several times a
// second. The catalog answers in constant time while nothing changes.
//
// RocksDB's listeners report each file that is written, ingested or deleted. They do not report
// which files are in use, or in which level. So the catalog lists a column family again when its
// version has changed, and its answers are never older than the call.
//
// The tier's database and its rocksdb::DB share it. Any thread may call it after Attach, and a call
// may wait for RocksDB's mutex. Nothing here fails. It is private to snapshot/.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/listener.h>

#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "engine/support/mutex.h"
#include "snapshot/format/column_families.h"

namespace holdfast::snapshot {

// These sums describe one table or several. They are 0 for the tables of pieces.
struct TableContents {
  uint64_t entries = 0;
  uint64_t deletions = 0;           // They are among the entries.
  uint64_t filterable_entries = 0;  // Their column family has filters.
  uint64_t raw_bytes = 0;           // The keys and values have this size outside of a table.
  uint64_t key_bytes = 0;           // The keys are this part of it.
  uint64_t index_bytes = 0;
  uint64_t resident_bytes = 0;  // The indexes and filters take this much memory while open.
  uint64_t paged_tables = 0;
  uint64_t shrinkable_tables = 0;  // They would take less memory if paged and without filters.

  void Add(const TableContents& other);
  void Subtract(const TableContents& other);
};

class TableCatalog final : public rocksdb::EventListener {
 public:
  struct Table {
    uint64_t number = 0;
    uint64_t bytes = 0;
    int level = 0;
    bool is_compacting = false;  // This may be out of date by a tenth of a second.
    TableContents contents;
  };
  struct Sum {
    uint64_t tables = 0;
    uint64_t bytes = 0;
    TableContents contents;
  };
  // The tables of one column family that are in use.
  struct List {
    std::vector<Table> tables;
    Sum all;
    Sum newest;  // These are in level 0.
    Sum bottom;
    uint64_t largest_bytes = 0;
    uint64_t compacting_bytes = 0;
  };

  // Stands for the column family `pieces` where a function takes the index of a family.
  static constexpr size_t kPieces = kFamilies;

  // `removed_or_ingested` is called without a lock after each such event. Call this before RocksDB
  // is opened.
  void Subscribe(std::function<void()> removed_or_ingested);
  // The handles are those of all families. That of the pieces is missing in old checkpoints.
  void Attach(rocksdb::DB& database, std::span<rocksdb::ColumnFamilyHandle* const> handles);
  // Reads the properties of the tables with which the database was opened. A database that is only
  // read can do without them.
  void ReadProperties() HF_EXCLUDES(files_mutex_);

  // PieceTables lists the tables of pieces, which change too often to be listed anew.
  std::shared_ptr<const List> Of(Family family) const HF_EXCLUDES(cache_mutex_);
  uint64_t DiskBytes(size_t family) const HF_EXCLUDES(cache_mutex_);
  // The memory of all tables that RocksDB has open.
  uint64_t ReaderBytes() const HF_EXCLUDES(cache_mutex_);
  // It grows whenever a table begins or ceases to be in use.
  uint64_t Version() const;
  uint64_t VersionOf(size_t family) const;

  // These three also cover the files that are not in use yet, or not any more.
  uint64_t BytesOfFiles() const HF_EXCLUDES(files_mutex_);
  TableContents ContentsOfFiles() const HF_EXCLUDES(files_mutex_);
  bool HasPagedTables() const { return has_paged_tables_.load(); }
  // Returns true if RocksDB has finished writing the file with this name.
  bool IsFinished(std::string_view name) const HF_EXCLUDES(files_mutex_);

  const char* Name() const override { return "holdfast::TableCatalog"; }
  void OnTableFileCreated(const rocksdb::TableFileCreationInfo& info) override;
  void OnExternalFileIngested(rocksdb::DB* database,
                              const rocksdb::ExternalFileIngestionInfo& info) override;
  void OnTableFileDeleted(const rocksdb::TableFileDeletionInfo& info) override;
  void OnSubcompactionBegin(const rocksdb::SubcompactionJobInfo& info) override;

 private:
  using Clock = std::chrono::steady_clock;
  // A value is valid as long as its stamp stays the same, and at most until `expires`.
  template <typename Value>
  struct Cached {
    Value value = {};
    std::optional<uint64_t> stamp = std::nullopt;
    Clock::time_point expires = Clock::time_point::max();

    bool IsValid(uint64_t now) const { return stamp == now && Clock::now() < expires; }
  };

  struct File {
    uint64_t bytes = 0;
    TableContents contents;
  };

  uint64_t Property(size_t family, const std::string& name) const;
  List ListFamily(Family family) const HF_EXCLUDES(files_mutex_);
  void AddFile(uint64_t number, const File& file) HF_REQUIRES(files_mutex_);

  // These three do not change after Attach.
  std::function<void()> removed_or_ingested_;
  rocksdb::DB* database_ = nullptr;
  std::vector<rocksdb::ColumnFamilyHandle*> handles_;
  // They count the events that change a list without changing the version of its family.
  std::array<std::atomic<uint64_t>, kFamilies + 1> events_{};
  std::atomic<bool> has_paged_tables_{false};
  std::shared_ptr<rocksdb::Statistics> statistics_;

  // The mutexes are locked in this order. RocksDB calls no listener while it holds its own.
  mutable Mutex cache_mutex_;
  mutable std::array<Cached<std::shared_ptr<const List>>, kFamilies> lists_
      HF_GUARDED_BY(cache_mutex_);
  mutable std::array<Cached<uint64_t>, kFamilies + 1> disk_bytes_ HF_GUARDED_BY(cache_mutex_);
  mutable Cached<uint64_t> reader_bytes_ HF_GUARDED_BY(cache_mutex_);
  mutable Mutex files_mutex_;
  // The keys are the numbers of the files.
  std::unordered_map<uint64_t, File> files_ HF_GUARDED_BY(files_mutex_);
  uint64_t bytes_of_files_ HF_GUARDED_BY(files_mutex_) = 0;
  TableContents contents_of_files_ HF_GUARDED_BY(files_mutex_);
};

}  // namespace holdfast::snapshot
