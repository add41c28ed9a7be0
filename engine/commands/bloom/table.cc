// The rows of the commands for Bloom filters.
#include "engine/commands/spec/families.h"

namespace holdfast::commands {

std::span<const CommandSpec> BloomCommands() { return {}; }

}  // namespace holdfast::commands
