// The argument trees of the string family, for COMMAND DOCS.
#pragma once

#include "engine/commands/spec/row_parts.h"

namespace holdfast::commands::string_arguments {

inline constexpr ArgumentSpec kKeyAndValueArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "value", .type = ArgumentType::kString},
};

inline constexpr ArgumentSpec kDecrbyArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "decrement", .type = ArgumentType::kInteger},
};

inline constexpr ArgumentSpec kDelexConditionArguments[] = {
    {.name = "ifeq-value", .type = ArgumentType::kString, .token = "IFEQ"},
    {.name = "ifne-value", .type = ArgumentType::kString, .token = "IFNE"},
    {.name = "ifdeq-digest", .type = ArgumentType::kString, .token = "IFDEQ"},
    {.name = "ifdne-digest", .type = ArgumentType::kString, .token = "IFDNE"},
};

inline constexpr ArgumentSpec kDelexArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "condition",
     .type = ArgumentType::kOneOf,
     .flags = kOptional,
     .arguments = kDelexConditionArguments},
};

inline constexpr ArgumentSpec kExpirationOption = {.name = "expiration",
                                                   .type = ArgumentType::kOneOf,
                                                   .flags = kOptional,
                                                   .arguments = row_parts::kExpiryOrPersist};

inline constexpr ArgumentSpec kGetexArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    kExpirationOption,
};

inline constexpr ArgumentSpec kGetrangeArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "start", .type = ArgumentType::kInteger},
    {.name = "end", .type = ArgumentType::kInteger},
};

inline constexpr ArgumentSpec kIncrbyArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "increment", .type = ArgumentType::kInteger},
};

inline constexpr ArgumentSpec kIncrbyfloatArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "increment", .type = ArgumentType::kDouble},
};

inline constexpr ArgumentSpec kIncrexIncrementArguments[] = {
    {.name = "float", .type = ArgumentType::kDouble, .token = "BYFLOAT"},
    {.name = "integer", .type = ArgumentType::kInteger, .token = "BYINT"},
};

inline constexpr ArgumentSpec kIncrexArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "increment",
     .type = ArgumentType::kOneOf,
     .flags = kOptional,
     .arguments = kIncrexIncrementArguments},
    {.name = "saturate", .type = ArgumentType::kPureToken, .flags = kOptional, .token = "SATURATE"},
    {.name = "lowerbound", .type = ArgumentType::kString, .flags = kOptional, .token = "LBOUND"},
    {.name = "upperbound", .type = ArgumentType::kString, .flags = kOptional, .token = "UBOUND"},
    kExpirationOption,
    {.name = "enx", .type = ArgumentType::kPureToken, .flags = kOptional, .token = "ENX"},
};

inline constexpr ArgumentSpec kLcsArguments[] = {
    {.name = "key1", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "key2", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "len", .type = ArgumentType::kPureToken, .flags = kOptional, .token = "LEN"},
    {.name = "idx", .type = ArgumentType::kPureToken, .flags = kOptional, .token = "IDX"},
    {.name = "len", .type = ArgumentType::kInteger, .flags = kOptional, .token = "MINMATCHLEN"},
    {.name = "withmatchlen",
     .type = ArgumentType::kPureToken,
     .flags = kOptional,
     .token = "WITHMATCHLEN"},
};

inline constexpr ArgumentSpec kKeysAndValuesArguments[] = {
    {.name = "key_value",
     .type = ArgumentType::kBlock,
     .flags = kMultiple,
     .arguments = kKeyAndValueArguments},
};

inline constexpr ArgumentSpec kMsetexArguments[] = {
    {.name = "numkeys", .type = ArgumentType::kInteger},
    {.name = "data",
     .type = ArgumentType::kBlock,
     .flags = kMultiple,
     .arguments = kKeyAndValueArguments},
    {.name = "condition",
     .type = ArgumentType::kOneOf,
     .flags = kOptional,
     .arguments = row_parts::kNxOrXx},
    {.name = "expiration",
     .type = ArgumentType::kOneOf,
     .flags = kOptional,
     .arguments = row_parts::kExpiryOrKeepTtl},
};

inline constexpr ArgumentSpec kPsetexArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "milliseconds", .type = ArgumentType::kInteger},
    {.name = "value", .type = ArgumentType::kString},
};

inline constexpr ArgumentSpec kSetConditionArguments[] = {
    {.name = "nx", .type = ArgumentType::kPureToken, .token = "NX"},
    {.name = "xx", .type = ArgumentType::kPureToken, .token = "XX"},
    {.name = "ifeq-value", .type = ArgumentType::kString, .token = "IFEQ", .since = "8.4.0"},
    {.name = "ifne-value", .type = ArgumentType::kString, .token = "IFNE", .since = "8.4.0"},
    {.name = "ifdeq-digest", .type = ArgumentType::kString, .token = "IFDEQ", .since = "8.4.0"},
    {.name = "ifdne-digest", .type = ArgumentType::kString, .token = "IFDNE", .since = "8.4.0"},
};

inline constexpr ArgumentSpec kSetExpirationArguments[] = {
    {.name = "seconds", .type = ArgumentType::kInteger, .token = "EX", .since = "2.6.12"},
    {.name = "milliseconds", .type = ArgumentType::kInteger, .token = "PX", .since = "2.6.12"},
    {.name = "unix-time-seconds",
     .type = ArgumentType::kUnixTime,
     .token = "EXAT",
     .since = "6.2.0"},
    {.name = "unix-time-milliseconds",
     .type = ArgumentType::kUnixTime,
     .token = "PXAT",
     .since = "6.2.0"},
    {.name = "keepttl", .type = ArgumentType::kPureToken, .token = "KEEPTTL", .since = "6.0.0"},
};

inline constexpr ArgumentSpec kSetArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "value", .type = ArgumentType::kString},
    {.name = "condition",
     .type = ArgumentType::kOneOf,
     .flags = kOptional,
     .since = "2.6.12",
     .arguments = kSetConditionArguments},
    {.name = "get",
     .type = ArgumentType::kPureToken,
     .flags = kOptional,
     .token = "GET",
     .since = "6.2.0"},
    {.name = "expiration",
     .type = ArgumentType::kOneOf,
     .flags = kOptional,
     .arguments = kSetExpirationArguments},
};

inline constexpr ArgumentSpec kSetexArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "seconds", .type = ArgumentType::kInteger},
    {.name = "value", .type = ArgumentType::kString},
};

inline constexpr ArgumentSpec kSetrangeArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "offset", .type = ArgumentType::kInteger},
    {.name = "value", .type = ArgumentType::kString},
};

}  // namespace holdfast::commands::string_arguments
