// Restores the header line of a log file. The line holds only the file's id, which the manifest has
// too, so damage to it need not cost any frame. One thread calls these functions, and errors are
// those of the file system.
#pragma once

#include <string>

#include "aof/read/log_reader.h"
#include "holdfast/file_system.h"

namespace holdfast::aof {

// True if the header line is damaged and the file is provably the one that the manifest names: a
// single byte differs, or the first frame has a checksum made with the manifest's id.
Result<bool> HasRestorableHeader(FileSystem& fs, const LogSource& source);

// Writes the line and syncs the file. Returns the side file that keeps the old bytes, or an empty
// path if they were zeros.
Result<std::string> RestoreHeader(FileSystem& fs, const LogSource& source);

}  // namespace holdfast::aof
