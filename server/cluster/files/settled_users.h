// Reads and writes raft.users, which has the users of a node's configuration as of the last time
// that the cluster lacked none of their changes. formats.md has its bytes.
//
// These are plain functions that block on the disk. Only the holder of the node's lock calls them.
#pragma once

#include <optional>

#include "engine/config/config.h"
#include "engine/core/settings_record.h"
#include "holdfast/file_system.h"
#include "holdfast/result.h"

namespace holdfast::cluster {

// Returns nothing if the file is missing or cannot be used.
std::optional<SettingsRecord> ReadSettledUsers(FileSystem& files, const config::Config& config);
// Replaces the file atomically and durably.
Status WriteSettledUsers(FileSystem& files, const config::Config& config,
                         const SettingsRecord& users);

}  // namespace holdfast::cluster
