// The single log file of Redis before version 7, which lies in the data directory and becomes the
// base of the log directory.
//
// A start reads the file where it lies. Only when that has succeeded does it write a manifest that
// names the file, and then it moves the file. Redis 7 takes these two steps in the same order.
// Holdfast 0.2.0 moved the file first, so it may also lie in the log directory without a manifest.
//
// One thread calls these functions. After an error or a crash they can be called again.
#pragma once

#include <optional>
#include <string>

#include "aof/read/log_recovery.h"
#include "holdfast/file_system.h"

namespace holdfast::aof {

// Returns the path of the file in either directory. It is kInvalidArgument if both have one.
Result<std::optional<std::string>> FindSingleFile(FileSystem& fs, const std::string& data_directory,
                                                  const std::string& log_directory,
                                                  const std::string& append_filename);

// Corrects a location that was made from a manifest. If the manifest names the single file, which
// has not been moved yet, the file is read where it lies. If nothing was ever written to the log of
// the manifest and there is a single file, that file is the only source and the manifest is
// ignored.
Status ConsiderSingleFile(FileSystem& fs, const std::string& data_directory,
                          const std::string& append_filename, LogLocation& location);

// Moves the single file into the log directory if `location` reads it from elsewhere. The manifest
// that names it must be durable by now.
Status MoveSingleFile(FileSystem& fs, const std::string& append_filename,
                      const LogLocation& location);

// Holdfast 0.2.0 could move the single file and then begin a new data set beside it. This returns
// the path of such a file.
Result<std::optional<std::string>> FindAbandonedSingleFile(FileSystem& fs,
                                                           const LogLocation& location,
                                                           const std::string& append_filename);
// Says what the operator can do about that file.
std::string DescribeAbandonedSingleFile(const std::string& path);

// Whether the path exists and is not a directory.
Result<bool> IsRegularFile(FileSystem& fs, const std::string& path);
// Whether a log file has no bytes but its header line and zeros.
Result<bool> IsUnwritten(FileSystem& fs, const std::string& path);

}  // namespace holdfast::aof
