// The rows of the commands for JSON documents.
#include "engine/commands/spec/families.h"

namespace holdfast::commands {

std::span<const CommandSpec> JsonCommands() { return {}; }

}  // namespace holdfast::commands
