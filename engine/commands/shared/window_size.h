// The size of the window in which a command changes a collection (memtable/tree/tree_window.h).
//
// The command's thread calls this, with or without its locks. It cannot fail.
#pragma once

#include <cstdint>

#include "engine/commands/context.h"

namespace holdfast::commands {

// Returns how many bytes of changed pages a window collects before it writes them to the tier.
uint64_t ChangedBytesOfWindow(const CommandContext& ctx);

}  // namespace holdfast::commands
