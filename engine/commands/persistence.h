// What commands ask of the log and the life of the store; the engine implements it. A store without
// a log answers "not enabled" where Redis would. Any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "holdfast/clock.h"
#include "holdfast/result.h"

namespace holdfast::commands {

class DamageControl;

// The figures of BACKUP TO since the store was opened.
struct BackupFigures {
  bool in_progress = false;
  double current_percent = 0;
  int64_t current_seconds = -1;
  int64_t seconds_left = -1;  // It is -1 unless a backup is running and its speed is known.
  bool last_ok = true;
  int64_t last_seconds = -1;   // This is the duration of the last attempt.
  UnixMs last_success_ms = 0;  // It is 0 until a backup has succeeded.
  uint64_t successes = 0;
  uint64_t failures = 0;
};

// The figures of INFO persistence. What Redis does by two names (BGSAVE, BGREWRITEAOF) is one thing
// here, a snapshot or in a store without a cold tier a rewrite of the log, and has the same
// figures.
struct LogFigures {
  bool enabled = false;
  bool complete = false;  // it holds the data set: one that is being turned on does not yet
  bool rewrite_in_progress = false;
  bool rewrite_scheduled = false;
  int64_t last_rewrite_seconds = -1;
  int64_t current_rewrite_seconds = -1;
  uint64_t failed_rewrites = 0;  // since the last that succeeded
  bool last_write_ok = true;
  uint64_t current_bytes = 0;
  uint64_t base_bytes = 0;      // at the last rewrite or start
  uint64_t pending_bytes = 0;   // reserved, not yet written
  uint64_t unsynced_bytes = 0;  // written, not yet synced
  uint64_t delayed_syncs = 0;
  uint64_t syncs = 0;
  uint64_t rewrites = 0;
  uint64_t changes_since_save = 0;
  uint64_t dirtied_bytes_since_save = 0;  // They are counted only near a disk limit.
  uint64_t replay_ms = 0;                 // the estimate of what a start would need now
  bool save_scheduled = false;
  bool dump_failed = false;  // The last SAVE or BGSAVE has left `dbfilename` out of date.
  uint64_t disk_bytes = 0;   // of the log, the checkpoints and the tier, when last looked at
  bool disk_full = false;    // more than max-disk, or than the volume can take
  uint64_t disk_limit_bytes = 0;
  uint64_t disk_reserve_bytes = 0;
  UnixMs history_earliest_ms = 0;  // It is 0 if no earlier time can be restored.
  uint64_t history_bytes = 0;
  // These describe the compactions of the whole tier that COMPACT or a disk limit starts.
  bool compaction_in_progress = false;
  double compaction_percent = 0;
  uint64_t compactions = 0;
  // The keys in memory at the point of the running save, and how many of them it has passed.
  uint64_t save_keys_total = 0;
  uint64_t save_keys_processed = 0;
  BackupFigures backup;
};

// What a command is told that cannot run before the log is read.
inline constexpr char kLoadingText[] = "LOADING Redis is loading the dataset in memory";

struct LoadFigures {
  bool loading = false;
  UnixMs started_ms = 0;
  int64_t elapsed_seconds = 0;
  uint64_t total_bytes = 0;
  uint64_t loaded_bytes = 0;
  uint64_t rdb_keys = 0;          // of those, from an RDB file
  uint64_t rdb_keys_expired = 0;  // left out
  // An estimate from the recent speed. Without one, INFO uses the average speed.
  std::optional<uint64_t> seconds_left = std::nullopt;
};

struct ShutdownRequest {
  bool save = false;
  bool nosave = false;
  bool now = false;
  bool force = false;
};

class Persistence {
 public:
  virtual ~Persistence() = default;
  virtual LogFigures Log() const = 0;
  virtual LoadFigures Load() const = 0;
  virtual UnixMs LastSaveMs() const = 0;
  // BGREWRITEAOF: what to answer ("Background append only file rewriting started"), or the error.
  virtual Result<std::string> StartRewrite() = 0;
  // BGSAVE: the same.
  virtual Result<std::string> StartSave(bool schedule) = 0;
  // SAVE: the same, and waits for its end. The caller holds no locks.
  virtual Status Save() = 0;
  // FLUSHALL requests a snapshot under its locks, and may wait for it once it has released them.
  virtual void StartSaveAfterFlush() = 0;
  virtual void AwaitSaves() = 0;
  // BACKUP TO: a snapshot, then a copy of its checkpoint as a data directory of its own. Waits for
  // all of it; the caller holds no locks. The error's message is the reply.
  // Only a `partial` backup may have damaged keys.
  virtual Status BackUp(std::string_view directory, bool partial) = 0;
  // It is null if the store has no cold tier.
  virtual DamageControl* damage() = 0;
  // COMPACT: frees the disk space of deleted data, and waits for that. The caller holds no locks.
  virtual Status Compact() = 0;
  // CONFIG SET appendonly, at run time.
  virtual Status SetLogEnabled(bool enabled) = 0;
  // CONFIG SET appendfsync.
  virtual void LogPolicyChanged() = 0;
  // DEBUG RELOAD and LOADAOF: empties memory, so that everything comes from the disk: from the log,
  // or with a tier, of which a checkpoint is made first if `save`, from there. Takes the gate
  // itself, or waits: the caller holds no locks.
  virtual Status Reload(bool save) = 0;
  // WAITAOF: what a crash of the machine leaves, as a position of the log. Nothing while there is
  // no log that holds the data set.
  virtual std::optional<uint64_t> SyncedPosition() const = 0;
  // A client waits for that position to move.
  virtual void RequestSync() = 0;
  // DEBUG SPILL: moves every key to the tier, whatever memory there is. The caller holds no locks.
  virtual Status SpillAll() = 0;
  // Asks whoever runs the store to stop. False if no one listens (embedded), or if what no log has
  // could not be saved: then the store goes on.
  virtual bool RequestShutdown(const ShutdownRequest& request) = 0;
  // True: the above may wait for a snapshot or for replicas. The caller of both holds no locks.
  virtual bool ShutdownSaves(const ShutdownRequest& request) const = 0;
  virtual bool AbortShutdown() = 0;
  // Nothing hinders any write now. For commands that read, and leave out what they would note down.
  virtual bool AdmitsWrites() const = 0;
};

}  // namespace holdfast::commands
