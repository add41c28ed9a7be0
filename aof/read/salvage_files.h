// The directories that a salvage leaves in a data directory. RemoveTemporaryFiles
// (aof/read/log_recovery.h) removes the one of an interrupted salvage.
//
// The function is for any thread, and it blocks on the disk. After an error it can be called again.
#pragma once

#include <string>
#include <string_view>

#include "holdfast/file_system.h"
#include "holdfast/result.h"

namespace holdfast::aof {

// This directory in the data directory holds the damaged files that were set aside.
inline constexpr std::string_view kDamagedDirectory = "damaged";
// aof-check salvages a data set in this directory, which lies beside the manifest.
inline constexpr std::string_view kSalvageDirectory = "salvage.tmp";

// Removes a file, or a directory with everything below it. It is fine if there is none.
Status RemoveTree(FileSystem& fs, const std::string& path);

}  // namespace holdfast::aof
