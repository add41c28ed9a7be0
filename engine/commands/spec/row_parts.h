// Many command specifications share these parts, which describe how a command accesses its key, and
// the arguments that commands of several types take.
#pragma once

#include <span>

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
inline constexpr KeySpec kReadsAll[] = {
    {.flags = kKeyRO | kKeyAccess, .need = Need::kValue, .last = -1},
};
inline constexpr KeySpec kReadsCountedKeys[] = {
    {.flags = kKeyRO | kKeyAccess,
     .need = Need::kValue,
     .find = KeySpec::Find::kKeyNum,
     .step = 1,
     .keynum_index = 0,
     .first_key = 1},
};
inline constexpr KeySpec kStoresFromSource[] = {
    {.flags = kKeyOW | kKeyUpdate, .need = Need::kExistence},
    {.flags = kKeyRO | kKeyAccess, .need = Need::kValue, .begin_position = 2},
};
inline constexpr KeySpec kMovesElement[] = {
    {.flags = kKeyRW | kKeyAccess | kKeyDelete, .need = Need::kValue},
    {.flags = kKeyRW | kKeyInsert, .need = Need::kValue, .begin_position = 2},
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
inline constexpr ArgumentSpec kNxOrXx[] = {
    {.name = "nx", .type = ArgumentType::kPureToken, .token = "NX"},
    {.name = "xx", .type = ArgumentType::kPureToken, .token = "XX"},
};
inline constexpr ArgumentSpec kAscOrDesc[] = {
    {.name = "asc", .type = ArgumentType::kPureToken, .token = "ASC"},
    {.name = "desc", .type = ArgumentType::kPureToken, .token = "DESC"},
};
inline constexpr ArgumentSpec kFieldAndValue[] = {
    {.name = "field", .type = ArgumentType::kString},
    {.name = "value", .type = ArgumentType::kString},
};
inline constexpr ArgumentSpec kExpiryOrPersist[] = {
    {.name = "seconds", .type = ArgumentType::kInteger, .token = "EX"},
    {.name = "milliseconds", .type = ArgumentType::kInteger, .token = "PX"},
    {.name = "unix-time-seconds", .type = ArgumentType::kUnixTime, .token = "EXAT"},
    {.name = "unix-time-milliseconds", .type = ArgumentType::kUnixTime, .token = "PXAT"},
    {.name = "persist", .type = ArgumentType::kPureToken, .token = "PERSIST"},
};
inline constexpr ArgumentSpec kExpiryOrKeepTtl[] = {
    {.name = "seconds", .type = ArgumentType::kInteger, .token = "EX"},
    {.name = "milliseconds", .type = ArgumentType::kInteger, .token = "PX"},
    {.name = "unix-time-seconds", .type = ArgumentType::kUnixTime, .token = "EXAT"},
    {.name = "unix-time-milliseconds", .type = ArgumentType::kUnixTime, .token = "PXAT"},
    {.name = "keepttl", .type = ArgumentType::kPureToken, .token = "KEEPTTL"},
};
inline constexpr ArgumentSpec kKeyAndIndexRange[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "start", .type = ArgumentType::kInteger},
    {.name = "stop", .type = ArgumentType::kInteger},
};
inline constexpr ArgumentSpec kKeyAndMember[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "member", .type = ArgumentType::kString},
};
inline constexpr ArgumentSpec kKeyAndMembers[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "member", .type = ArgumentType::kString, .flags = kMultiple},
};
inline constexpr ArgumentSpec kIntercardArguments[] = {
    {.name = "numkeys", .type = ArgumentType::kInteger},
    {.name = "key", .type = ArgumentType::kKey, .flags = kMultiple, .key_spec_index = 0},
    {.name = "limit", .type = ArgumentType::kInteger, .flags = kOptional, .token = "LIMIT"},
};
inline constexpr ArgumentSpec kOffsetAndCount[] = {
    {.name = "offset", .type = ArgumentType::kInteger},
    {.name = "count", .type = ArgumentType::kInteger},
};

constexpr std::span<const ArgumentSpec> WithoutLast(std::span<const ArgumentSpec> arguments) {
  return arguments.first(arguments.size() - 1);
}

}  // namespace holdfast::commands::row_parts
