// The argument trees of the geo family, for COMMAND DOCS.
#pragma once

#include "engine/commands/spec/command_spec.h"

namespace holdfast::commands::geo_arguments {

inline constexpr ArgumentSpec kGeoaddConditionArguments[] = {
    {.name = "nx", .type = ArgumentType::kPureToken, .token = "NX"},
    {.name = "xx", .type = ArgumentType::kPureToken, .token = "XX"},
};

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
     .arguments = kGeoaddConditionArguments},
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

inline constexpr ArgumentSpec kGeoradiusOrderArguments[] = {
    {.name = "asc", .type = ArgumentType::kPureToken, .token = "ASC"},
    {.name = "desc", .type = ArgumentType::kPureToken, .token = "DESC"},
};

inline constexpr ArgumentSpec kGeoradiusStoreArguments[] = {
    {.name = "storekey", .type = ArgumentType::kKey, .token = "STORE", .key_spec_index = 1},
    {.name = "storedistkey", .type = ArgumentType::kKey, .token = "STOREDIST", .key_spec_index = 2},
};

inline constexpr ArgumentSpec kGeoradiusArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "longitude", .type = ArgumentType::kDouble},
    {.name = "latitude", .type = ArgumentType::kDouble},
    {.name = "radius", .type = ArgumentType::kDouble},
    {.name = "unit", .type = ArgumentType::kOneOf, .arguments = kGeodistUnitArguments},
    {.name = "withcoord",
     .type = ArgumentType::kPureToken,
     .flags = kOptional,
     .token = "WITHCOORD"},
    {.name = "withdist", .type = ArgumentType::kPureToken, .flags = kOptional, .token = "WITHDIST"},
    {.name = "withhash", .type = ArgumentType::kPureToken, .flags = kOptional, .token = "WITHHASH"},
    {.name = "count-block",
     .type = ArgumentType::kBlock,
     .flags = kOptional,
     .arguments = kGeoradiusCountBlockArguments},
    {.name = "order",
     .type = ArgumentType::kOneOf,
     .flags = kOptional,
     .arguments = kGeoradiusOrderArguments},
    {.name = "store",
     .type = ArgumentType::kOneOf,
     .flags = kOptional,
     .arguments = kGeoradiusStoreArguments},
};

inline constexpr ArgumentSpec kGeoradiusRoArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "longitude", .type = ArgumentType::kDouble},
    {.name = "latitude", .type = ArgumentType::kDouble},
    {.name = "radius", .type = ArgumentType::kDouble},
    {.name = "unit", .type = ArgumentType::kOneOf, .arguments = kGeodistUnitArguments},
    {.name = "withcoord",
     .type = ArgumentType::kPureToken,
     .flags = kOptional,
     .token = "WITHCOORD"},
    {.name = "withdist", .type = ArgumentType::kPureToken, .flags = kOptional, .token = "WITHDIST"},
    {.name = "withhash", .type = ArgumentType::kPureToken, .flags = kOptional, .token = "WITHHASH"},
    {.name = "count-block",
     .type = ArgumentType::kBlock,
     .flags = kOptional,
     .arguments = kGeoradiusCountBlockArguments},
    {.name = "order",
     .type = ArgumentType::kOneOf,
     .flags = kOptional,
     .arguments = kGeoradiusOrderArguments},
};

inline constexpr ArgumentSpec kGeoradiusbymemberCountBlockArguments[] = {
    {.name = "count", .type = ArgumentType::kInteger, .token = "COUNT"},
    {.name = "any", .type = ArgumentType::kPureToken, .flags = kOptional, .token = "ANY"},
};

inline constexpr ArgumentSpec kGeoradiusbymemberArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "member", .type = ArgumentType::kString},
    {.name = "radius", .type = ArgumentType::kDouble},
    {.name = "unit", .type = ArgumentType::kOneOf, .arguments = kGeodistUnitArguments},
    {.name = "withcoord",
     .type = ArgumentType::kPureToken,
     .flags = kOptional,
     .token = "WITHCOORD"},
    {.name = "withdist", .type = ArgumentType::kPureToken, .flags = kOptional, .token = "WITHDIST"},
    {.name = "withhash", .type = ArgumentType::kPureToken, .flags = kOptional, .token = "WITHHASH"},
    {.name = "count-block",
     .type = ArgumentType::kBlock,
     .flags = kOptional,
     .arguments = kGeoradiusbymemberCountBlockArguments},
    {.name = "order",
     .type = ArgumentType::kOneOf,
     .flags = kOptional,
     .arguments = kGeoradiusOrderArguments},
    {.name = "store",
     .type = ArgumentType::kOneOf,
     .flags = kOptional,
     .arguments = kGeoradiusStoreArguments},
};

inline constexpr ArgumentSpec kGeoradiusbymemberRoArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "member", .type = ArgumentType::kString},
    {.name = "radius", .type = ArgumentType::kDouble},
    {.name = "unit", .type = ArgumentType::kOneOf, .arguments = kGeodistUnitArguments},
    {.name = "withcoord",
     .type = ArgumentType::kPureToken,
     .flags = kOptional,
     .token = "WITHCOORD"},
    {.name = "withdist", .type = ArgumentType::kPureToken, .flags = kOptional, .token = "WITHDIST"},
    {.name = "withhash", .type = ArgumentType::kPureToken, .flags = kOptional, .token = "WITHHASH"},
    {.name = "count-block",
     .type = ArgumentType::kBlock,
     .flags = kOptional,
     .arguments = kGeoradiusbymemberCountBlockArguments},
    {.name = "order",
     .type = ArgumentType::kOneOf,
     .flags = kOptional,
     .arguments = kGeoradiusOrderArguments},
};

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

inline constexpr ArgumentSpec kGeosearchArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "from",
     .type = ArgumentType::kOneOf,
     .flags = kOptional,
     .arguments = kGeosearchFromArguments},
    {.name = "by", .type = ArgumentType::kOneOf, .arguments = kGeosearchByArguments},
    {.name = "order",
     .type = ArgumentType::kOneOf,
     .flags = kOptional,
     .arguments = kGeoradiusOrderArguments},
    {.name = "count-block",
     .type = ArgumentType::kBlock,
     .flags = kOptional,
     .arguments = kGeoradiusbymemberCountBlockArguments},
    {.name = "withcoord",
     .type = ArgumentType::kPureToken,
     .flags = kOptional,
     .token = "WITHCOORD"},
    {.name = "withdist", .type = ArgumentType::kPureToken, .flags = kOptional, .token = "WITHDIST"},
    {.name = "withhash", .type = ArgumentType::kPureToken, .flags = kOptional, .token = "WITHHASH"},
};

inline constexpr ArgumentSpec kGeosearchstoreArguments[] = {
    {.name = "destination", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "source", .type = ArgumentType::kKey, .key_spec_index = 1},
    {.name = "from",
     .type = ArgumentType::kOneOf,
     .flags = kOptional,
     .arguments = kGeosearchFromArguments},
    {.name = "by", .type = ArgumentType::kOneOf, .arguments = kGeosearchByArguments},
    {.name = "order",
     .type = ArgumentType::kOneOf,
     .flags = kOptional,
     .arguments = kGeoradiusOrderArguments},
    {.name = "count-block",
     .type = ArgumentType::kBlock,
     .flags = kOptional,
     .arguments = kGeoradiusbymemberCountBlockArguments},
    {.name = "storedist",
     .type = ArgumentType::kPureToken,
     .flags = kOptional,
     .token = "STOREDIST"},
};

}  // namespace holdfast::commands::geo_arguments
