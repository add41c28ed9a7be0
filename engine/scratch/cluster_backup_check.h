// CheckClusterBackup runs aof-check on the folder of a cluster's backup. It verifies all parts and
// that they fit together, and exports them as one file. The program's thread calls it. Errors go to
// the console, and the folder is never changed.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string_view>

#include "aof/check/checker.h"
#include "holdfast/file_system.h"

namespace holdfast {

// Runs aof-check with these arguments, and returns its exit status.
using PartChecker = std::function<int(std::span<const std::string_view>, aof::CheckConsole&)>;

// Returns the exit status, or nothing if the path of the options is not such a folder.
std::optional<int> CheckClusterBackup(FileSystem& files, const aof::CheckOptions& options,
                                      aof::CheckConsole& console, const PartChecker& check_part);

}  // namespace holdfast
