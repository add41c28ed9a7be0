// The argument trees of the sort family, for COMMAND DOCS.
#pragma once

#include "engine/commands/spec/row_parts.h"

namespace holdfast::commands::sort_arguments {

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
     .arguments = row_parts::kOffsetAndCount},
    {.name = "get-pattern",
     .type = ArgumentType::kPattern,
     .flags = kOptional | kMultiple | kMultipleToken,
     .token = "GET",
     .key_spec_index = 1},
    {.name = "order",
     .type = ArgumentType::kOneOf,
     .flags = kOptional,
     .arguments = row_parts::kAscOrDesc},
    {.name = "sorting", .type = ArgumentType::kPureToken, .flags = kOptional, .token = "ALPHA"},
    {.name = "destination",
     .type = ArgumentType::kKey,
     .flags = kOptional,
     .token = "STORE",
     .key_spec_index = 2},
};

// These are the same arguments without the last one, which stores the result.
inline constexpr auto kSortRoArguments = row_parts::WithoutLast(kSortArguments);

}  // namespace holdfast::commands::sort_arguments
