// The argument trees of the Bloom filter commands, for COMMAND DOCS.
#pragma once

#include "engine/commands/spec/command_spec.h"

namespace holdfast::commands::bloom_arguments {

inline constexpr ArgumentSpec kKey = {
    .name = "key", .type = ArgumentType::kKey, .key_spec_index = 0};
inline constexpr ArgumentSpec kItems = {.name = "item", .flags = kMultiple};
inline constexpr ArgumentSpec kIterator = {.name = "iterator", .type = ArgumentType::kInteger};
inline constexpr ArgumentSpec kExpansion = {
    .name = "expansion", .type = ArgumentType::kInteger, .flags = kOptional, .token = "EXPANSION"};
inline constexpr ArgumentSpec kNonScaling = {.name = "nonscaling",
                                             .type = ArgumentType::kPureToken,
                                             .flags = kOptional,
                                             .token = "NONSCALING"};
inline constexpr ArgumentSpec kPaged = {
    .name = "paged", .type = ArgumentType::kPureToken, .flags = kOptional, .token = "PAGED"};

inline constexpr ArgumentSpec kKeyAndItem[] = {kKey, {.name = "item"}};
inline constexpr ArgumentSpec kKeyAndItems[] = {kKey, kItems};
inline constexpr ArgumentSpec kScanDump[] = {kKey, kIterator};
inline constexpr ArgumentSpec kLoadChunk[] = {kKey, kIterator, {.name = "data"}};

inline constexpr ArgumentSpec kReserve[] = {
    kKey,
    {.name = "error_rate", .type = ArgumentType::kDouble},
    {.name = "capacity", .type = ArgumentType::kInteger},
    kExpansion,
    kNonScaling,
    kPaged,
};

inline constexpr ArgumentSpec kInsert[] = {
    kKey,
    {.name = "capacity", .type = ArgumentType::kInteger, .flags = kOptional, .token = "CAPACITY"},
    {.name = "error", .type = ArgumentType::kDouble, .flags = kOptional, .token = "ERROR"},
    kExpansion,
    {.name = "nocreate", .type = ArgumentType::kPureToken, .flags = kOptional, .token = "NOCREATE"},
    kNonScaling,
    kPaged,
    {.name = "items", .type = ArgumentType::kPureToken, .token = "ITEMS"},
    kItems,
};

inline constexpr ArgumentSpec kFigures[] = {
    {.name = "capacity", .type = ArgumentType::kPureToken, .token = "CAPACITY"},
    {.name = "size", .type = ArgumentType::kPureToken, .token = "SIZE"},
    {.name = "filters", .type = ArgumentType::kPureToken, .token = "FILTERS"},
    {.name = "items", .type = ArgumentType::kPureToken, .token = "ITEMS"},
    {.name = "expansion", .type = ArgumentType::kPureToken, .token = "EXPANSION"},
};
inline constexpr ArgumentSpec kInfo[] = {
    kKey,
    {.name = "single_value",
     .type = ArgumentType::kOneOf,
     .flags = kOptional,
     .arguments = kFigures},
};

}  // namespace holdfast::commands::bloom_arguments
