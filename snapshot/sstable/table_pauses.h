// Keeps compactions from writing the same megabytes again and again while one of their tables is
// damaged. RocksDB repeats a failed compaction every second, and each attempt runs until it reaches
// the damage. So for a growing time after such a failure, an automatic compaction that includes the
// table is not allowed to create a file, and fails at once.
//
// The tier's database and its rocksdb::DB share it. Any thread may call it, and no call waits. It
// is private to snapshot/.
#pragma once

#include <rocksdb/file_system.h>
#include <rocksdb/listener.h>

#include <chrono>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <thread>

#include "engine/support/mutex.h"

namespace holdfast::snapshot {

class TablePauses final : public rocksdb::EventListener {
 public:
  // Returns the disk on which the paused compactions fail.
  static std::shared_ptr<rocksdb::FileSystem> Enforce(
      std::shared_ptr<const TablePauses> pauses, const std::shared_ptr<rocksdb::FileSystem>& disk);

  const char* Name() const override { return "holdfast::TablePauses"; }
  void OnCompactionBegin(rocksdb::DB* database, const rocksdb::CompactionJobInfo& job) override;
  void OnCompactionCompleted(rocksdb::DB* database, const rocksdb::CompactionJobInfo& job) override;
  void OnTableFileDeleted(const rocksdb::TableFileDeletionInfo& table) override;

  // The table has been repaired.
  void End(const std::string& name);
  bool RefusesThisThread() const;

 private:
  using Clock = std::chrono::steady_clock;
  struct Pause {
    std::chrono::seconds next{0};
    Clock::time_point until;
  };

  mutable Mutex mutex_;
  std::map<std::string, Pause> pauses_ HF_GUARDED_BY(mutex_);
  // A compaction creates its files on the thread on which it begins.
  std::set<std::thread::id> refused_ HF_GUARDED_BY(mutex_);
};

}  // namespace holdfast::snapshot
