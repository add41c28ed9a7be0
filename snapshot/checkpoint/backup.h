// A checkpoint taken along: a data directory of its own that holds one checkpoint and no log, so
// that a store opens it as it would open its own. A store without a cold tier puts a base file
// there instead.
//
// The target is new or empty, or an earlier backup of the same data set, which stays what it is
// until the new one is whole: as in a store, one rename of the manifest switches. A new one is made
// in the target, as <append_dirname>.unfinished, and renamed: so the target may be a file system of
// its own. Files are hard links where the file
// system allows it, to the store's or to those of the earlier backup, as nothing in a checkpoint
// ever changes; else copies. All of it is synced, and read through and verified, before it counts.
//
// Two steps, so that a target that will not do is refused before a checkpoint is made for it:
// BeginBackup looks at the target, makes and locks the directory to work in, then Take fills it.
// Owned by whoever backs up; one thread, one Backup per target at a time (a lock file sees to it,
// which a store that runs on the target holds as well). Without a Take that succeeded the target is
// what it was; what was made is removed, as far as the disk lets. kInvalidArgument: the target is
// something else; kBusy: it is in use; kCorruption: the checkpoint is damaged, and is not taken
// along; kUnavailable: cancelled.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "aof/format/manifest.h"
#include "holdfast/file_system.h"
#include "holdfast/result.h"

namespace holdfast::snapshot {

// This empty file in the log directory tells a server that it is started on a backup.
inline constexpr char kBackupMark[] = "BACKUP";  // stored on disk: never change

inline constexpr char kBackupCancelled[] = "cancelled: the backup was not finished";

struct BackupSource {
  aof::HashKey hash_key = {};
  // As the store that is to open it has them.
  std::string append_dirname;
  std::string append_filename;
  std::string lock_name;
  bool partial = false;  // The checkpoint may have damaged keys.
};

class Backup {
 public:
  virtual ~Backup() = default;
  // Once. `checkpoint`, a path, must stay meanwhile. Looks at `cancelled` every now and then, until
  // the rename.
  virtual Status Take(const std::string& checkpoint, uint64_t id,
                      const std::atomic<bool>& cancelled) = 0;
  // This may be called instead of Take. `write_base` writes and syncs a file, and returns its id.
  using FileWriter = std::function<Result<uint64_t>(const std::string& path)>;
  virtual Status TakeBase(const FileWriter& write_base, const std::atomic<bool>& cancelled) = 0;
};

// Take calls this with the bytes that it has copied or verified, and with all that it has to.
using BackupProgress = std::function<void(uint64_t done_bytes, uint64_t all_bytes)>;

// `files` outlives it. `progress` may be empty.
Result<std::unique_ptr<Backup>> BeginBackup(FileSystem& files, const BackupSource& source,
                                            const std::string& target,
                                            BackupProgress progress = {});

}  // namespace holdfast::snapshot
