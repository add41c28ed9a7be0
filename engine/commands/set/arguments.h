// The argument trees of the set family, for COMMAND DOCS.
#pragma once

#include "engine/commands/spec/command_spec.h"

namespace holdfast::commands::set_arguments {

inline constexpr ArgumentSpec kSdiffstoreArguments[] = {
    {.name = "destination", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "key", .type = ArgumentType::kKey, .flags = kMultiple, .key_spec_index = 1},
};

inline constexpr ArgumentSpec kSmoveArguments[] = {
    {.name = "source", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "destination", .type = ArgumentType::kKey, .key_spec_index = 1},
    {.name = "member", .type = ArgumentType::kString},
};

inline constexpr ArgumentSpec kSpopArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "count", .type = ArgumentType::kInteger, .flags = kOptional, .since = "3.2.0"},
};

inline constexpr ArgumentSpec kSrandmemberArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "count", .type = ArgumentType::kInteger, .flags = kOptional, .since = "2.6.0"},
};

}  // namespace holdfast::commands::set_arguments
