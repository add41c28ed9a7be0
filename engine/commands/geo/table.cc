// The rows of the geo family.
#include "engine/commands/geo/arguments.h"
#include "engine/commands/geo/handlers.h"
#include "engine/commands/geo/plans.h"
#include "engine/commands/spec/families.h"
#include "engine/commands/spec/row_parts.h"

namespace holdfast::commands {
namespace {

constexpr HistoryNote kGeoaddHistory[] = {
    {"6.2.0", "Added the options `CH`, `NX` and `XX`."},
};

constexpr KeySpec kGeoradiusKeys[] = {
    {.flags = kKeyRO | kKeyAccess, .need = Need::kValue},
    {.flags = kKeyOW | kKeyUpdate,
     .need = Need::kExistence,
     .begin = KeySpec::Begin::kKeyword,
     .begin_position = 6,
     .keyword = "STORE"},
    {.flags = kKeyOW | kKeyUpdate,
     .need = Need::kExistence,
     .begin = KeySpec::Begin::kKeyword,
     .begin_position = 6,
     .keyword = "STOREDIST"},
};

constexpr HistoryNote kGeoradiusHistory[] = {
    {"6.2.0", "Added the `ANY` option to `COUNT`."},
    {"7.0.0", "Accepts unit names in uppercase."},
};

constexpr HistoryNote kGeoradiusRoHistory[] = {
    {"6.2.0", "Added the `ANY` option to `COUNT`."},
};

constexpr KeySpec kGeoradiusbymemberKeys[] = {
    {.flags = kKeyRO | kKeyAccess, .need = Need::kValue},
    {.flags = kKeyOW | kKeyUpdate,
     .need = Need::kExistence,
     .begin = KeySpec::Begin::kKeyword,
     .begin_position = 5,
     .keyword = "STORE"},
    {.flags = kKeyOW | kKeyUpdate,
     .need = Need::kExistence,
     .begin = KeySpec::Begin::kKeyword,
     .begin_position = 5,
     .keyword = "STOREDIST"},
};

constexpr HistoryNote kGeoradiusbymemberHistory[] = {
    {"7.0.0", "Accepts unit names in uppercase."},
};

constexpr CommandSpec kGeoCommands[] = {
    {.name = "geoadd",
     .arity = -5,
     .flags = kWrite | kDenyOom,
     .acl = kAclGeo,
     .group = Group::kGeo,
     .locking = Locking::kKeys,
     .log_rule = LogRule::kEffects,
     .handler = GeoAdd,
     .plan = PlanGeoAdd,
     .summary = "Adds members with their positions to a sorted set.",
     .since = "3.2.0",
     .complexity = "O(log(N)) for each member, where N is the size of the sorted set.",
     .keys = row_parts::kUpdates,
     .arguments = geo_arguments::kGeoaddArguments,
     .history = kGeoaddHistory},
    {.name = "geodist",
     .arity = -4,
     .flags = kReadonly,
     .acl = kAclGeo,
     .group = Group::kGeo,
     .locking = Locking::kKeys,
     .handler = GeoDist,
     .plan = PlanGeoDist,
     .summary = "Returns the distance between two members.",
     .since = "3.2.0",
     .complexity = "O(1)",
     .keys = row_parts::kReads,
     .arguments = geo_arguments::kGeodistArguments},
    {.name = "geohash",
     .arity = -2,
     .flags = kReadonly,
     .acl = kAclGeo,
     .group = Group::kGeo,
     .locking = Locking::kKeys,
     .handler = GeoHash,
     .plan = PlanGeoPos,
     .summary = "Returns the positions of members as standard geohash strings.",
     .since = "3.2.0",
     .complexity = "O(1) for each member given.",
     .keys = row_parts::kReads,
     .arguments = geo_arguments::kGeohashArguments},
    {.name = "geopos",
     .arity = -2,
     .flags = kReadonly,
     .acl = kAclGeo,
     .group = Group::kGeo,
     .locking = Locking::kKeys,
     .handler = GeoPos,
     .plan = PlanGeoPos,
     .summary = "Returns the positions of members.",
     .since = "3.2.0",
     .complexity = "O(1) for each member given.",
     .keys = row_parts::kReads,
     .arguments = geo_arguments::kGeohashArguments},
    {.name = "georadius",
     .arity = -6,
     .flags = kWrite | kDenyOom | kMovableKeys,
     .acl = kAclGeo,
     .group = Group::kGeo,
     .locking = Locking::kKeys,
     .log_rule = LogRule::kEffects,
     .handler = GeoRadius,
     .plan = PlanGeoRadius,
     .summary = "Finds the members within a radius of a position, and returns or stores them.",
     .since = "3.2.0",
     .complexity = "O(N+log(M)), where N is the number of members in the grid cells around the "
                   "area and M is the number inside the area.",
     .keys = kGeoradiusKeys,
     .arguments = geo_arguments::kGeoradiusArguments,
     .history = kGeoradiusHistory,
     .deprecated_since = "6.2.0",
     .replaced_by = "`GEOSEARCH` and `GEOSEARCHSTORE` with the `BYRADIUS` argument"},
    {.name = "georadius_ro",
     .arity = -6,
     .flags = kReadonly,
     .acl = kAclGeo,
     .group = Group::kGeo,
     .locking = Locking::kKeys,
     .handler = GeoRadiusRo,
     .plan = PlanGeoRadiusRo,
     .summary = "Returns the members within a radius of a position.",
     .since = "3.2.10",
     .complexity = "O(N+log(M)), where N is the number of members in the grid cells around the "
                   "area and M is the number inside the area.",
     .keys = row_parts::kReads,
     .arguments = geo_arguments::kGeoradiusRoArguments,
     .history = kGeoradiusRoHistory,
     .deprecated_since = "6.2.0",
     .replaced_by = "`GEOSEARCH` with the `BYRADIUS` argument"},
    {.name = "georadiusbymember",
     .arity = -5,
     .flags = kWrite | kDenyOom | kMovableKeys,
     .acl = kAclGeo,
     .group = Group::kGeo,
     .locking = Locking::kKeys,
     .log_rule = LogRule::kEffects,
     .handler = GeoRadiusByMember,
     .plan = PlanGeoRadiusByMember,
     .summary = "Finds the members within a radius of another member, and returns or stores them.",
     .since = "3.2.0",
     .complexity = "O(N+log(M)), where N is the number of members in the grid cells around the "
                   "area and M is the number inside the area.",
     .keys = kGeoradiusbymemberKeys,
     .arguments = geo_arguments::kGeoradiusbymemberArguments,
     .history = kGeoradiusbymemberHistory,
     .deprecated_since = "6.2.0",
     .replaced_by =
         "`GEOSEARCH` and `GEOSEARCHSTORE` with the `BYRADIUS` and `FROMMEMBER` arguments"},
    {.name = "georadiusbymember_ro",
     .arity = -5,
     .flags = kReadonly,
     .acl = kAclGeo,
     .group = Group::kGeo,
     .locking = Locking::kKeys,
     .handler = GeoRadiusByMemberRo,
     .plan = PlanGeoRadiusByMemberRo,
     .summary = "Returns the members within a radius of another member.",
     .since = "3.2.10",
     .complexity = "O(N+log(M)), where N is the number of members in the grid cells around the "
                   "area and M is the number inside the area.",
     .keys = row_parts::kReads,
     .arguments = geo_arguments::kGeoradiusbymemberRoArguments,
     .deprecated_since = "6.2.0",
     .replaced_by = "`GEOSEARCH` with the `BYRADIUS` and `FROMMEMBER` arguments"},
    {.name = "geosearch",
     .arity = -7,
     .flags = kReadonly,
     .acl = kAclGeo,
     .group = Group::kGeo,
     .locking = Locking::kKeys,
     .handler = GeoSearch,
     .plan = PlanGeoSearch,
     .summary = "Returns members within a circle or a box.",
     .since = "6.2.0",
     .complexity = "O(N+log(M)), where N is the number of members in the grid cells around the "
                   "area and M is the number inside the area.",
     .keys = row_parts::kReads,
     .arguments = geo_arguments::kGeosearchArguments,
     .history = kGeoradiusbymemberHistory},
    {.name = "geosearchstore",
     .arity = -8,
     .flags = kWrite | kDenyOom,
     .acl = kAclGeo,
     .group = Group::kGeo,
     .locking = Locking::kKeys,
     .log_rule = LogRule::kEffects,
     .handler = GeoSearchStore,
     .plan = PlanGeoSearchStore,
     .summary = "Stores members within a circle or a box as a sorted set.",
     .since = "6.2.0",
     .complexity = "O(N+log(M)), where N is the number of members in the grid cells around the "
                   "area and M is the number inside the area.",
     .keys = row_parts::kStoresFromSource,
     .arguments = geo_arguments::kGeosearchstoreArguments,
     .history = kGeoradiusbymemberHistory},
};

}  // namespace

std::span<const CommandSpec> GeoCommands() { return kGeoCommands; }

}  // namespace holdfast::commands
