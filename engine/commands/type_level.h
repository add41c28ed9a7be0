// Keeps JSON documents and Bloom filters out of a cluster of level 1, whose members may run a
// version that cannot apply their commands. Any thread may call these.
#pragma once

#include <cstdint>
#include <string>

#include "memtable/value_type.h"

namespace holdfast::commands {

struct CommandContext;

// Returns why a cluster of this level cannot have the type, or an empty text if it can.
std::string RefusalOfType(memtable::ValueType type, uint32_t level);
// Returns true after it has replied with that error. A standalone store has every type.
bool RefuseTypeBelowLevel(CommandContext& ctx, memtable::ValueType type);

}  // namespace holdfast::commands
