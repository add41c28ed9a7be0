// INFO in two steps: reading the typed fields, and formatting them as text. Code that needs the
// numbers takes only the first step.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/commands/shared/info_text.h"
#include "engine/commands/shared/info_view.h"
#include "engine/stats/info_field.h"

namespace holdfast::commands {

// Returns the sections that `names` selects, in INFO's order. The names are INFO's arguments:
// section names, "default", "all" or "everything". `view` comes from CollectInfo. For the Keyspace
// section, this locks each shard in turn, unless `locks` already holds it.
std::vector<InfoSection> ReadInfoSections(InfoView& view, keyspace::LockedShards& locks,
                                          std::span<const std::string_view> names);

// Returns true if the INFO command names the Keyspace section. It then waits for exact counts of
// keys however long that takes.
bool InfoNeedsExactCounts(std::span<const std::string_view> args);

}  // namespace holdfast::commands
