// The argument trees of the JSON family, for COMMAND DOCS.
#pragma once

#include <span>
#include <string_view>

#include "engine/commands/spec/command_spec.h"

namespace holdfast::commands::documents::syntax {

constexpr ArgumentSpec Keyword(std::string_view name, std::string_view token) {
  return {.name = name, .type = ArgumentType::kPureToken, .token = token};
}
constexpr ArgumentSpec Choice(std::string_view name, std::string_view token,
                              std::span<const ArgumentSpec> choices) {
  return {.name = name,
          .type = ArgumentType::kOneOf,
          .flags = kOptional,
          .token = token,
          .arguments = choices};
}

inline constexpr ArgumentSpec kKey = {
    .name = "key", .type = ArgumentType::kKey, .key_spec_index = 0};
inline constexpr ArgumentSpec kPath = {.name = "path"};
inline constexpr ArgumentSpec kOptionalPath = {.name = "path", .flags = kOptional};
inline constexpr ArgumentSpec kValue = {.name = "value"};
inline constexpr ArgumentSpec kValues = {.name = "value", .flags = kMultiple};
inline constexpr ArgumentSpec kStart = {.name = "start", .type = ArgumentType::kInteger};

inline constexpr ArgumentSpec kKeyAndPath[] = {kKey, kPath};
inline constexpr ArgumentSpec kKeyAndOptionalPath[] = {kKey, kOptionalPath};
inline constexpr ArgumentSpec kArithmetic[] = {
    kKey, kPath, {.name = "number", .type = ArgumentType::kDouble}};
inline constexpr ArgumentSpec kStrAppend[] = {kKey, kOptionalPath, kValue};

inline constexpr ArgumentSpec kArrAppend[] = {kKey, kPath, kValues};
inline constexpr ArgumentSpec kArrInsert[] = {
    kKey, kPath, {.name = "index", .type = ArgumentType::kInteger}, kValues};
inline constexpr ArgumentSpec kArrTrim[] = {
    kKey, kPath, kStart, {.name = "stop", .type = ArgumentType::kInteger}};
inline constexpr ArgumentSpec kSearchRange[] = {
    kStart, {.name = "stop", .type = ArgumentType::kInteger, .flags = kOptional}};
inline constexpr ArgumentSpec kArrIndex[] = {
    kKey,
    kPath,
    kValue,
    {.name = "range", .type = ArgumentType::kBlock, .flags = kOptional, .arguments = kSearchRange},
};
inline constexpr ArgumentSpec kPopFormats[] = {
    Keyword("strings", "STRINGS"), Keyword("expand1", "EXPAND1"), Keyword("expand", "EXPAND")};
inline constexpr ArgumentSpec kPathAndIndex[] = {
    kPath, {.name = "index", .type = ArgumentType::kInteger, .flags = kOptional}};
inline constexpr ArgumentSpec kArrPop[] = {
    kKey,
    Choice("format", "FORMAT", kPopFormats),
    {.name = "place", .type = ArgumentType::kBlock, .flags = kOptional, .arguments = kPathAndIndex},
};

inline constexpr ArgumentSpec kDebugSubcommands[] = {
    {.name = "memory",
     .type = ArgumentType::kBlock,
     .token = "MEMORY",
     .arguments = kKeyAndOptionalPath},
    Keyword("help", "HELP"),
};
inline constexpr ArgumentSpec kDebug[] = {
    {.name = "subcommand", .type = ArgumentType::kOneOf, .arguments = kDebugSubcommands}};

inline constexpr ArgumentSpec kGetFormats[] = {
    Keyword("string", "STRING"), Keyword("expand1", "EXPAND1"), Keyword("expand", "EXPAND")};
inline constexpr ArgumentSpec kGet[] = {
    kKey,
    {.name = "indent", .flags = kOptional, .token = "INDENT"},
    {.name = "newline", .flags = kOptional, .token = "NEWLINE"},
    {.name = "space", .flags = kOptional, .token = "SPACE"},
    Choice("format", "FORMAT", kGetFormats),
    {.name = "path", .flags = kOptional | kMultiple},
};
inline constexpr ArgumentSpec kMGet[] = {
    {.name = "key", .type = ArgumentType::kKey, .flags = kMultiple, .key_spec_index = 0}, kPath};

inline constexpr ArgumentSpec kValueFormats[] = {Keyword("json", "JSON"),
                                                 Keyword("string", "STRING")};
inline constexpr ArgumentSpec kConditions[] = {Keyword("nx", "NX"), Keyword("xx", "XX")};
inline constexpr ArgumentSpec kPrecisions[] = {Keyword("bf16", "BF16"), Keyword("fp16", "FP16"),
                                               Keyword("fp32", "FP32"), Keyword("fp64", "FP64")};
inline constexpr ArgumentSpec kSet[] = {
    kKey,
    kPath,
    kValue,
    Choice("condition", "", kConditions),
    Choice("precision", "FPHA", kPrecisions),
    Choice("format", "FORMAT", kValueFormats),
};
inline constexpr ArgumentSpec kMerge[] = {kKey, kPath, kValue,
                                          Choice("format", "FORMAT", kValueFormats)};
inline constexpr ArgumentSpec kTriplet[] = {kKey, kPath, kValue};
inline constexpr ArgumentSpec kMSet[] = {
    {.name = "triplet", .type = ArgumentType::kBlock, .flags = kMultiple, .arguments = kTriplet}};

}  // namespace holdfast::commands::documents::syntax
