// Finds what a path given by the user refers to: the log of a data directory, log directory or
// manifest, or a single log file, RDB file or checkpoint. One thread calls these functions.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "aof/read/log_recovery.h"
#include "holdfast/file_system.h"

namespace holdfast::aof {

struct LogTarget {
  LogLocation location;
  uint64_t first_frame = 1;  // of a file by itself: what came before it is not known
  std::string checkpoint;    // path of a checkpoint by itself; nothing else then
};

// Errors: kNotFound, kInvalidArgument (more than one log there), kCorruption (log files without
// their manifest), what ReadManifest gives.
Result<LogTarget> FindLog(FileSystem& fs, const std::string& path);

// The manifest that FindLog would read, even if it is lost and only its log files are left. There
// is none if `path` means a single file or a checkpoint.
Result<std::optional<std::string>> FindManifest(FileSystem& fs, const std::string& path);

// Returns "a.aof" for "dir/a.aof.manifest", and an empty name if the path has another ending.
std::string AppendFilenameIn(const std::string& manifest_path);

// Takes the server's lock, if there is one, so that nobody writes to a log while it is repaired.
Result<std::vector<std::unique_ptr<FileLock>>> LockAround(FileSystem& fs,
                                                          const std::string& directory);

}  // namespace holdfast::aof
