// Restores a table of a checkpoint from a duplicate (a "twin") in the cold tier or in another
// checkpoint of the data directory. A duplicate that is a hard link survives the removal of the
// checkpoint's link. One that is a copy also survives damage to the checkpoint's file.
//
// These are plain functions for any thread, and they block on the disk. Only the holder of the data
// directory's lock may change a checkpoint. The errors are those of checkpoint.h.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "holdfast/file_system.h"
#include "holdfast/result.h"

namespace holdfast::snapshot {

inline constexpr std::string_view kLiveTierName = "live-tier";

struct RestorableTable {
  std::string name;
  std::string twin;  // The file at this path has been verified.
};

// Finds the tables that are missing or damaged, and that have a sound twin. It changes nothing, and
// reads a table only if there is a twin that is another file.
std::vector<RestorableTable> FindRestorableTables(FileSystem& files, const std::string& checkpoint);

// Replaces the table atomically and durably.
Status RestoreTable(FileSystem& files, const std::string& checkpoint, const RestorableTable& table);

}  // namespace holdfast::snapshot
