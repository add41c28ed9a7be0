// Runs the maintenance thread, which performs one save at a time and turns the log on and off. A
// save is a snapshot if the store has a cold tier, and a rewrite of the log otherwise. The
// SavePolicy says when a save is due, and the SaveRunner carries it out.
//
// A command may hold shard locks (inside EXEC, for example), so it only records a request here. The
// requests and the thread's progress form one state machine under one mutex. No shard is locked and
// no save runs while that mutex is held. Any thread may call the methods, except where noted. The
// caller of a method that waits for a save must hold no shard lock.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <thread>

#include "engine/commands/persistence.h"
#include "engine/persistence/save/log_rewrite.h"
#include "engine/persistence/save/save_policy.h"
#include "engine/persistence/save/save_runner.h"
#include "engine/support/mutex.h"
#include "holdfast/clock.h"
#include "holdfast/result.h"

namespace holdfast {

class Core;
class DataDirectory;
class DiskGuard;

// Says why a save is made. A save that serves several requests has the greatest value.
enum class SaveOrigin : uint8_t {
  kServer,
  kRule,
  kLogLength,
  kLogTurnedOn,
  kFlush,
  kCluster,
  kReplication,
  kExport,
  kBackup,
  kDiskLimit,
  kFullDisk,
  kRepair,
  kShutdown,
  kClientRewrite,  // BGREWRITEAOF or COMPACT
  kClientSave,     // SAVE or BGSAVE
};

class SaveScheduler {
 public:
  // A moment in the history of the store's changes.
  struct Mark {
    uint64_t log_position = 0;
    uint64_t saves_begun = 0;
  };

  // While one of these exists, snapshots are taken for an export or a backup. In a store without
  // persistence, they then leave what a client has saved alone.
  class Copying {
   public:
    explicit Copying(SaveScheduler& scheduler) : copies_(scheduler.copies_) { ++copies_; }
    ~Copying() { --copies_; }
    Copying(const Copying&) = delete;
    Copying& operator=(const Copying&) = delete;

   private:
    std::atomic<int>& copies_;
  };

  // The constructor only stores `disk_guard`, which may be constructed later.
  SaveScheduler(Core& core, DataDirectory& directory, SaveRunner& runner, DiskGuard* disk_guard);

  // The thread that opens the store calls the next three methods.
  void RecordReplay(uint64_t commands, uint64_t bytes, int64_t took_ns) HF_EXCLUDES(mutex_);
  // Takes the snapshot that completes an import, on the calling thread. To cancel it, another
  // thread sets `cancelled` and then calls CancelImportSnapshot.
  Result<RewriteOutcome> RunImportSnapshot(const std::atomic<bool>& cancelled) HF_EXCLUDES(mutex_);
  // Starts the maintenance thread. `log_enabled` says whether the log has been opened.
  Status Start(bool log_enabled) HF_EXCLUDES(mutex_);
  void CancelImportSnapshot() HF_EXCLUDES(mutex_);

  // BGREWRITEAOF and BGSAVE request the same save. They return Redis's replies.
  Result<std::string> StartRewrite() HF_EXCLUDES(mutex_);
  Result<std::string> StartSave(bool schedule, SaveOrigin origin = SaveOrigin::kServer)
      HF_EXCLUDES(mutex_);
  // Requests a save and waits for it. Returns kBusy if another save is running or requested.
  Status Save(SaveOrigin origin = SaveOrigin::kServer) HF_EXCLUDES(mutex_);
  // Like Save, but waits for other saves first, because they may lack the latest changes.
  Status SaveAfterOthers(SaveOrigin origin = SaveOrigin::kServer) HF_EXCLUDES(mutex_);
  // Requests a save if the last one ran out of disk space, and forgets that failure meanwhile.
  void RetryAfterDiskFull() HF_EXCLUDES(mutex_);
  // The data set on disk is no longer whole, so a stop has to save it. With `saves_now`, a save is
  // also requested, unless one is under way or has just failed.
  void NoteLostFiles(bool saves_now) HF_EXCLUDES(mutex_);
  // Waits for the save that has been requested, or else for the one that is running.
  void AwaitSaves() HF_EXCLUDES(mutex_);
  // Makes the thread check for a due save without waiting for the end of its pause.
  void PollNow() HF_EXCLUDES(mutex_);
  // CONFIG SET appendonly. The configuration's lock serializes the calls.
  Status SetLogEnabled(bool enabled) HF_EXCLUDES(mutex_);
  // Keeps saves from starting, for a caller that walks the keyspace itself. Returns false if
  // another caller does so already. A save that has started goes on while SaveIsRunning is true.
  bool TrySuspendSaves() HF_EXCLUDES(mutex_);
  bool SaveIsRunning() const HF_EXCLUDES(mutex_);
  void ResumeSaves() HF_EXCLUDES(mutex_);

  // Whether SHUTDOWN SAVE can be honored. It is accepted while the store is loading.
  bool CanSaveAtStop() const HF_EXCLUDES(mutex_);
  // Whether there may be changes that only a save can persist, because no complete log has them.
  bool MayHaveUnloggedChanges() const HF_EXCLUDES(mutex_);
  void SetSaveAtStop(SaveAtStop mode) HF_EXCLUDES(mutex_);
  SaveAtStop save_at_stop() const HF_EXCLUDES(mutex_);
  // Saves until a stop would lose nothing. Returns false if a save fails.
  bool SaveUnloggedChanges() HF_EXCLUDES(mutex_);
  // Makes the threads that wait for a save, or copy a backup, give up soon.
  void ReleaseWaiters() HF_EXCLUDES(mutex_);
  // Takes the final save if one is needed, and joins the thread, which must be running. Returns an
  // error if changes remain unsaved. The thread that closes the store calls this and `running`.
  Status Stop() HF_EXCLUDES(mutex_);
  bool running() const { return thread_.joinable(); }

  // The synced position of the log, or nothing while no log holds the whole data set.
  std::optional<uint64_t> SyncedPosition() const HF_EXCLUDES(mutex_);
  Mark TakeMark() const HF_EXCLUDES(mutex_);
  // Whether the changes before the mark survive a power failure, in the log or in a save.
  bool IsDurable(const Mark& mark) const HF_EXCLUDES(mutex_);
  // Whether a save that began after the mark has run out of disk space.
  bool RanOutOfSpaceSince(const Mark& mark) const HF_EXCLUDES(mutex_);
  // Fills in the fields of INFO that describe saves and whether the log is on.
  void FillFigures(commands::LogFigures& figures) const HF_EXCLUDES(mutex_);
  bool HasUnsavedChanges() const HF_EXCLUDES(mutex_);
  // See SavePolicy::has_unlisted_data.
  void NoteUnlistedData() HF_EXCLUDES(mutex_);
  bool HasUnlistedData() const HF_EXCLUDES(mutex_);
  bool LastSaveFailed() const HF_EXCLUDES(mutex_);

  // The remaining accessors take no lock.
  const std::atomic<bool>& closing() const { return closing_; }
  UnixMs last_save_ms() const { return last_save_ms_.load(std::memory_order_relaxed); }
  // Whether the last save was a snapshot and failed.
  bool SnapshotsFail() const { return snapshots_fail_.load(std::memory_order_relaxed); }
  // Whether the last save ran out of disk space.
  bool DiskWasFull() const { return disk_was_full_.load(std::memory_order_relaxed); }
  // How many times the maintenance thread has checked for work.
  uint64_t polls() const { return polls_.load(std::memory_order_acquire); }

 private:
  enum class Task : uint8_t { kNone, kSave, kTurnLogOff, kStop };
  // After a stop request, the thread makes at most one attempt at a final save.
  enum class Phase : uint8_t { kServing, kStopRequested, kFinalSaveStarted };

  Status StartMaintenance();
  void RunMaintenance() HF_EXCLUDES(mutex_);
  Task WaitForTask(std::optional<uint64_t> free_bytes, uint64_t longest_log) HF_REQUIRES(mutex_);
  bool HasUrgentTask() const HF_REQUIRES(mutex_);
  void RunSave(SaveOptions options) HF_EXCLUDES(mutex_);
  void RecordOutcome(const Result<RewriteOutcome>& outcome, SavePolicy::Baseline baseline,
                     const std::string& summary) HF_REQUIRES(mutex_);
  Status CheckCanSave() const HF_REQUIRES(mutex_);
  Result<std::string> RequestBackgroundSave(bool schedule, SaveOrigin origin) HF_REQUIRES(mutex_);
  bool RequestSave(SaveOrigin origin) HF_REQUIRES(mutex_);
  Result<std::unique_ptr<BackgroundRewrite>> MakeSave(const SaveOptions& options);
  Status OpenLog() HF_EXCLUDES(mutex_);
  bool LacksFiles() const HF_REQUIRES(mutex_);
  bool LogNeedsBase() const HF_REQUIRES(mutex_);
  bool StopWouldLoseChanges() const HF_REQUIRES(mutex_);
  bool Saving() const HF_REQUIRES(mutex_) { return current_save_ != nullptr || save_requested_; }
  bool Stopping() const HF_REQUIRES(mutex_) { return phase_ != Phase::kServing; }

  Core& core_;
  DataDirectory& directory_;
  SaveRunner& runner_;
  DiskGuard* const disk_guard_;
  std::thread thread_;
  std::atomic<int> copies_{0};

  mutable Mutex mutex_;
  CondVar changed_;  // wakes both the maintenance thread and the threads that wait for a save
  SavePolicy policy_ HF_GUARDED_BY(mutex_);
  Phase phase_ HF_GUARDED_BY(mutex_) = Phase::kServing;
  bool log_enabled_ HF_GUARDED_BY(mutex_) = false;  // the value of appendonly; the log follows it
  bool save_requested_ HF_GUARDED_BY(mutex_) = false;
  SaveOrigin requested_by_ HF_GUARDED_BY(mutex_) = SaveOrigin::kServer;
  bool keeps_all_values_ HF_GUARDED_BY(mutex_) = false;  // The requested save rejects no value.
  // The thread has chosen to save. This is set before `current_save_` is.
  bool busy_ HF_GUARDED_BY(mutex_) = false;
  BackgroundRewrite* current_save_ HF_GUARDED_BY(mutex_) = nullptr;
  bool opening_log_ HF_GUARDED_BY(mutex_) = false;  // no save may start meanwhile
  bool polls_now_ HF_GUARDED_BY(mutex_) = false;
  bool suspended_ HF_GUARDED_BY(mutex_) = false;
  // Saves are numbered from 1 in the order in which they begin.
  uint64_t saves_begun_ HF_GUARDED_BY(mutex_) = 0;
  uint64_t last_successful_save_ HF_GUARDED_BY(mutex_) = 0;
  uint64_t last_save_without_space_ HF_GUARDED_BY(mutex_) = 0;
  // This save or a later one has to succeed, because files of the data set are missing.
  uint64_t save_for_lost_files_ HF_GUARDED_BY(mutex_) = 0;

  // These are written under the mutex and read without it.
  std::atomic<bool> closing_{false};
  std::atomic<bool> snapshots_fail_{false};
  std::atomic<bool> disk_was_full_{false};
  std::atomic<UnixMs> last_save_ms_;
  std::atomic<uint64_t> polls_{0};
};

}  // namespace holdfast
