// The argument trees of the sort family, for COMMAND DOCS.
#pragma once

#include "engine/commands/spec/command_spec.h"

namespace holdfast::commands::sort_arguments {

inline constexpr ArgumentSpec kSortLimitArguments[] = {
    {.name = "offset", .type = ArgumentType::kInteger},
    {.name = "count", .type = ArgumentType::kInteger},
};

inline constexpr ArgumentSpec kSortOrderArguments[] = {
    {.name = "asc", .type = ArgumentType::kPureToken, .token = "ASC"},
    {.name = "desc", .type = ArgumentType::kPureToken, .token = "DESC"},
};

inline constexpr ArgumentSpec kSortArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "by-pattern",
     .type = ArgumentType::kPattern,
     .flags = kOptional,
     .token = "BY",
     .key_spec_index = 1},
    {.name = "limit",
     .type = ArgumentType::kBlock,
     .flags = kOptional,
     .token = "LIMIT",
     .arguments = kSortLimitArguments},
    {.name = "get-pattern",
     .type = ArgumentType::kPattern,
     .flags = kOptional | kMultiple | kMultipleToken,
     .token = "GET",
     .key_spec_index = 1},
    {.name = "order",
     .type = ArgumentType::kOneOf,
     .flags = kOptional,
     .arguments = kSortOrderArguments},
    {.name = "sorting", .type = ArgumentType::kPureToken, .flags = kOptional, .token = "ALPHA"},
    {.name = "destination",
     .type = ArgumentType::kKey,
     .flags = kOptional,
     .token = "STORE",
     .key_spec_index = 2},
};

inline constexpr ArgumentSpec kSortRoArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "by-pattern",
     .type = ArgumentType::kPattern,
     .flags = kOptional,
     .token = "BY",
     .key_spec_index = 1},
    {.name = "limit",
     .type = ArgumentType::kBlock,
     .flags = kOptional,
     .token = "LIMIT",
     .arguments = kSortLimitArguments},
    {.name = "get-pattern",
     .type = ArgumentType::kPattern,
     .flags = kOptional | kMultiple | kMultipleToken,
     .token = "GET",
     .key_spec_index = 1},
    {.name = "order",
     .type = ArgumentType::kOneOf,
     .flags = kOptional,
     .arguments = kSortOrderArguments},
    {.name = "sorting", .type = ArgumentType::kPureToken, .flags = kOptional, .token = "ALPHA"},
};

}  // namespace holdfast::commands::sort_arguments
