// Many command specifications share these parts, which describe how a command accesses its key, and
// the arguments that commands of every type take.
#pragma once

#include "engine/commands/spec/command_spec.h"

namespace holdfast::commands::row_parts {

inline constexpr KeySpec kReads[] = {{.flags = kKeyRO | kKeyAccess, .need = Need::kValue}};
// Answers something about the value, not the value.
inline constexpr KeySpec kAsks[] = {{.flags = kKeyRO, .need = Need::kValue}};
inline constexpr KeySpec kMeasures[] = {{.flags = kKeyRO, .need = Need::kHeader}};
inline constexpr KeySpec kAddsTo[] = {{.flags = kKeyRW | kKeyInsert, .need = Need::kValue}};
inline constexpr KeySpec kUpdates[] = {{.flags = kKeyRW | kKeyUpdate, .need = Need::kValue}};
inline constexpr KeySpec kReadsAndUpdates[] = {
    {.flags = kKeyRW | kKeyAccess | kKeyUpdate, .need = Need::kValue},
};
inline constexpr KeySpec kTakesFrom[] = {
    {.flags = kKeyRW | kKeyAccess | kKeyDelete, .need = Need::kValue},
};
inline constexpr KeySpec kDeletesFrom[] = {{.flags = kKeyRW | kKeyDelete, .need = Need::kValue}};
// The first of several keys that is there: LMPOP and ZMPOP, and those that wait for one.
inline constexpr KeySpec kTakesFromOneOf[] = {
    {.flags = kKeyRW | kKeyAccess | kKeyDelete,
     .need = Need::kValue,
     .find = KeySpec::Find::kKeyNum,
     .step = 1,
     .keynum_index = 0,
     .first_key = 1},
};
inline constexpr KeySpec kTimeoutThenTakesFromOneOf[] = {
    {.flags = kKeyRW | kKeyAccess | kKeyDelete,
     .need = Need::kValue,
     .begin_position = 2,
     .find = KeySpec::Find::kKeyNum,
     .step = 1,
     .keynum_index = 0,
     .first_key = 1},
};
inline constexpr KeySpec kTakesFromOneOfThenTimeout[] = {
    {.flags = kKeyRW | kKeyAccess | kKeyDelete, .need = Need::kValue, .last = -2},
};

inline constexpr ArgumentSpec kKeyArgument[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
};
inline constexpr ArgumentSpec kKeysArgument[] = {
    {.name = "key", .type = ArgumentType::kKey, .flags = kMultiple, .key_spec_index = 0},
};
inline constexpr ArgumentSpec kKeysAndTimeout[] = {
    {.name = "key", .type = ArgumentType::kKey, .flags = kMultiple, .key_spec_index = 0},
    {.name = "timeout", .type = ArgumentType::kDouble},
};
inline constexpr HistoryNote kTimeoutHistory[] = {
    {"6.0.0", "The timeout can be a fractional number of seconds."},
};
// Of EXPIRE and HEXPIRE.
inline constexpr ArgumentSpec kExpiryConditions[] = {
    {.name = "nx", .type = ArgumentType::kPureToken, .token = "NX"},
    {.name = "xx", .type = ArgumentType::kPureToken, .token = "XX"},
    {.name = "gt", .type = ArgumentType::kPureToken, .token = "GT"},
    {.name = "lt", .type = ArgumentType::kPureToken, .token = "LT"},
};
inline constexpr ArgumentSpec kScanArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "cursor", .type = ArgumentType::kInteger},
    {.name = "pattern", .type = ArgumentType::kPattern, .flags = kOptional, .token = "MATCH"},
    {.name = "count", .type = ArgumentType::kInteger, .flags = kOptional, .token = "COUNT"},
};

}  // namespace holdfast::commands::row_parts
