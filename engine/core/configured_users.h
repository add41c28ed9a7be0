// Compares the users of a node's configuration with those that its cluster shares
// (cluster-design.md, "A node's own configuration"). These are plain functions for any thread. All
// records are whole, and no result has a password.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "engine/core/settings_record.h"

namespace holdfast {

// Returns the rules that decide who may log in as the record's default user. There are none if
// clients need no login.
std::vector<std::string> DefaultLoginRules(const SettingsRecord& record);

// Names what has changed in `configured` since `settled`, and is not in force in `shared`. The
// result is empty if there is nothing. Without `settled`, only the default user's login counts, and
// it counts as changed.
std::string NameUnappliedUsers(const SettingsRecord& configured,
                               const std::optional<SettingsRecord>& settled,
                               const SettingsRecord& shared);

}  // namespace holdfast
