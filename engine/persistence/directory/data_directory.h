// The data directory of a store and what is open in it: the directory lock, the manifest, the
// checkpoint that the store started from, the cold tier and the log writer.
//
// This class has no lock. The thread that opens the store fills it in, and the thread that closes
// the store empties it. In between, only OpenLogAtRunTime changes it, and the SaveScheduler keeps
// saves from running during that call. The catalog of a store with a cold tier is never replaced
// while it serves, so backups and RDB images may use it at any time.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "engine/persistence/directory/held_file.h"
#include "engine/persistence/directory/private_folder.h"
#include "holdfast/file_system.h"
#include "holdfast/result.h"
#include "memtable/key.h"
#include "snapshot/checkpoint/checkpoint.h"

namespace holdfast {

namespace aof {
class LogFront;
class LogWriter;
class ReserveFile;
struct LogEnd;
struct LogLocation;
struct Manifest;
}  // namespace aof

namespace config {
class Config;
}

class ColdTier;
class Core;
class LogCatalog;

class DataDirectory {
 public:
  static constexpr char kLockName[] = "holdfast.lock";
  static constexpr char kReserveName[] = "holdfast.reserve";
  static constexpr char kUseRecordName[] = "holdfast.usage";

  explicit DataDirectory(Core& core);
  ~DataDirectory();
  DataDirectory(const DataDirectory&) = delete;
  DataDirectory& operator=(const DataDirectory&) = delete;

  // Returns an error if the configured directory is not writable and holds no data set. If it does
  // hold one, the result is ok, because the store must then fail rather than start without it.
  static Status CheckWritable(FileSystem& files, const config::Config& config);

  // Locks the directory and reads the manifest, if the store has a log or a cold tier.
  Status Open();
  // Makes the store start from a checkpoint outside the directory. Call it before ChooseSeed.
  void UseImportedCheckpoint(snapshot::RecoveryPoint checkpoint);
  // Does the same for a temporary store, which neither verifies nor imports the checkpoint. Its
  // tier repairs the tables that are missing or cannot be opened.
  Status BorrowCheckpoint(const std::string& path);
  // Returns the hash seed of the data set, or a random one if the store persists nothing.
  memtable::HashSeed ChooseSeed();
  // Returns that seed as a manifest has it.
  aof::HashKey HashKey() const;
  // Opens the cold tier at the recovery point. Returns null if the store has no tier. The keyspace
  // must exist, and the caller keeps the tier alive for as long as this object is used.
  Result<std::unique_ptr<ColdTier>> OpenTier();
  // Replaces the imported recovery point with the checkpoint that the import has written.
  Status UseOwnCheckpoint();
  // Writes the manifest and removes what an earlier process left behind. Call it after the replay.
  Status FinishRecovery();
  // Continues the log at `end`, and starts logging changes.
  Status OpenLog(const aof::LogEnd& end);
  // Logs changes to the log of a cluster node instead.
  void UseLog(aof::LogFront& log);

  // Call it before persistence is turned on at run time. See private_folder.h.
  Status KeepPrivateFolder() { return is_private_ ? private_folder_.Keep() : Status(); }
  // Opens a log writer for a store that was started without one. Changes are not logged yet.
  Status OpenLogAtRunTime();
  // Keeps new log files out of the manifest on disk until their base is complete.
  Status WithholdLog();
  // Returns an error if the configured path no longer leads to this store's own files, because
  // somebody has moved them or put others in their place. Every save begins with this check.
  Status CheckOwnership() const;
  // Creates the log directory again if somebody has removed only that. A save has to follow.
  Status RecreateLogDirectory() const;
  // Passes the current value of appendfsync to the log writer.
  void ApplySyncPolicy();

  // Flushes, syncs and closes the log. No thread may append to it any more.
  Status CloseLog();
  void Unlock();

  // Reads the manifest on disk again.
  Result<aof::LogLocation> Locate() const;
  std::string LogDirectory() const;
  std::string TierDirectory() const;
  std::string UseRecordPath() const;
  // Returns whether `path` is inside the data or the log directory, after resolving links.
  bool Contains(const std::string& path) const;
  // Returns the path of the recovery point's list of hot keys, or an empty string if there is none.
  std::string HotListPath() const;
  // Returns the number of the first log frame that recovery replays.
  uint64_t FirstFrame() const { return recovery_point_ ? recovery_point_->first_frame : 1; }

  // The location and the catalog are null while the store persists nothing.
  const aof::LogLocation* location() const { return location_.get(); }
  LogCatalog* catalog() const { return catalog_.get(); }
  // The writer is null until the log is first turned on. It stays when the log is turned off.
  aof::LogWriter* writer() const { return writer_.get(); }
  // It is open while the directory is locked, if the directory is on the machine's file system.
  aof::ReserveFile& reserve() const { return *reserve_; }
  ColdTier* tier() const { return tier_; }
  bool has_tier() const { return tier_ != nullptr; }
  // Returns whether the store was opened in a private folder.
  bool is_private() const { return is_private_; }
  // Returns whether the log was written by Redis and Holdfast has never opened it before.
  bool has_redis_log() const { return has_redis_log_; }
  const std::optional<snapshot::RecoveryPoint>& recovery_point() const { return recovery_point_; }

 private:
  Status RefuseCheckpointAsDirectory() const;
  Status Lock(std::chrono::milliseconds timeout);
  Status ChooseData();
  Status ReadLocation();
  void OpenReserve();
  void AdoptSingleFile();
  void MakeCatalog(aof::Manifest manifest, bool written);
  Status RestoreKeyCounts();
  Status ReplaceCatalog();
  Status CreateLog();
  Status OpenWriter(const aof::LogEnd& end);

  Core& core_;
  PrivateFolder private_folder_{core_};
  bool is_private_ = false;
  ColdTier* tier_ = nullptr;
  memtable::HashSeed seed_;
  bool has_redis_log_ = false;
  bool borrows_checkpoint_ = false;
  std::optional<snapshot::RecoveryPoint> recovery_point_;
  // The order matters: the writer uses the catalog, and the lock is released last.
  std::unique_ptr<FileLock> lock_;
  HeldFile lock_file_;
  const std::unique_ptr<aof::ReserveFile> reserve_;
  std::unique_ptr<aof::LogLocation> location_;
  std::unique_ptr<LogCatalog> catalog_;
  std::unique_ptr<aof::LogWriter> writer_;
};

}  // namespace holdfast
