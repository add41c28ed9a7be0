// The argument trees of the HyperLogLog family, for COMMAND DOCS.
#pragma once

#include "engine/commands/spec/command_spec.h"

namespace holdfast::commands::hyperloglog_arguments {

inline constexpr ArgumentSpec kPfaddArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "element", .type = ArgumentType::kString, .flags = kOptional | kMultiple},
};

inline constexpr ArgumentSpec kPfdebugArguments[] = {
    {.name = "subcommand", .type = ArgumentType::kString},
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
};

inline constexpr ArgumentSpec kPfmergeArguments[] = {
    {.name = "destkey", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "sourcekey",
     .type = ArgumentType::kKey,
     .flags = kOptional | kMultiple,
     .key_spec_index = 1},
};

}  // namespace holdfast::commands::hyperloglog_arguments
