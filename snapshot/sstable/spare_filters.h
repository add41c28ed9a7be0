// Keeps a second copy of the key filters of small tables of rows, in memory and in each checkpoint
// (formats.md, "Spare filters"). Every new table spans nearly all keys, so without its filter a
// damaged one would cast doubt on all older rows.
//
// The tier's repairs and its rocksdb::DB share it. Any thread may call it, and calls may use the
// disk. No error is reported, because a repair also works without a copy. It is private to
// snapshot/.
#pragma once

#include <rocksdb/env.h>
#include <rocksdb/listener.h>

#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <utility>

#include "engine/support/mutex.h"
#include "snapshot/sstable/table_layout.h"

namespace holdfast::snapshot {

class TableSwitch;

inline constexpr char kSpareFiltersFile[] = "FILTERS";  // This name is stored on disk.

class SpareFilters final : public rocksdb::EventListener {
 public:
  explicit SpareFilters(std::shared_ptr<const TableSwitch> files) : files_(std::move(files)) {}

  // Takes the filters of the tables with which the tier starts. It prefers the checkpoint's copies.
  void Load(const std::string& checkpoint, std::span<const TableFacts> tables) HF_EXCLUDES(mutex_);
  // Writes the copies for these tables into a checkpoint, unless the disk is nearly full.
  void Save(rocksdb::Env& env, const std::string& checkpoint,
            std::span<const TableFacts> tables) const HF_EXCLUDES(mutex_);
  // The result is for FilterMayHave, and is empty if there is no copy.
  std::string Find(const TableFacts& table) const HF_EXCLUDES(mutex_);

  void OnExternalFileIngested(rocksdb::DB* database,
                              const rocksdb::ExternalFileIngestionInfo& info) override;
  void OnTableFileCreated(const rocksdb::TableFileCreationInfo& info) override;
  void OnTableFileDeleted(const rocksdb::TableFileDeletionInfo& info) override;

 private:
  void CopyFromNewTable(const std::string& path, const rocksdb::TableProperties& properties)
      HF_EXCLUDES(mutex_);
  void CopyFrom(const std::string& name, TableBytes& bytes, const TableLayout& layout)
      HF_EXCLUDES(mutex_);
  void Keep(const std::string& name, std::string filter) HF_EXCLUDES(mutex_);
  void Forget(const std::string& name) HF_EXCLUDES(mutex_);

  const std::shared_ptr<const TableSwitch> files_;
  mutable Mutex mutex_;
  // The keys are the names of the tables, which RocksDB never uses again while it is open.
  std::map<std::string, std::string> filters_ HF_GUARDED_BY(mutex_);
  uint64_t bytes_ HF_GUARDED_BY(mutex_) = 0;
};

}  // namespace holdfast::snapshot
