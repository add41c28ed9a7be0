// The tables that table.cc joins, one per family.
#pragma once

#include <span>

#include "engine/commands/spec/command_spec.h"

namespace holdfast::commands {

std::span<const CommandSpec> StringCommands();
std::span<const CommandSpec> HashCommands();
std::span<const CommandSpec> ListCommands();
std::span<const CommandSpec> SetCommands();
std::span<const CommandSpec> BitmapCommands();
std::span<const CommandSpec> HyperLogLogCommands();
std::span<const CommandSpec> SortedSetCommands();
std::span<const CommandSpec> GeoCommands();
std::span<const CommandSpec> StreamCommands();
std::span<const CommandSpec> JsonCommands();
std::span<const CommandSpec> BloomCommands();
std::span<const CommandSpec> GenericCommands();
std::span<const CommandSpec> SortCommands();
std::span<const CommandSpec> ConnectionCommands();
std::span<const CommandSpec> ServerCommands();
std::span<const CommandSpec> ReplicationCommands();
std::span<const CommandSpec> ClusterCommands();
std::span<const CommandSpec> PubSubCommands();
std::span<const CommandSpec> TransactionCommands();
std::span<const CommandSpec> AclCommands();
std::span<const CommandSpec> ScriptingCommands();
std::span<const CommandSpec> ModuleCommands();

}  // namespace holdfast::commands
