// BACKUP TO: takes a snapshot and copies its checkpoint to a new data directory. A store without a
// cold tier writes its keys to a base file there, and needs no log or space of its own for that.
//
// Any thread that holds no lock may run a backup. A second one is refused meanwhile, but saves and
// RDB images go on, except while a base is written. Any thread may ask for the statistics.
#pragma once

#include <atomic>
#include <string>
#include <string_view>

#include "engine/commands/persistence.h"
#include "engine/core/progress_meter.h"
#include "engine/support/mutex.h"
#include "holdfast/result.h"

namespace holdfast {

class Core;
class DataDirectory;
class DiskLimit;
class LibraryKeeper;
class SaveScheduler;

class Backup {
 public:
  Backup(Core& core, const DataDirectory& directory, SaveScheduler& scheduler, DiskLimit& disk);

  void Attach(LibraryKeeper& libraries) { libraries_ = &libraries; }

  // Blocks until the backup is complete. The message of an error is the reply to the client.
  Status Run(std::string_view target, bool partial) HF_EXCLUDES(mutex_);
  commands::BackupFigures Figures() const HF_EXCLUDES(mutex_);
  void RecordOutcome(bool succeeded, int64_t seconds) HF_EXCLUDES(mutex_);
  void ReportProgress() { progress_.Tick(); }

 private:
  Status CheckTarget(const std::string& target) const;
  Status CheckRoom(const std::string& target) const;
  Status SaveAndCopy(const std::string& target, bool partial);
  Result<uint64_t> WriteBase(const std::string& path);
  Result<bool> TryWriteBase(const std::string& path, uint64_t id);
  Status CheckNotClosing() const;
  Status CheckWhole(const std::string& checkpoint) const;

  Core& core_;
  const DataDirectory& directory_;
  SaveScheduler& scheduler_;
  DiskLimit& disk_;
  LibraryKeeper* libraries_ = nullptr;
  ProgressMeter progress_;
  std::atomic<bool> running_{false};
  mutable Mutex mutex_;
  // Only the members that describe finished backups are used.
  commands::BackupFigures history_ HF_GUARDED_BY(mutex_);
};

}  // namespace holdfast
