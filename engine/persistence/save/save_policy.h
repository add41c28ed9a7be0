// Decides when a save is due, and keeps the history of saves that these decisions depend on. A save
// is a snapshot if the store has a cold tier, and a rewrite of the log otherwise.
//
// This class has no lock. The SaveScheduler owns it and uses it under its mutex. All times are
// taken from the monotonic clock.
#pragma once

#include <cstdint>
#include <optional>

#include "engine/commands/persistence.h"
#include "engine/persistence/replay/replay_estimate.h"
#include "engine/persistence/replay/replay_meter.h"
#include "engine/persistence/save/snapshot_pacer.h"

namespace holdfast {

class Core;
class DataDirectory;

// What the pending SHUTDOWN says about the final snapshot.
enum class SaveAtStop : uint8_t { kByRules, kYes, kNo };

class SavePolicy {
 public:
  // The store's counters just before a save. If the save succeeds, changes are counted from here.
  struct Baseline {
    uint64_t changes = 0;
    uint64_t dirtied_bytes = 0;
    ReplayMeter::Reading meter;
  };
  static Baseline TakeBaseline(Core& core, const DataDirectory& directory);

  SavePolicy(Core& core, const DataDirectory& directory);

  // Records the replay at startup, which shows how fast this machine replays a log.
  void RecordReplay(uint64_t commands, uint64_t bytes, int64_t took_ns);
  // One thread records both the start and the outcome of a save, and its CPU time is the save's.
  void RecordStart();
  void RecordSuccess(Baseline baseline);
  // A save that the log needs as its base is retried much sooner than any other.
  void RecordFailure(bool log_needs_base);
  // Records a save that was cancelled, or that a flush made pointless.
  void RecordAbort();
  void ForgetFailures();
  void SetSaveAtStop(SaveAtStop mode);
  SaveAtStop save_at_stop() const { return save_at_stop_; }
  // Whether the store has data that counts as saved, but that no listed checkpoint holds.
  void set_has_unlisted_data(bool has) { has_unlisted_data_ = has; }
  bool has_unlisted_data() const { return has_unlisted_data_; }
  // Whether the checkpoint of a snapshot that no client has asked for becomes the data set.
  bool ListsUnrequestedCheckpoint(bool is_for_copy) const;

  // Whether a `save` rule calls for a snapshot, or writes are refused until one succeeds.
  bool SnapshotDue() const;
  // Whether the log has grown enough to be replaced. `free_bytes` is the free disk space, if known.
  bool LogTooLong(std::optional<uint64_t> free_bytes, uint64_t longest_log) const;
  // Whether a recent failure delays the saves that the log calls for.
  bool BackingOff() const { return FailedWithin(backoff_ns_); }
  // Whether a clean stop has to take a snapshot because the data has changed.
  bool NeedsSnapshotAtStop() const;
  // Whether anything has changed since the last save, including before this process started.
  // `changes` is the store's current count of changes.
  bool HasUnsavedChanges(uint64_t changes) const;

  uint64_t successes() const { return successes_; }
  uint64_t consecutive_failures() const { return consecutive_failures_; }
  // Fills in the fields of INFO that describe the history. `running` says whether a save runs now.
  void FillFigures(uint64_t changes, bool running, commands::LogFigures& figures) const;

 private:
  void RecordEnd();
  int64_t SecondsSince(int64_t then_ns) const;
  bool FailedWithin(int64_t interval_ns) const;
  bool SavesAtStop() const;
  bool UsesSizeRule() const;
  bool ExceedsSizeRule() const;
  bool ReplayTakesTooLong() const;
  bool MayUseCpuForSnapshot() const;
  LogLength LengthOfLog(uint64_t changes) const;
  int64_t EstimatedReplayNs(uint64_t changes) const;
  SnapshotPacer::Reading ReadForPacer() const;
  uint64_t LogBytes() const;

  Core& core_;
  const DataDirectory& directory_;

  // These describe the work since the last successful save.
  int64_t last_success_ns_;
  uint64_t changes_at_save_ = 0;
  uint64_t dirtied_bytes_at_save_ = 0;
  uint64_t replayed_commands_ = 0;  // replayed at startup and still in the log
  int64_t replay_ns_ = 0;           // the time that replaying them took
  ReplayEstimate replay_estimate_;
  ReplayMeter replay_meter_;
  SnapshotPacer pacer_;

  int64_t started_ns_ = 0;  // of the current or last save
  int64_t last_duration_seconds_ = -1;
  uint64_t attempts_ = 0;
  uint64_t successes_ = 0;
  uint64_t consecutive_failures_ = 0;
  int64_t failed_at_ns_ = 0;
  int64_t backoff_ns_ = 0;

  bool has_unlisted_data_ = false;
  SaveAtStop save_at_stop_ = SaveAtStop::kByRules;
};

}  // namespace holdfast
