// Parses the arguments of GEOSEARCH, GEORADIUS and related commands.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

#include "engine/commands/geo/shape.h"
#include "engine/commands/shared/argument_reader.h"

namespace holdfast::commands::geo {

// How a command names its options.
enum class SearchForm : uint8_t {
  kRadius,            // GEORADIUS
  kRadiusReadOnly,    // GEORADIUS_RO
  kByMember,          // GEORADIUSBYMEMBER
  kByMemberReadOnly,  // GEORADIUSBYMEMBER_RO
  kSearch,            // GEOSEARCH
  kSearchStore,       // GEOSEARCHSTORE
};

enum class SearchOrder : uint8_t { kAsFound, kNearestFirst, kFarthestFirst };

struct SearchRequest {
  Shape shape;
  SearchOrder order = SearchOrder::kAsFound;
  uint64_t count = 0;  // 0: all
  bool any = false;    // of `count`: the first that are found
  bool with_distance = false;
  bool with_score = false;
  bool with_position = false;
  std::optional<size_t> target;  // the argument that names the key to store them in
  bool store_distances = false;  // instead of the members' own scores
};

// Returns the score of a member of the searched set, or nullopt if there is no such member.
using MemberScores = std::function<std::optional<double>(std::string_view member)>;

// Returns nullopt after it has passed an error to the reader. `scores` is empty if the key does not
// exist. The arguments are still checked then, except for those that depend on a member.
std::optional<SearchRequest> ReadSearch(const ArgumentReader& in, SearchForm form,
                                        const MemberScores& scores);

}  // namespace holdfast::commands::geo
