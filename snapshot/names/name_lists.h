// Keeps a name list beside each table of rows, for as long as the lists are much smaller than the
// tables and the disk has room for them (storage.md, "Name lists"). A new table gets its list while
// it is written. The thread `cold-names` builds the missing ones once a reader has lacked one.
//
// The tier's database and its rocksdb::DB share it. One thread at a time calls Open, Review and
// Stop, and any thread may call the others. No error is reported, because the tables answer
// whatever the lists cannot. It is private to snapshot/.
#pragma once

#include <rocksdb/listener.h>
#include <rocksdb/table_properties.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "engine/support/mutex.h"
#include "engine/support/periodic_thread.h"
#include "snapshot/names/name_view.h"

namespace holdfast::snapshot {

struct RocksHandles;

class NameLists final : public rocksdb::EventListener {
 public:
  // The tables of rows need `least_table_bytes` in all to get lists.
  NameLists(RocksHandles& rocks, const RowCodec& codec, uint64_t least_table_bytes);

  // Every table of rows has to be written with these.
  std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> Collectors();
  // Once RocksDB is open, this takes over the lists that match its tables, and removes the others.
  void Open() HF_EXCLUDES(mutex_);
  void Stop() { builder_.Stop(); }

  // The next Review removes the lists if they need more of the disk.
  void SetBudget(uint64_t bytes) { budget_bytes_.store(bytes); }
  // Call it about once a second. A repair changes a table under its name, so a tier that has met
  // damage keeps no lists.
  void Review(bool has_met_damage) HF_EXCLUDES(mutex_);

  // The result has all tables that were ingested before the call. It is null without lists.
  std::shared_ptr<const NameView> View() HF_EXCLUDES(mutex_);
  // A reader has asked RocksDB, because a list was missing or broken.
  void NoteMissing() { is_missed_.store(true); }
  uint64_t disk_bytes() const { return disk_bytes_.load(); }
  uint64_t memory_bytes() const { return memory_bytes_.load(); }

  const char* Name() const override { return "holdfast::NameLists"; }
  void OnTableFileCreated(const rocksdb::TableFileCreationInfo& info) override;
  void OnExternalFileIngested(rocksdb::DB* database,
                              const rocksdb::ExternalFileIngestionInfo& info) override;
  void OnTableFileDeleted(const rocksdb::TableFileDeletionInfo& info) override;

 private:
  class Collector;
  class CollectorFactory;
  using Steady = std::chrono::steady_clock;
  // A finished file that belongs to no table yet.
  struct Draft {
    std::string path;
    NameList::Index index;
  };

  rocksdb::FileSystem& disk() const;
  std::unique_ptr<NameListWriter> NewWriter();
  std::optional<std::string> PathOfList(const std::string& table,
                                        const NameList::Index& index) const;
  uint64_t KeepDraft(Draft draft) HF_EXCLUDES(mutex_);
  void AdoptDraftOf(const std::string& table_path, const rocksdb::TableProperties& properties)
      HF_EXCLUDES(mutex_);
  void Adopt(const std::string& table, Draft draft) HF_REQUIRES(mutex_);
  void Remove(const std::string& table) HF_REQUIRES(mutex_);
  PeriodicThread::Duration BuildOne() HF_EXCLUDES(mutex_);

  RocksHandles& rocks_;
  const RowCodec& codec_;
  const uint64_t least_table_bytes_;
  std::atomic<uint64_t> budget_bytes_{UINT64_MAX};
  std::atomic<bool> keeps_lists_{false};  // It changes under the mutex.
  std::atomic<bool> is_missed_{false};
  std::atomic<uint64_t> disk_bytes_{0};
  std::atomic<uint64_t> memory_bytes_{0};
  std::atomic<Steady::time_point> pause_end_{};  // Until then, no table is read for its list.

  Mutex mutex_;
  // The keys are the names of the tables.
  std::map<std::string, std::shared_ptr<const NameList>> lists_ HF_GUARDED_BY(mutex_);
  std::map<uint64_t, Draft> drafts_ HF_GUARDED_BY(mutex_);
  uint64_t last_draft_ HF_GUARDED_BY(mutex_) = 0;
  std::shared_ptr<const NameView> view_ HF_GUARDED_BY(mutex_);  // It is null after a change.
  uint64_t version_of_view_ HF_GUARDED_BY(mutex_) = 0;
  PeriodicThread builder_;
};

}  // namespace holdfast::snapshot
