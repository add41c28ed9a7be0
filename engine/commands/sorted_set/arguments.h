// The argument trees of the sorted set family, for COMMAND DOCS.
#pragma once

#include "engine/commands/spec/row_parts.h"

namespace holdfast::commands::sorted_set_arguments {

inline constexpr ArgumentSpec kZaddComparisonArguments[] = {
    {.name = "gt", .type = ArgumentType::kPureToken, .token = "GT"},
    {.name = "lt", .type = ArgumentType::kPureToken, .token = "LT"},
};

inline constexpr ArgumentSpec kZaddDataArguments[] = {
    {.name = "score", .type = ArgumentType::kDouble},
    {.name = "member", .type = ArgumentType::kString},
};

inline constexpr ArgumentSpec kZaddArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "condition",
     .type = ArgumentType::kOneOf,
     .flags = kOptional,
     .since = "3.0.2",
     .arguments = row_parts::kNxOrXx},
    {.name = "comparison",
     .type = ArgumentType::kOneOf,
     .flags = kOptional,
     .since = "6.2.0",
     .arguments = kZaddComparisonArguments},
    {.name = "change",
     .type = ArgumentType::kPureToken,
     .flags = kOptional,
     .token = "CH",
     .since = "3.0.2"},
    {.name = "increment",
     .type = ArgumentType::kPureToken,
     .flags = kOptional,
     .token = "INCR",
     .since = "3.0.2"},
    {.name = "data",
     .type = ArgumentType::kBlock,
     .flags = kMultiple,
     .arguments = kZaddDataArguments},
};

inline constexpr ArgumentSpec kZcountArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "min", .type = ArgumentType::kDouble},
    {.name = "max", .type = ArgumentType::kDouble},
};

inline constexpr ArgumentSpec kWithScoresOption = {.name = "withscores",
                                                   .type = ArgumentType::kPureToken,
                                                   .flags = kOptional,
                                                   .token = "WITHSCORES"};

inline constexpr ArgumentSpec kZdiffArguments[] = {
    {.name = "numkeys", .type = ArgumentType::kInteger},
    {.name = "key", .type = ArgumentType::kKey, .flags = kMultiple, .key_spec_index = 0},
    kWithScoresOption,
};

inline constexpr ArgumentSpec kZdiffstoreArguments[] = {
    {.name = "destination", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "numkeys", .type = ArgumentType::kInteger},
    {.name = "key", .type = ArgumentType::kKey, .flags = kMultiple, .key_spec_index = 1},
};

inline constexpr ArgumentSpec kZincrbyArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "increment", .type = ArgumentType::kInteger},
    {.name = "member", .type = ArgumentType::kString},
};

inline constexpr ArgumentSpec kZinterAggregateArguments[] = {
    {.name = "sum", .type = ArgumentType::kPureToken, .token = "SUM"},
    {.name = "min", .type = ArgumentType::kPureToken, .token = "MIN"},
    {.name = "max", .type = ArgumentType::kPureToken, .token = "MAX"},
    {.name = "count", .type = ArgumentType::kPureToken, .token = "COUNT", .since = "8.8.0"},
};

inline constexpr ArgumentSpec kAggregateOption = {.name = "aggregate",
                                                  .type = ArgumentType::kOneOf,
                                                  .flags = kOptional,
                                                  .token = "AGGREGATE",
                                                  .arguments = kZinterAggregateArguments};

inline constexpr ArgumentSpec kWeightsOption = {.name = "weight",
                                                .type = ArgumentType::kInteger,
                                                .flags = kOptional | kMultiple,
                                                .token = "WEIGHTS"};

inline constexpr ArgumentSpec kZinterArguments[] = {
    {.name = "numkeys", .type = ArgumentType::kInteger},
    {.name = "key", .type = ArgumentType::kKey, .flags = kMultiple, .key_spec_index = 0},
    kWeightsOption,
    kAggregateOption,
    kWithScoresOption,
};

inline constexpr ArgumentSpec kZinterstoreArguments[] = {
    {.name = "destination", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "numkeys", .type = ArgumentType::kInteger},
    {.name = "key", .type = ArgumentType::kKey, .flags = kMultiple, .key_spec_index = 1},
    kWeightsOption,
    kAggregateOption,
};

inline constexpr ArgumentSpec kZlexcountArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "min", .type = ArgumentType::kString},
    {.name = "max", .type = ArgumentType::kString},
};

inline constexpr ArgumentSpec kZmpopWhereArguments[] = {
    {.name = "min", .type = ArgumentType::kPureToken, .token = "MIN"},
    {.name = "max", .type = ArgumentType::kPureToken, .token = "MAX"},
};

inline constexpr ArgumentSpec kZmpopArguments[] = {
    {.name = "numkeys", .type = ArgumentType::kInteger},
    {.name = "key", .type = ArgumentType::kKey, .flags = kMultiple, .key_spec_index = 0},
    {.name = "where", .type = ArgumentType::kOneOf, .arguments = kZmpopWhereArguments},
    {.name = "count", .type = ArgumentType::kInteger, .flags = kOptional, .token = "COUNT"},
};

inline constexpr ArgumentSpec kBzmpopArguments[] = {
    {.name = "timeout", .type = ArgumentType::kDouble},
    {.name = "numkeys", .type = ArgumentType::kInteger},
    {.name = "key", .type = ArgumentType::kKey, .flags = kMultiple, .key_spec_index = 0},
    {.name = "where", .type = ArgumentType::kOneOf, .arguments = kZmpopWhereArguments},
    {.name = "count", .type = ArgumentType::kInteger, .flags = kOptional, .token = "COUNT"},
};

inline constexpr ArgumentSpec kZpopmaxArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "count", .type = ArgumentType::kInteger, .flags = kOptional},
};

inline constexpr ArgumentSpec kZrandmemberOptionsArguments[] = {
    {.name = "count", .type = ArgumentType::kInteger},
    kWithScoresOption,
};

inline constexpr ArgumentSpec kZrandmemberArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "options",
     .type = ArgumentType::kBlock,
     .flags = kOptional,
     .arguments = kZrandmemberOptionsArguments},
};

inline constexpr ArgumentSpec kZrangeSortbyArguments[] = {
    {.name = "byscore", .type = ArgumentType::kPureToken, .token = "BYSCORE"},
    {.name = "bylex", .type = ArgumentType::kPureToken, .token = "BYLEX"},
};

inline constexpr ArgumentSpec kZrangeArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "start", .type = ArgumentType::kString},
    {.name = "stop", .type = ArgumentType::kString},
    {.name = "sortby",
     .type = ArgumentType::kOneOf,
     .flags = kOptional,
     .since = "6.2.0",
     .arguments = kZrangeSortbyArguments},
    {.name = "rev",
     .type = ArgumentType::kPureToken,
     .flags = kOptional,
     .token = "REV",
     .since = "6.2.0"},
    {.name = "limit",
     .type = ArgumentType::kBlock,
     .flags = kOptional,
     .token = "LIMIT",
     .since = "6.2.0",
     .arguments = row_parts::kOffsetAndCount},
    kWithScoresOption,
};

inline constexpr ArgumentSpec kLimitOption = {.name = "limit",
                                              .type = ArgumentType::kBlock,
                                              .flags = kOptional,
                                              .token = "LIMIT",
                                              .arguments = row_parts::kOffsetAndCount};

inline constexpr ArgumentSpec kZrangebylexArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "min", .type = ArgumentType::kString},
    {.name = "max", .type = ArgumentType::kString},
    kLimitOption,
};

inline constexpr ArgumentSpec kZrangebyscoreArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "min", .type = ArgumentType::kDouble},
    {.name = "max", .type = ArgumentType::kDouble},
    {.name = "withscores",
     .type = ArgumentType::kPureToken,
     .flags = kOptional,
     .token = "WITHSCORES",
     .since = "2.0.0"},
    kLimitOption,
};

inline constexpr ArgumentSpec kZrangestoreArguments[] = {
    {.name = "dst", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "src", .type = ArgumentType::kKey, .key_spec_index = 1},
    {.name = "min", .type = ArgumentType::kString},
    {.name = "max", .type = ArgumentType::kString},
    {.name = "sortby",
     .type = ArgumentType::kOneOf,
     .flags = kOptional,
     .arguments = kZrangeSortbyArguments},
    {.name = "rev", .type = ArgumentType::kPureToken, .flags = kOptional, .token = "REV"},
    kLimitOption,
};

inline constexpr ArgumentSpec kZrankArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "member", .type = ArgumentType::kString},
    {.name = "withscore",
     .type = ArgumentType::kPureToken,
     .flags = kOptional,
     .token = "WITHSCORE"},
};

inline constexpr ArgumentSpec kZrevrangeArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "start", .type = ArgumentType::kInteger},
    {.name = "stop", .type = ArgumentType::kInteger},
    kWithScoresOption,
};

inline constexpr ArgumentSpec kZrevrangebylexArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "max", .type = ArgumentType::kString},
    {.name = "min", .type = ArgumentType::kString},
    kLimitOption,
};

inline constexpr ArgumentSpec kZrevrangebyscoreArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "max", .type = ArgumentType::kDouble},
    {.name = "min", .type = ArgumentType::kDouble},
    kWithScoresOption,
    kLimitOption,
};

inline constexpr ArgumentSpec kZscanArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "cursor", .type = ArgumentType::kInteger},
    {.name = "pattern", .type = ArgumentType::kPattern, .flags = kOptional, .token = "MATCH"},
    {.name = "count", .type = ArgumentType::kInteger, .flags = kOptional, .token = "COUNT"},
    {.name = "noscores",
     .type = ArgumentType::kPureToken,
     .flags = kOptional,
     .token = "NOSCORES",
     .since = "8.0.0"},
};

}  // namespace holdfast::commands::sorted_set_arguments
