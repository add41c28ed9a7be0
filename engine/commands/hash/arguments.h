// The argument trees of the hash family, for COMMAND DOCS.
#pragma once

#include "engine/commands/spec/row_parts.h"

namespace holdfast::commands::hash_arguments {

inline constexpr ArgumentSpec kHdelArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "field", .type = ArgumentType::kString, .flags = kMultiple},
};

inline constexpr ArgumentSpec kHexistsArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "field", .type = ArgumentType::kString},
};

inline constexpr ArgumentSpec kHincrbyArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "field", .type = ArgumentType::kString},
    {.name = "increment", .type = ArgumentType::kInteger},
};

inline constexpr ArgumentSpec kHincrbyfloatArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "field", .type = ArgumentType::kString},
    {.name = "increment", .type = ArgumentType::kDouble},
};

inline constexpr ArgumentSpec kFieldsAndValuesBlock = {.name = "data",
                                                       .type = ArgumentType::kBlock,
                                                       .flags = kMultiple,
                                                       .arguments = row_parts::kFieldAndValue};

inline constexpr ArgumentSpec kHmsetArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    kFieldsAndValuesBlock,
};

inline constexpr ArgumentSpec kHrandfieldOptionsArguments[] = {
    {.name = "count", .type = ArgumentType::kInteger},
    {.name = "withvalues",
     .type = ArgumentType::kPureToken,
     .flags = kOptional,
     .token = "WITHVALUES"},
};

inline constexpr ArgumentSpec kHrandfieldArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "options",
     .type = ArgumentType::kBlock,
     .flags = kOptional,
     .arguments = kHrandfieldOptionsArguments},
};

inline constexpr ArgumentSpec kHsetnxArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "field", .type = ArgumentType::kString},
    {.name = "value", .type = ArgumentType::kString},
};

// FIELDS numfields field [field ...]
inline constexpr ArgumentSpec kFieldNames[] = {
    {.name = "numfields", .type = ArgumentType::kInteger},
    {.name = "field", .type = ArgumentType::kString, .flags = kMultiple},
};
inline constexpr ArgumentSpec kFieldsBlock = {
    .name = "fields", .type = ArgumentType::kBlock, .token = "FIELDS", .arguments = kFieldNames};

inline constexpr ArgumentSpec kFieldsArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    kFieldsBlock,
};

inline constexpr ArgumentSpec kExpiryCondition = {.name = "condition",
                                                  .type = ArgumentType::kOneOf,
                                                  .flags = kOptional,
                                                  .arguments = row_parts::kExpiryConditions};

inline constexpr ArgumentSpec kHexpireArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "seconds", .type = ArgumentType::kInteger},
    kExpiryCondition,
    kFieldsBlock,
};

inline constexpr ArgumentSpec kHpexpireArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "milliseconds", .type = ArgumentType::kInteger},
    kExpiryCondition,
    kFieldsBlock,
};

inline constexpr ArgumentSpec kHexpireatArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "unix-time-seconds", .type = ArgumentType::kUnixTime},
    kExpiryCondition,
    kFieldsBlock,
};

inline constexpr ArgumentSpec kHpexpireatArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "unix-time-milliseconds", .type = ArgumentType::kUnixTime},
    kExpiryCondition,
    kFieldsBlock,
};

inline constexpr ArgumentSpec kHgetexArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "expiration",
     .type = ArgumentType::kOneOf,
     .flags = kOptional,
     .arguments = row_parts::kExpiryOrPersist},
    kFieldsBlock,
};

inline constexpr ArgumentSpec kFieldsConditions[] = {
    {.name = "fnx", .type = ArgumentType::kPureToken, .token = "FNX"},
    {.name = "fxx", .type = ArgumentType::kPureToken, .token = "FXX"},
};
inline constexpr ArgumentSpec kFieldValues[] = {
    {.name = "numfields", .type = ArgumentType::kInteger},
    kFieldsAndValuesBlock,
};

inline constexpr ArgumentSpec kHsetexArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "key-condition",
     .type = ArgumentType::kOneOf,
     .flags = kOptional,
     .arguments = row_parts::kNxOrXx},
    {.name = "fields-condition",
     .type = ArgumentType::kOneOf,
     .flags = kOptional,
     .arguments = kFieldsConditions},
    {.name = "expiration",
     .type = ArgumentType::kOneOf,
     .flags = kOptional,
     .arguments = row_parts::kExpiryOrKeepTtl},
    {.name = "fields", .type = ArgumentType::kBlock, .token = "FIELDS", .arguments = kFieldValues},
};

inline constexpr ArgumentSpec kHscanArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "cursor", .type = ArgumentType::kInteger},
    {.name = "pattern", .type = ArgumentType::kPattern, .flags = kOptional, .token = "MATCH"},
    {.name = "count", .type = ArgumentType::kInteger, .flags = kOptional, .token = "COUNT"},
    {.name = "novalues",
     .type = ArgumentType::kPureToken,
     .flags = kOptional,
     .token = "NOVALUES",
     .since = "7.4.0"},
};

}  // namespace holdfast::commands::hash_arguments
