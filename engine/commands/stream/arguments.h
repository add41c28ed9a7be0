// The argument trees of the stream family, for COMMAND DOCS.
#pragma once

#include "engine/commands/spec/row_parts.h"

namespace holdfast::commands::stream_arguments {

inline constexpr ArgumentSpec kXackArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "group", .type = ArgumentType::kString},
    {.name = "ID", .type = ArgumentType::kString, .flags = kMultiple},
};

inline constexpr ArgumentSpec kReferencesArguments[] = {
    {.name = "keepref", .type = ArgumentType::kPureToken, .token = "KEEPREF"},
    {.name = "delref", .type = ArgumentType::kPureToken, .token = "DELREF"},
    {.name = "acked", .type = ArgumentType::kPureToken, .token = "ACKED"},
};
inline constexpr ArgumentSpec kCondition = {.name = "condition",
                                            .type = ArgumentType::kOneOf,
                                            .flags = kOptional,
                                            .arguments = kReferencesArguments};

inline constexpr ArgumentSpec kCountedIdsArguments[] = {
    {.name = "numids", .type = ArgumentType::kInteger},
    {.name = "id", .type = ArgumentType::kString, .flags = kMultiple},
};
inline constexpr ArgumentSpec kCountedIds = {
    .name = "ids", .type = ArgumentType::kBlock, .token = "IDS", .arguments = kCountedIdsArguments};

inline constexpr ArgumentSpec kXackdelArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "group", .type = ArgumentType::kString},
    kCondition,
    kCountedIds,
};

inline constexpr ArgumentSpec kXaddTrimStrategyArguments[] = {
    {.name = "maxlen", .type = ArgumentType::kPureToken, .token = "MAXLEN"},
    {.name = "minid", .type = ArgumentType::kPureToken, .token = "MINID", .since = "6.2.0"},
};

inline constexpr ArgumentSpec kXaddTrimOperatorArguments[] = {
    {.name = "equal", .type = ArgumentType::kPureToken, .token = "="},
    {.name = "approximately", .type = ArgumentType::kPureToken, .token = "~"},
};

inline constexpr ArgumentSpec kXaddTrimArguments[] = {
    {.name = "strategy", .type = ArgumentType::kOneOf, .arguments = kXaddTrimStrategyArguments},
    {.name = "operator",
     .type = ArgumentType::kOneOf,
     .flags = kOptional,
     .arguments = kXaddTrimOperatorArguments},
    {.name = "threshold", .type = ArgumentType::kString},
    {.name = "count",
     .type = ArgumentType::kInteger,
     .flags = kOptional,
     .token = "LIMIT",
     .since = "6.2.0"},
};

inline constexpr ArgumentSpec kXaddIdSelectorArguments[] = {
    {.name = "auto-id", .type = ArgumentType::kPureToken, .token = "*"},
    {.name = "id", .type = ArgumentType::kString},
};

inline constexpr ArgumentSpec kXaddArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "nomkstream",
     .type = ArgumentType::kPureToken,
     .flags = kOptional,
     .token = "NOMKSTREAM",
     .since = "6.2.0"},
    kCondition,
    {.name = "trim",
     .type = ArgumentType::kBlock,
     .flags = kOptional,
     .arguments = kXaddTrimArguments},
    {.name = "id-selector", .type = ArgumentType::kOneOf, .arguments = kXaddIdSelectorArguments},
    {.name = "data",
     .type = ArgumentType::kBlock,
     .flags = kMultiple,
     .arguments = row_parts::kFieldAndValue},
};

inline constexpr ArgumentSpec kXautoclaimArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "group", .type = ArgumentType::kString},
    {.name = "consumer", .type = ArgumentType::kString},
    {.name = "min-idle-time", .type = ArgumentType::kString},
    {.name = "start", .type = ArgumentType::kString},
    {.name = "count", .type = ArgumentType::kInteger, .flags = kOptional, .token = "COUNT"},
    {.name = "justid", .type = ArgumentType::kPureToken, .flags = kOptional, .token = "JUSTID"},
};

inline constexpr ArgumentSpec kXcfgsetArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "idmp-duration",
     .type = ArgumentType::kInteger,
     .flags = kOptional,
     .token = "IDMP-DURATION"},
    {.name = "idmp-maxsize",
     .type = ArgumentType::kInteger,
     .flags = kOptional,
     .token = "IDMP-MAXSIZE"},
};

inline constexpr ArgumentSpec kXclaimArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "group", .type = ArgumentType::kString},
    {.name = "consumer", .type = ArgumentType::kString},
    {.name = "min-idle-time", .type = ArgumentType::kString},
    {.name = "ID", .type = ArgumentType::kString, .flags = kMultiple},
    {.name = "ms", .type = ArgumentType::kInteger, .flags = kOptional, .token = "IDLE"},
    {.name = "unix-time-milliseconds",
     .type = ArgumentType::kUnixTime,
     .flags = kOptional,
     .token = "TIME"},
    {.name = "count", .type = ArgumentType::kInteger, .flags = kOptional, .token = "RETRYCOUNT"},
    {.name = "force", .type = ArgumentType::kPureToken, .flags = kOptional, .token = "FORCE"},
    {.name = "justid", .type = ArgumentType::kPureToken, .flags = kOptional, .token = "JUSTID"},
    {.name = "lastid", .type = ArgumentType::kString, .flags = kOptional, .token = "LASTID"},
};

inline constexpr ArgumentSpec kXdelArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "ID", .type = ArgumentType::kString, .flags = kMultiple},
};

inline constexpr ArgumentSpec kXdelexArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    kCondition,
    kCountedIds,
};

inline constexpr ArgumentSpec kXgroupCreateIdSelectorArguments[] = {
    {.name = "id", .type = ArgumentType::kString},
    {.name = "new-id", .type = ArgumentType::kPureToken, .token = "$"},
};

inline constexpr ArgumentSpec kXgroupCreateArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "group", .type = ArgumentType::kString},
    {.name = "id-selector",
     .type = ArgumentType::kOneOf,
     .arguments = kXgroupCreateIdSelectorArguments},
    {.name = "mkstream", .type = ArgumentType::kPureToken, .flags = kOptional, .token = "MKSTREAM"},
    {.name = "entries-read",
     .type = ArgumentType::kInteger,
     .flags = kOptional,
     .token = "ENTRIESREAD"},
};

inline constexpr ArgumentSpec kXgroupCreateconsumerArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "group", .type = ArgumentType::kString},
    {.name = "consumer", .type = ArgumentType::kString},
};

inline constexpr ArgumentSpec kXgroupDestroyArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "group", .type = ArgumentType::kString},
};

inline constexpr ArgumentSpec kXgroupSetidArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "group", .type = ArgumentType::kString},
    {.name = "id-selector",
     .type = ArgumentType::kOneOf,
     .arguments = kXgroupCreateIdSelectorArguments},
    {.name = "entriesread",
     .type = ArgumentType::kInteger,
     .flags = kOptional,
     .token = "ENTRIESREAD"},
};

inline constexpr ArgumentSpec kXidmprecordArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "pid", .type = ArgumentType::kString},
    {.name = "iid", .type = ArgumentType::kString},
    {.name = "stream-id", .type = ArgumentType::kString},
};

inline constexpr ArgumentSpec kXinfoStreamFullBlockArguments[] = {
    {.name = "full", .type = ArgumentType::kPureToken, .token = "FULL"},
    {.name = "count", .type = ArgumentType::kInteger, .flags = kOptional, .token = "COUNT"},
};

inline constexpr ArgumentSpec kXinfoStreamArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "full-block",
     .type = ArgumentType::kBlock,
     .flags = kOptional,
     .arguments = kXinfoStreamFullBlockArguments},
};

inline constexpr ArgumentSpec kXnackModeArguments[] = {
    {.name = "silent", .type = ArgumentType::kPureToken, .token = "SILENT"},
    {.name = "fail", .type = ArgumentType::kPureToken, .token = "FAIL"},
    {.name = "fatal", .type = ArgumentType::kPureToken, .token = "FATAL"},
};

inline constexpr ArgumentSpec kXnackArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "group", .type = ArgumentType::kString},
    {.name = "mode", .type = ArgumentType::kOneOf, .arguments = kXnackModeArguments},
    kCountedIds,
    {.name = "count", .type = ArgumentType::kInteger, .flags = kOptional, .token = "RETRYCOUNT"},
    {.name = "force", .type = ArgumentType::kPureToken, .flags = kOptional, .token = "FORCE"},
};

inline constexpr ArgumentSpec kXpendingFiltersArguments[] = {
    {.name = "min-idle-time",
     .type = ArgumentType::kInteger,
     .flags = kOptional,
     .token = "IDLE",
     .since = "6.2.0"},
    {.name = "start", .type = ArgumentType::kString},
    {.name = "end", .type = ArgumentType::kString},
    {.name = "count", .type = ArgumentType::kInteger},
    {.name = "consumer", .type = ArgumentType::kString, .flags = kOptional},
};

inline constexpr ArgumentSpec kXpendingArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "group", .type = ArgumentType::kString},
    {.name = "filters",
     .type = ArgumentType::kBlock,
     .flags = kOptional,
     .arguments = kXpendingFiltersArguments},
};

inline constexpr ArgumentSpec kXrangeArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "start", .type = ArgumentType::kString},
    {.name = "end", .type = ArgumentType::kString},
    {.name = "count", .type = ArgumentType::kInteger, .flags = kOptional, .token = "COUNT"},
};

inline constexpr ArgumentSpec kXreadStreamsArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .flags = kMultiple, .key_spec_index = 0},
    {.name = "ID", .type = ArgumentType::kString, .flags = kMultiple},
};

inline constexpr ArgumentSpec kStreamsBlock = {.name = "streams",
                                               .type = ArgumentType::kBlock,
                                               .token = "STREAMS",
                                               .arguments = kXreadStreamsArguments};

inline constexpr ArgumentSpec kXreadArguments[] = {
    {.name = "count", .type = ArgumentType::kInteger, .flags = kOptional, .token = "COUNT"},
    {.name = "milliseconds", .type = ArgumentType::kInteger, .flags = kOptional, .token = "BLOCK"},
    kStreamsBlock,
};

inline constexpr ArgumentSpec kXreadgroupGroupBlockArguments[] = {
    {.name = "group", .type = ArgumentType::kString},
    {.name = "consumer", .type = ArgumentType::kString},
};

inline constexpr ArgumentSpec kXreadgroupArguments[] = {
    {.name = "group-block",
     .type = ArgumentType::kBlock,
     .token = "GROUP",
     .arguments = kXreadgroupGroupBlockArguments},
    {.name = "count", .type = ArgumentType::kInteger, .flags = kOptional, .token = "COUNT"},
    {.name = "milliseconds", .type = ArgumentType::kInteger, .flags = kOptional, .token = "BLOCK"},
    {.name = "min-idle-time", .type = ArgumentType::kInteger, .flags = kOptional, .token = "CLAIM"},
    {.name = "noack", .type = ArgumentType::kPureToken, .flags = kOptional, .token = "NOACK"},
    kStreamsBlock,
};

inline constexpr ArgumentSpec kXrevrangeArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "end", .type = ArgumentType::kString},
    {.name = "start", .type = ArgumentType::kString},
    {.name = "count", .type = ArgumentType::kInteger, .flags = kOptional, .token = "COUNT"},
};

inline constexpr ArgumentSpec kXsetidArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "last-id", .type = ArgumentType::kString},
    {.name = "entries-added",
     .type = ArgumentType::kInteger,
     .flags = kOptional,
     .token = "ENTRIESADDED",
     .since = "7.0.0"},
    {.name = "max-deleted-id",
     .type = ArgumentType::kString,
     .flags = kOptional,
     .token = "MAXDELETEDID",
     .since = "7.0.0"},
};

inline constexpr ArgumentSpec kXtrimArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "trim", .type = ArgumentType::kBlock, .arguments = kXaddTrimArguments},
    kCondition,
};

}  // namespace holdfast::commands::stream_arguments
