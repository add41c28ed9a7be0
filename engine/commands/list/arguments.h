// The argument trees of the list family, for COMMAND DOCS.
#pragma once

#include "engine/commands/spec/command_spec.h"

namespace holdfast::commands::list_arguments {

inline constexpr ArgumentSpec kLindexArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "index", .type = ArgumentType::kInteger},
};

inline constexpr ArgumentSpec kLinsertWhereArguments[] = {
    {.name = "before", .type = ArgumentType::kPureToken, .token = "BEFORE"},
    {.name = "after", .type = ArgumentType::kPureToken, .token = "AFTER"},
};

inline constexpr ArgumentSpec kLinsertArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "where", .type = ArgumentType::kOneOf, .arguments = kLinsertWhereArguments},
    {.name = "pivot", .type = ArgumentType::kString},
    {.name = "element", .type = ArgumentType::kString},
};

inline constexpr ArgumentSpec kLmoveWherefromArguments[] = {
    {.name = "left", .type = ArgumentType::kPureToken, .token = "LEFT"},
    {.name = "right", .type = ArgumentType::kPureToken, .token = "RIGHT"},
};

inline constexpr ArgumentSpec kLmoveArguments[] = {
    {.name = "source", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "destination", .type = ArgumentType::kKey, .key_spec_index = 1},
    {.name = "wherefrom", .type = ArgumentType::kOneOf, .arguments = kLmoveWherefromArguments},
    {.name = "whereto", .type = ArgumentType::kOneOf, .arguments = kLmoveWherefromArguments},
};

inline constexpr ArgumentSpec kBlmoveArguments[] = {
    {.name = "source", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "destination", .type = ArgumentType::kKey, .key_spec_index = 1},
    {.name = "wherefrom", .type = ArgumentType::kOneOf, .arguments = kLmoveWherefromArguments},
    {.name = "whereto", .type = ArgumentType::kOneOf, .arguments = kLmoveWherefromArguments},
    {.name = "timeout", .type = ArgumentType::kDouble},
};

inline constexpr ArgumentSpec kBlmpopArguments[] = {
    {.name = "timeout", .type = ArgumentType::kDouble},
    {.name = "numkeys", .type = ArgumentType::kInteger},
    {.name = "key", .type = ArgumentType::kKey, .flags = kMultiple, .key_spec_index = 0},
    {.name = "where", .type = ArgumentType::kOneOf, .arguments = kLmoveWherefromArguments},
    {.name = "count", .type = ArgumentType::kInteger, .flags = kOptional, .token = "COUNT"},
};

inline constexpr ArgumentSpec kBrpoplpushArguments[] = {
    {.name = "source", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "destination", .type = ArgumentType::kKey, .key_spec_index = 1},
    {.name = "timeout", .type = ArgumentType::kDouble},
};

inline constexpr ArgumentSpec kLmpopArguments[] = {
    {.name = "numkeys", .type = ArgumentType::kInteger},
    {.name = "key", .type = ArgumentType::kKey, .flags = kMultiple, .key_spec_index = 0},
    {.name = "where", .type = ArgumentType::kOneOf, .arguments = kLmoveWherefromArguments},
    {.name = "count", .type = ArgumentType::kInteger, .flags = kOptional, .token = "COUNT"},
};

inline constexpr ArgumentSpec kLpopArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "count", .type = ArgumentType::kInteger, .flags = kOptional, .since = "6.2.0"},
};

inline constexpr ArgumentSpec kLposArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "element", .type = ArgumentType::kString},
    {.name = "rank", .type = ArgumentType::kInteger, .flags = kOptional, .token = "RANK"},
    {.name = "num-matches", .type = ArgumentType::kInteger, .flags = kOptional, .token = "COUNT"},
    {.name = "len", .type = ArgumentType::kInteger, .flags = kOptional, .token = "MAXLEN"},
};

inline constexpr ArgumentSpec kLpushArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "element", .type = ArgumentType::kString, .flags = kMultiple},
};

inline constexpr ArgumentSpec kLremArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "count", .type = ArgumentType::kInteger},
    {.name = "element", .type = ArgumentType::kString},
};

inline constexpr ArgumentSpec kLsetArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "index", .type = ArgumentType::kInteger},
    {.name = "element", .type = ArgumentType::kString},
};

inline constexpr ArgumentSpec kRpoplpushArguments[] = {
    {.name = "source", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "destination", .type = ArgumentType::kKey, .key_spec_index = 1},
};

}  // namespace holdfast::commands::list_arguments
