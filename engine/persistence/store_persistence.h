// The persistence of one store. This facade owns the parts, opens and closes them in order, and
// forwards the requests of commands to them. It has no state of its own.
//
//   DataDirectory   the directory lock, the manifest, the cold tier's files and the log writer
//   CheckpointOrder lets an RDB image follow a snapshot and pin its checkpoint
//   ProgressMeter   follows the running save, for the server's log and INFO
//   SaveRunner      carries out a snapshot or a log rewrite, and turns the log on and off
//   SaveScheduler   the maintenance thread and the requests to it; its SavePolicy says what is due
//   DiskGuard       refuses writes, or frees space, when snapshots fail or the disk is full
//   DamageRepair    scrubs the cold tier, and rebuilds or gives up the keys that damage has cost
//   Recovery        replay and import
//   SyncFile        the RDB file of a full synchronization, until its data is durable
//   Backup          BACKUP TO
//   RdbImageWriter  the contents of the running store as an RDB file
//   DumpFile        the RDB file `dbfilename`
//   ClientSaves     SAVE and BGSAVE, which leave that file current or absent
//   UseRecorder     saves what eviction knows about the keys, for the next start
//   Shutdown        SHUTDOWN and the stop signals
//
// The Store owns it. Any thread may call the methods, except where noted.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "engine/commands/persistence.h"
#include "engine/core/progress_meter.h"
#include "engine/persistence/damage_repair.h"
#include "engine/persistence/directory/data_directory.h"
#include "engine/persistence/disk/disk_guard.h"
#include "engine/persistence/missing_files.h"
#include "engine/persistence/recovery.h"
#include "engine/persistence/save/backup.h"
#include "engine/persistence/save/checkpoint_order.h"
#include "engine/persistence/save/client_saves.h"
#include "engine/persistence/save/dump_file.h"
#include "engine/persistence/save/rdb_image.h"
#include "engine/persistence/save/rdb_image_writer.h"
#include "engine/persistence/save/save_runner.h"
#include "engine/persistence/save/save_scheduler.h"
#include "engine/persistence/shutdown.h"
#include "engine/persistence/sync_file.h"
#include "engine/persistence/use_recorder.h"
#include "holdfast/clock.h"
#include "holdfast/result.h"
#include "memtable/key.h"

namespace holdfast {

class ColdTier;
class Core;
class Execution;
class HotListing;

class StorePersistence final : public commands::Persistence {
 public:
  explicit StorePersistence(Core& core);

  // One thread opens the store by calling the next four methods in order.
  // Locks the data directory and returns the hash seed for the keyspace.
  // See DataDirectory::BorrowCheckpoint for the path, which is normally empty.
  Result<memtable::HashSeed> OpenDirectory(const std::string& borrowed_checkpoint);
  // Needs the keyspace. Returns null if the store has no cold tier.
  Result<std::unique_ptr<ColdTier>> OpenTier();
  // `hot_listing` is null if the store has no cold tier.
  void Attach(Execution& execution, HotListing* hot_listing);
  Status Recover();
  // Makes Recover return kUnavailable if it is still reading or importing.
  void CancelRecovery() { recovery_.Cancel(); }
  // Set the handler before the store serves. It must stay valid until Close.
  void set_shutdown_handler(Shutdown::Handler handler) {
    shutdown_.set_handler(std::move(handler));
  }

  // The next three methods close the store, in order. They may be repeated, and they may follow a
  // failed start.
  // Makes the threads that wait for a save, copy a backup or write an RDB image give up soon.
  void LetWaitersGo() {
    scheduler_.ReleaseWaiters();
    damage_repair_.Cancel();
  }
  // Takes the final save, then syncs and closes the log. No thread may append to it any more.
  Status Close();
  void UnlockDirectory() { directory_.Unlock(); }

  // The store holds changes that must not be saved, so Close takes no final snapshot.
  void SkipFinalSave() {
    scheduler_.SetSaveAtStop(SaveAtStop::kNo);
    use_recorder_.Disable();
  }

  // Blocks until the file is complete. The caller must hold no lock. See rdb_image_writer.h.
  Result<RdbImage> WriteRdbImage(const RdbImageRequest& request) {
    return rdb_image_writer_.Write(request);
  }

  // Unlike StartSave and Save, these two leave `dbfilename` alone.
  Result<std::string> StartSnapshot(bool schedule) {
    return scheduler_.StartSave(schedule, SaveOrigin::kCluster);
  }
  Status TakeSnapshot() { return scheduler_.Save(SaveOrigin::kClientSave); }
  // CONFIG SET calls this before it sets `save` rules.
  Status KeepPrivateFolder() { return directory_.KeepPrivateFolder(); }

  // Counts a backup that `cluster backup` has collected.
  void RecordBackup(bool succeeded, int64_t seconds) { backup_.RecordOutcome(succeeded, seconds); }
  // Logs the progress of a load, a save or a backup that takes long, and follows the RDB file. A
  // timer calls this.
  void ReportProgress();

  const DataDirectory& directory() const { return directory_; }
  const SaveScheduler& scheduler() const { return scheduler_; }
  DiskGuard& disk_guard() { return disk_guard_; }
  DamageRepair& damage_repair() { return damage_repair_; }
  MissingFiles& missing_files() { return missing_files_; }
  SyncFile& sync_file() { return sync_file_; }
  UseRecorder& use_recorder() { return use_recorder_; }

  commands::LogFigures Log() const override;
  commands::LoadFigures Load() const override { return recovery_.Progress(); }
  UnixMs LastSaveMs() const override { return client_saves_.LastSaveMs(); }
  Result<std::string> StartRewrite() override { return scheduler_.StartRewrite(); }
  void StartSaveAfterFlush() override {
    static_cast<void>(scheduler_.StartSave(/*schedule=*/true, SaveOrigin::kFlush));
  }
  void AwaitSaves() override { scheduler_.AwaitSaves(); }
  Result<std::string> StartSave(bool schedule) override;
  Status Save() override;
  Status BackUp(std::string_view directory, bool partial) override {
    const SaveScheduler::Copying copying(scheduler_);
    return backup_.Run(directory, partial);
  }
  commands::DamageControl* damage() override {
    return directory_.has_tier() ? &damage_repair_ : nullptr;
  }
  Status Compact() override { return disk_guard_.limit().Compact(); }
  Status SetLogEnabled(bool enabled) override;
  void LogPolicyChanged() override { directory_.ApplySyncPolicy(); }
  Status Reload(bool save) override;
  std::optional<uint64_t> SyncedPosition() const override { return scheduler_.SyncedPosition(); }
  void RequestSync() override;
  Status SpillAll() override;
  bool RequestShutdown(const commands::ShutdownRequest& request) override {
    return shutdown_.Request(request);
  }
  bool ShutdownSaves(const commands::ShutdownRequest& request) const override {
    return shutdown_.MayWait(request);
  }
  bool AbortShutdown() override { return shutdown_.Abort(); }
  bool AdmitsWrites() const override;

 private:
  Core& core_;
  // Each part uses only the parts above it, except that the scheduler reports the outcome of each
  // save to the disk guard, and a snapshot calls the damage repair. Close joins their threads
  // before any of them is destroyed.
  DataDirectory directory_;
  CheckpointOrder checkpoint_order_;
  ProgressMeter save_progress_;
  SaveRunner runner_;
  SaveScheduler scheduler_;
  DiskGuard disk_guard_;
  DamageRepair damage_repair_;
  MissingFiles missing_files_;
  Recovery recovery_;
  SyncFile sync_file_;
  Backup backup_;
  RdbImageWriter rdb_image_writer_;
  DumpFile dump_file_;
  ClientSaves client_saves_;
  UseRecorder use_recorder_;
  Shutdown shutdown_;
};

}  // namespace holdfast
