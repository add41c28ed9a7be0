// The rows of the module family.
#include "engine/commands/module/handlers.h"
#include "engine/commands/spec/families.h"

namespace holdfast::commands {
namespace {

constexpr uint32_t kChanges = kAdmin | kNoScript | kNoAsyncLoading;

constexpr ArgumentSpec kModuleLoadArguments[] = {
    {.name = "path", .type = ArgumentType::kString},
    {.name = "arg", .type = ArgumentType::kString, .flags = kOptional | kMultiple}};
constexpr ArgumentSpec kSetting[] = {{.name = "name", .type = ArgumentType::kString},
                                     {.name = "value", .type = ArgumentType::kString}};
constexpr ArgumentSpec kLoadExArguments[] = {{.name = "path", .type = ArgumentType::kString},
                                             {.name = "configs",
                                              .type = ArgumentType::kBlock,
                                              .flags = kOptional | kMultiple | kMultipleToken,
                                              .token = "CONFIG",
                                              .arguments = kSetting},
                                             {.name = "args",
                                              .type = ArgumentType::kString,
                                              .flags = kOptional | kMultiple,
                                              .token = "ARGS"}};
constexpr ArgumentSpec kName[] = {{.name = "name", .type = ArgumentType::kString}};

constexpr std::string_view kAnyOrder[] = {"nondeterministic_output_order"};

constexpr CommandSpec kModuleSubcommands[] = {
    {.name = "module|help",
     .arity = 2,
     .flags = kLoading | kStale,
     .group = Group::kServer,
     .handler = ModuleHelp,
     .summary = "Returns a short description of the subcommands.",
     .since = "5.0.0",
     .complexity = "O(1)"},
    {.name = "module|list",
     .arity = 2,
     .flags = kAdmin | kNoScript,
     .group = Group::kServer,
     .handler = ModuleList,
     .summary = "Returns the modules that are loaded.",
     .since = "4.0.0",
     .complexity = "O(N), where N is the number of modules.",
     .tips = kAnyOrder},
    {.name = "module|load",
     .arity = -3,
     .flags = kChanges,
     .group = Group::kServer,
     .locking = Locking::kScript,
     .handler = ModuleLoad,
     .summary = "Loads a module from `module-directory`.",
     .since = "4.0.0",
     .complexity = "O(1)",
     .arguments = kModuleLoadArguments},
    {.name = "module|loadex",
     .arity = -3,
     .flags = kChanges,
     .group = Group::kServer,
     .locking = Locking::kScript,
     .handler = ModuleLoadEx,
     .summary = "Loads a module, with settings.",
     .since = "7.0.0",
     .complexity = "O(1)",
     .arguments = kLoadExArguments},
    {.name = "module|unload",
     .arity = 3,
     .flags = kChanges,
     .group = Group::kServer,
     .locking = Locking::kScript,
     .handler = ModuleUnload,
     .summary = "Unloads a module and removes its commands.",
     .since = "4.0.0",
     .complexity = "O(1)",
     .arguments = kName},
};

constexpr CommandSpec kModuleCommands[] = {
    {.name = "module",
     .arity = -2,
     .group = Group::kServer,
     .summary = "Groups the commands that manage modules.",
     .since = "4.0.0",
     .complexity = "Depends on the subcommand.",
     .subcommands = kModuleSubcommands},
};

}  // namespace

std::span<const CommandSpec> ModuleCommands() { return kModuleCommands; }

}  // namespace holdfast::commands
