// Puts SENTINEL into the command table of a node that has `cluster-sentinel-name`. Other stores do
// not have the command. Programs could use its name before it existed, so a command that they add
// takes precedence. AddedCommands calls these functions one at a time. They log what goes wrong.
#pragma once

#include <string_view>

namespace holdfast {

class Core;

// Adds or removes the built-in command as the parameter says. It leaves an added command alone.
void UpdateSentinelRegistration(Core& core);
// Removes the built-in command if `name` is its name.
void YieldSentinelName(Core& core, std::string_view name);

}  // namespace holdfast
