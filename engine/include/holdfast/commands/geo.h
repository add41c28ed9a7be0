// Typed commands for geospatial indexes. Each function only builds a Command, which owns its
// arguments, so any thread may call it. Errors are reported when a session runs the command
// (holdfast/command.h).
//
// tools/dev/typed-commands generates this file. Do not edit it by hand.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/command.h"
#include "holdfast/command_arguments.h"
#include "holdfast/commands/types.h"

namespace holdfast::cmd {

// A point on the earth, in degrees.
struct GeoPosition {
  double longitude = {};
  double latitude = {};

  void AppendTo(Words& words) const {
    words.Add(longitude);
    words.Add(latitude);
  }

  bool operator==(const GeoPosition&) const = default;
};
template <>
struct Answer<GeoPosition> {
  static bool Read(Reply& reply, GeoPosition& value) {
    return ReadElements(reply, value.longitude, value.latitude);
  }
};

// A member of a geospatial index and its position.
struct GeoMember {
  std::string member = {};
  GeoPosition position = {};

  void AppendTo(Words& words) const {
    words.Add(position);
    words.Add(member);
  }
};

// The options of GeoAdd.
struct GeoAddOptions {
  When when = When::kAlways;
  bool count_changed = false;  // The result also counts the members that moved.

  void AppendTo(Words& words) const {
    words.Add(when);
    words.Add(detail::Flag{"CH", count_changed});
  }
};

// A unit of distance.
enum class GeoUnit {
  kMeters,
  kKilometers,
  kFeet,
  kMiles,
};
inline std::string_view Keyword(GeoUnit value) {
  constexpr std::string_view kKeywords[] = {"M", "KM", "FT", "MI"};
  return kKeywords[static_cast<int>(value)];
}

// The centre of a search.
struct GeoOrigin {
  static GeoOrigin Member(Text member) { return {Words("FROMMEMBER", member)}; }
  static GeoOrigin Position(const GeoPosition& position) { return {Words("FROMLONLAT", position)}; }

  Words clause;

  void AppendTo(Words& words) const { words.Add(clause); }
};

// The shape and size of a search.
struct GeoArea {
  static GeoArea Radius(double radius, GeoUnit unit) { return {Words("BYRADIUS", radius, unit)}; }
  static GeoArea Box(double width, double height, GeoUnit unit) {
    return {Words("BYBOX", width, height, unit)};
  }

  Words clause;

  void AppendTo(Words& words) const { words.Add(clause); }
};

// The options of a search.
struct GeoSearchOptions {
  Order order = Order::kDefault;  // The order is by distance.
  std::optional<int64_t> count = {};
  bool any = false;  // Return the first `count` matches instead of the nearest ones.

  void AppendTo(Words& words) const {
    words.Add(order);
    words.Add(detail::Option{"COUNT", count});
    words.Add(detail::Flag{"ANY", any});
  }
};

// A member that a search has found.
struct GeoMatch {
  std::string member = {};
  double distance = {};  // The unit is that of the area.
  int64_t hash = {};     // The member's score in the sorted set.
  GeoPosition position = {};

  bool operator==(const GeoMatch&) const = default;
};
template <>
struct Answer<GeoMatch> {
  static bool Read(Reply& reply, GeoMatch& value) {
    return ReadElements(reply, value.member, value.distance, value.hash, value.position);
  }
};

// GEOADD: Adds members with their positions to a sorted set.
// Returns the number of new members.
inline Command<int64_t> GeoAdd(Text key, const Items<GeoMember>& members,
                               const GeoAddOptions& options = {}) {
  return {Words("GEOADD", key, options, members)};
}

// GEODIST: Returns the distance between two members.
inline Command<std::optional<double>> GeoDist(Text key, Text member1, Text member2,
                                              GeoUnit unit = GeoUnit::kMeters) {
  return {Words("GEODIST", key, member1, member2, unit)};
}

// GEOHASH: Returns the positions of members as standard geohash strings.
inline Command<std::vector<std::optional<std::string>>> GeoHash(Text key, const Texts& members) {
  return {Words("GEOHASH", key, members)};
}

// GEOPOS: Returns the positions of members.
inline Command<std::vector<std::optional<GeoPosition>>> GeoPos(Text key, const Texts& members) {
  return {Words("GEOPOS", key, members)};
}

// GEOSEARCH: Returns members within a circle or a box.
inline Command<std::vector<std::string>> GeoSearch(Text key, const GeoOrigin& origin,
                                                   const GeoArea& area,
                                                   const GeoSearchOptions& options = {}) {
  return {Words("GEOSEARCH", key, origin, area, options)};
}

// GEOSEARCH: Returns members within a circle or a box.
// Also returns the distance, the hash and the position of each member.
inline Command<std::vector<GeoMatch>> GeoSearchWithDetails(Text key, const GeoOrigin& origin,
                                                           const GeoArea& area,
                                                           const GeoSearchOptions& options = {}) {
  return {Words("GEOSEARCH", key, origin, area, options, "WITHDIST", "WITHHASH", "WITHCOORD")};
}

// GEOSEARCHSTORE: Stores members within a circle or a box as a sorted set.
inline Command<int64_t> GeoSearchStore(Text destination, Text source, const GeoOrigin& origin,
                                       const GeoArea& area, const GeoSearchOptions& options = {}) {
  return {Words("GEOSEARCHSTORE", destination, source, origin, area, options)};
}

// GEOSEARCHSTORE: Stores members within a circle or a box as a sorted set.
// Stores the distances as the scores.
inline Command<int64_t> GeoSearchStoreDist(Text destination, Text source, const GeoOrigin& origin,
                                           const GeoArea& area,
                                           const GeoSearchOptions& options = {}) {
  return {Words("GEOSEARCHSTORE", destination, source, origin, area, options, "STOREDIST")};
}

}  // namespace holdfast::cmd
