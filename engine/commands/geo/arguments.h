// The argument trees of the geo family, for COMMAND DOCS.
#pragma once

#include "engine/commands/spec/row_parts.h"

namespace holdfast::commands::geo_arguments {

inline constexpr ArgumentSpec kGeoaddDataArguments[] = {
    {.name = "longitude", .type = ArgumentType::kDouble},
    {.name = "latitude", .type = ArgumentType::kDouble},
    {.name = "member", .type = ArgumentType::kString},
};

inline constexpr ArgumentSpec kGeoaddArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "condition",
     .type = ArgumentType::kOneOf,
     .flags = kOptional,
     .since = "6.2.0",
     .arguments = row_parts::kNxOrXx},
    {.name = "change",
     .type = ArgumentType::kPureToken,
     .flags = kOptional,
     .token = "CH",
     .since = "6.2.0"},
    {.name = "data",
     .type = ArgumentType::kBlock,
     .flags = kMultiple,
     .arguments = kGeoaddDataArguments},
};

inline constexpr ArgumentSpec kGeodistUnitArguments[] = {
    {.name = "m", .type = ArgumentType::kPureToken, .token = "m"},
    {.name = "km", .type = ArgumentType::kPureToken, .token = "km"},
    {.name = "ft", .type = ArgumentType::kPureToken, .token = "ft"},
    {.name = "mi", .type = ArgumentType::kPureToken, .token = "mi"},
};

inline constexpr ArgumentSpec kGeodistArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "member1", .type = ArgumentType::kString},
    {.name = "member2", .type = ArgumentType::kString},
    {.name = "unit",
     .type = ArgumentType::kOneOf,
     .flags = kOptional,
     .arguments = kGeodistUnitArguments},
};

inline constexpr ArgumentSpec kGeohashArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "member", .type = ArgumentType::kString, .flags = kOptional | kMultiple},
};

inline constexpr ArgumentSpec kGeoradiusCountBlockArguments[] = {
    {.name = "count", .type = ArgumentType::kInteger, .token = "COUNT"},
    {.name = "any",
     .type = ArgumentType::kPureToken,
     .flags = kOptional,
     .token = "ANY",
     .since = "6.2.0"},
};

inline constexpr ArgumentSpec kGeoradiusStoreArguments[] = {
    {.name = "storekey", .type = ArgumentType::kKey, .token = "STORE", .key_spec_index = 1},
    {.name = "storedistkey", .type = ArgumentType::kKey, .token = "STOREDIST", .key_spec_index = 2},
};

inline constexpr ArgumentSpec kOrderOption = {.name = "order",
                                              .type = ArgumentType::kOneOf,
                                              .flags = kOptional,
                                              .arguments = row_parts::kAscOrDesc};

inline constexpr ArgumentSpec kWithCoordOption = {.name = "withcoord",
                                                  .type = ArgumentType::kPureToken,
                                                  .flags = kOptional,
                                                  .token = "WITHCOORD"};

inline constexpr ArgumentSpec kStoreOption = {.name = "store",
                                              .type = ArgumentType::kOneOf,
                                              .flags = kOptional,
                                              .arguments = kGeoradiusStoreArguments};

inline constexpr ArgumentSpec kGeoradiusArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "longitude", .type = ArgumentType::kDouble},
    {.name = "latitude", .type = ArgumentType::kDouble},
    {.name = "radius", .type = ArgumentType::kDouble},
    {.name = "unit", .type = ArgumentType::kOneOf, .arguments = kGeodistUnitArguments},
    kWithCoordOption,
    {.name = "withdist", .type = ArgumentType::kPureToken, .flags = kOptional, .token = "WITHDIST"},
    {.name = "withhash", .type = ArgumentType::kPureToken, .flags = kOptional, .token = "WITHHASH"},
    {.name = "count-block",
     .type = ArgumentType::kBlock,
     .flags = kOptional,
     .arguments = kGeoradiusCountBlockArguments},
    kOrderOption,
    kStoreOption,
};

// These are the same arguments without the last one, which stores the result.
inline constexpr auto kGeoradiusRoArguments = row_parts::WithoutLast(kGeoradiusArguments);

inline constexpr ArgumentSpec kGeoradiusbymemberCountBlockArguments[] = {
    {.name = "count", .type = ArgumentType::kInteger, .token = "COUNT"},
    {.name = "any", .type = ArgumentType::kPureToken, .flags = kOptional, .token = "ANY"},
};

inline constexpr ArgumentSpec kCountOption = {.name = "count-block",
                                              .type = ArgumentType::kBlock,
                                              .flags = kOptional,
                                              .arguments = kGeoradiusbymemberCountBlockArguments};

inline constexpr ArgumentSpec kGeoradiusbymemberArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "member", .type = ArgumentType::kString},
    {.name = "radius", .type = ArgumentType::kDouble},
    {.name = "unit", .type = ArgumentType::kOneOf, .arguments = kGeodistUnitArguments},
    kWithCoordOption,
    {.name = "withdist", .type = ArgumentType::kPureToken, .flags = kOptional, .token = "WITHDIST"},
    {.name = "withhash", .type = ArgumentType::kPureToken, .flags = kOptional, .token = "WITHHASH"},
    kCountOption,
    kOrderOption,
    kStoreOption,
};

// These are the same arguments without the last one, which stores the result.
inline constexpr auto kGeoradiusbymemberRoArguments =
    row_parts::WithoutLast(kGeoradiusbymemberArguments);

inline constexpr ArgumentSpec kGeosearchFromFromlonlatArguments[] = {
    {.name = "longitude", .type = ArgumentType::kDouble},
    {.name = "latitude", .type = ArgumentType::kDouble},
};

inline constexpr ArgumentSpec kGeosearchFromArguments[] = {
    {.name = "member", .type = ArgumentType::kString, .token = "FROMMEMBER"},
    {.name = "fromlonlat",
     .type = ArgumentType::kBlock,
     .token = "FROMLONLAT",
     .arguments = kGeosearchFromFromlonlatArguments},
};

inline constexpr ArgumentSpec kGeosearchByCircleArguments[] = {
    {.name = "radius", .type = ArgumentType::kDouble, .token = "BYRADIUS"},
    {.name = "unit", .type = ArgumentType::kOneOf, .arguments = kGeodistUnitArguments},
};

inline constexpr ArgumentSpec kGeosearchByBoxArguments[] = {
    {.name = "width", .type = ArgumentType::kDouble, .token = "BYBOX"},
    {.name = "height", .type = ArgumentType::kDouble},
    {.name = "unit", .type = ArgumentType::kOneOf, .arguments = kGeodistUnitArguments},
};

inline constexpr ArgumentSpec kGeosearchByPolygonArguments[] = {
    {.name = "num-vertices", .type = ArgumentType::kInteger, .token = "BYPOLYGON"},
    {.name = "vertices",
     .type = ArgumentType::kBlock,
     .flags = kMultiple,
     .arguments = kGeosearchFromFromlonlatArguments},
};

inline constexpr ArgumentSpec kGeosearchByArguments[] = {
    {.name = "circle", .type = ArgumentType::kBlock, .arguments = kGeosearchByCircleArguments},
    {.name = "box", .type = ArgumentType::kBlock, .arguments = kGeosearchByBoxArguments},
    {.name = "polygon",
     .type = ArgumentType::kBlock,
     .since = "9.0.0",
     .arguments = kGeosearchByPolygonArguments},
};

inline constexpr ArgumentSpec kFromOption = {.name = "from",
                                             .type = ArgumentType::kOneOf,
                                             .flags = kOptional,
                                             .arguments = kGeosearchFromArguments};

inline constexpr ArgumentSpec kGeosearchArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    kFromOption,
    {.name = "by", .type = ArgumentType::kOneOf, .arguments = kGeosearchByArguments},
    kOrderOption,
    kCountOption,
    kWithCoordOption,
    {.name = "withdist", .type = ArgumentType::kPureToken, .flags = kOptional, .token = "WITHDIST"},
    {.name = "withhash", .type = ArgumentType::kPureToken, .flags = kOptional, .token = "WITHHASH"},
};

inline constexpr ArgumentSpec kGeosearchstoreArguments[] = {
    {.name = "destination", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "source", .type = ArgumentType::kKey, .key_spec_index = 1},
    kFromOption,
    {.name = "by", .type = ArgumentType::kOneOf, .arguments = kGeosearchByArguments},
    kOrderOption,
    kCountOption,
    {.name = "storedist",
     .type = ArgumentType::kPureToken,
     .flags = kOptional,
     .token = "STOREDIST"},
};

}  // namespace holdfast::commands::geo_arguments
