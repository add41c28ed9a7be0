// Replaces the values that Redis 8 and Valkey have added to known parameters with the nearest ones
// that Holdfast has, so that their configuration files can be read.
//
// Any thread may call these functions, and they cannot fail.
#pragma once

#include <string>
#include <vector>

#include "engine/config/config_rows.h"

namespace holdfast::config {

// Changes `words` in place. Returns a text for the log about each change, which begins with the
// parameter's name and a space.
std::vector<std::string> ReplaceLaterValues(const ConfigRow& row, std::vector<std::string>& words);

// The same for the values that only a start accepts. CONFIG SET refuses an event class whose events
// are never sent, because the client that asks for it depends on them.
std::vector<std::string> ReplaceLaterValuesAtStart(const ConfigRow& row,
                                                   std::vector<std::string>& words);

}  // namespace holdfast::config
