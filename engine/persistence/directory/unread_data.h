// Keeps a store from starting empty beside data that its settings do not load. For a store that
// persists, such data is an error, which names the files and says how to load them. Any other store
// may share its directory, so it only warns.
//
// The thread that opens a standalone store calls these functions. Only MarkFirstLoad changes a
// file.
#pragma once

#include <string_view>

#include "aof/read/log_recovery.h"
#include "holdfast/file_system.h"
#include "holdfast/result.h"

namespace holdfast {

namespace config {
class Config;
}

class Core;

// A node moves the log of an interrupted founding to a folder whose name begins with this. That log
// has no acknowledged write, so it refuses no start.
inline constexpr std::string_view kDiscardedLogPrefix = "discarded-";

// Call it before any file is changed, if `location` has no data set.
Status CheckFirstStart(Core& core, const aof::LogLocation& location);

// Call it if the store has loaded its data set, and has no keys. `location` is null if the store
// has no files in `dir`. `is_emptied` says whether the data set has ever been written or saved.
Status CheckEmptyStart(Core& core, const aof::LogLocation* location, bool is_emptied);

// Refuses a directory that has a log under other names. It is for a node that has no files yet.
Status RefuseLogsOfOtherNames(FileSystem& files, const config::Config& config);

// A load is about to fill the cold tier before there is a manifest. If it is interrupted, the next
// start must not take the tables for the remains of a data set.
void MarkFirstLoad(Core& core, const aof::LogLocation& location);

}  // namespace holdfast
