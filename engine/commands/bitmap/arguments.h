// The argument trees of the bitmap family, for COMMAND DOCS.
#pragma once

#include "engine/commands/spec/command_spec.h"

namespace holdfast::commands::bitmap_arguments {

inline constexpr ArgumentSpec kBitcountRangeUnitArguments[] = {
    {.name = "byte", .type = ArgumentType::kPureToken, .token = "BYTE"},
    {.name = "bit", .type = ArgumentType::kPureToken, .token = "BIT"},
};

inline constexpr ArgumentSpec kRangeUnitOption = {.name = "unit",
                                                  .type = ArgumentType::kOneOf,
                                                  .flags = kOptional,
                                                  .since = "7.0.0",
                                                  .arguments = kBitcountRangeUnitArguments};

inline constexpr ArgumentSpec kBitcountRangeArguments[] = {
    {.name = "start", .type = ArgumentType::kInteger},
    {.name = "end", .type = ArgumentType::kInteger},
    kRangeUnitOption,
};

inline constexpr ArgumentSpec kBitcountArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "range",
     .type = ArgumentType::kBlock,
     .flags = kOptional,
     .arguments = kBitcountRangeArguments},
};

inline constexpr ArgumentSpec kBitfieldOperationGetBlockArguments[] = {
    {.name = "encoding", .type = ArgumentType::kString},
    {.name = "offset", .type = ArgumentType::kInteger},
};

inline constexpr ArgumentSpec kBitfieldOperationWriteOverflowBlockArguments[] = {
    {.name = "wrap", .type = ArgumentType::kPureToken, .token = "WRAP"},
    {.name = "sat", .type = ArgumentType::kPureToken, .token = "SAT"},
    {.name = "fail", .type = ArgumentType::kPureToken, .token = "FAIL"},
};

inline constexpr ArgumentSpec kBitfieldOperationWriteWriteOperationSetBlockArguments[] = {
    {.name = "encoding", .type = ArgumentType::kString},
    {.name = "offset", .type = ArgumentType::kInteger},
    {.name = "value", .type = ArgumentType::kInteger},
};

inline constexpr ArgumentSpec kBitfieldOperationWriteWriteOperationIncrbyBlockArguments[] = {
    {.name = "encoding", .type = ArgumentType::kString},
    {.name = "offset", .type = ArgumentType::kInteger},
    {.name = "increment", .type = ArgumentType::kInteger},
};

inline constexpr ArgumentSpec kBitfieldOperationWriteWriteOperationArguments[] = {
    {.name = "set-block",
     .type = ArgumentType::kBlock,
     .token = "SET",
     .arguments = kBitfieldOperationWriteWriteOperationSetBlockArguments},
    {.name = "incrby-block",
     .type = ArgumentType::kBlock,
     .token = "INCRBY",
     .arguments = kBitfieldOperationWriteWriteOperationIncrbyBlockArguments},
};

inline constexpr ArgumentSpec kBitfieldOperationWriteArguments[] = {
    {.name = "overflow-block",
     .type = ArgumentType::kOneOf,
     .flags = kOptional,
     .token = "OVERFLOW",
     .arguments = kBitfieldOperationWriteOverflowBlockArguments},
    {.name = "write-operation",
     .type = ArgumentType::kOneOf,
     .arguments = kBitfieldOperationWriteWriteOperationArguments},
};

inline constexpr ArgumentSpec kBitfieldOperationArguments[] = {
    {.name = "get-block",
     .type = ArgumentType::kBlock,
     .token = "GET",
     .arguments = kBitfieldOperationGetBlockArguments},
    {.name = "write", .type = ArgumentType::kBlock, .arguments = kBitfieldOperationWriteArguments},
};

inline constexpr ArgumentSpec kBitfieldArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "operation",
     .type = ArgumentType::kOneOf,
     .flags = kOptional | kMultiple,
     .arguments = kBitfieldOperationArguments},
};

inline constexpr ArgumentSpec kBitfieldRoArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "get-block",
     .type = ArgumentType::kBlock,
     .flags = kOptional | kMultiple | kMultipleToken,
     .token = "GET",
     .arguments = kBitfieldOperationGetBlockArguments},
};

inline constexpr ArgumentSpec kBitopOperationArguments[] = {
    {.name = "and", .type = ArgumentType::kPureToken, .token = "AND"},
    {.name = "or", .type = ArgumentType::kPureToken, .token = "OR"},
    {.name = "xor", .type = ArgumentType::kPureToken, .token = "XOR"},
    {.name = "not", .type = ArgumentType::kPureToken, .token = "NOT"},
    {.name = "diff", .type = ArgumentType::kPureToken, .token = "DIFF", .since = "8.2.0"},
    {.name = "diff1", .type = ArgumentType::kPureToken, .token = "DIFF1", .since = "8.2.0"},
    {.name = "andor", .type = ArgumentType::kPureToken, .token = "ANDOR", .since = "8.2.0"},
    {.name = "one", .type = ArgumentType::kPureToken, .token = "ONE", .since = "8.2.0"},
};

inline constexpr ArgumentSpec kBitopArguments[] = {
    {.name = "operation", .type = ArgumentType::kOneOf, .arguments = kBitopOperationArguments},
    {.name = "destkey", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "key", .type = ArgumentType::kKey, .flags = kMultiple, .key_spec_index = 1},
};

inline constexpr ArgumentSpec kBitposRangeEndUnitBlockArguments[] = {
    {.name = "end", .type = ArgumentType::kInteger},
    kRangeUnitOption,
};

inline constexpr ArgumentSpec kBitposRangeArguments[] = {
    {.name = "start", .type = ArgumentType::kInteger},
    {.name = "end-unit-block",
     .type = ArgumentType::kBlock,
     .flags = kOptional,
     .arguments = kBitposRangeEndUnitBlockArguments},
};

inline constexpr ArgumentSpec kBitposArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "bit", .type = ArgumentType::kInteger},
    {.name = "range",
     .type = ArgumentType::kBlock,
     .flags = kOptional,
     .arguments = kBitposRangeArguments},
};

inline constexpr ArgumentSpec kGetbitArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "offset", .type = ArgumentType::kInteger},
};

inline constexpr ArgumentSpec kSetbitArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "offset", .type = ArgumentType::kInteger},
    {.name = "value", .type = ArgumentType::kInteger},
};

}  // namespace holdfast::commands::bitmap_arguments
