#include "engine/commands/geo/search.h"

#include <algorithm>

#include "engine/commands/geo/cover.h"
#include "engine/commands/geo/first_in_order.h"

namespace holdfast::commands::geo {
namespace {

using memtable::CollectionView;
using memtable::PositionRange;
using memtable::ScoredName;

template <typename Order>
void Sort(std::vector<FoundMember>& found, size_t wanted, const Order& order) {
  if (wanted == found.size()) {
    std::stable_sort(found.begin(), found.end(), order);
  } else {
    FirstInOrder(std::span(found), wanted, order).Sort();
  }
}

}  // namespace

std::vector<PositionRange> PositionsAround(const CollectionView& set, const Shape& shape) {
  std::vector<PositionRange> positions;
  if (set.size() == 0) return positions;
  for (const Range& scores : ScoresAround(shape)) {
    positions.push_back({.first = memtable::ItemsBefore(set, {.score = scores.min}),
                         .end = memtable::ItemsBefore(set, {.score = scores.max})});
  }
  return positions;
}

bool FindIn(const CollectionView& set, const PositionRange& positions, const Shape& shape,
            uint64_t most, std::vector<FoundMember>& found) {
  const uint64_t step = most == 0 ? positions.end : kSearchStep;
  for (uint64_t at = positions.first; at < positions.end; at += step) {
    const PositionRange range{at, std::min(positions.end, at + step)};
    memtable::ForEachIn(set, range, false, [&](const ScoredName& member) {
      if (most != 0 && found.size() == most) return;
      const Position position = PositionOf(member.score);
      const auto distance = shape.DistanceTo(position);
      if (distance) found.push_back({member, position, *distance});
    });
    if (most != 0 && found.size() == most) return false;
  }
  return true;
}

std::vector<FoundMember> FindMembers(const CollectionView& set,
                                     std::span<const PositionRange> positions,
                                     const SearchRequest& request) {
  std::vector<FoundMember> found;
  const uint64_t most = request.any ? request.count : 0;
  for (const PositionRange& range : positions) {
    if (!FindIn(set, range, request.shape, most, found)) break;
  }
  const size_t wanted =
      request.count == 0 ? found.size() : std::min<size_t>(found.size(), request.count);
  const auto nearer = [](const FoundMember& a, const FoundMember& b) {
    return a.distance < b.distance;
  };
  if (request.order == SearchOrder::kNearestFirst) Sort(found, wanted, nearer);
  if (request.order == SearchOrder::kFarthestFirst)
    Sort(found, wanted, [&](const FoundMember& a, const FoundMember& b) { return nearer(b, a); });
  found.resize(wanted);
  for (FoundMember& member : found) member.distance /= request.shape.metres_per_unit;
  return found;
}

}  // namespace holdfast::commands::geo
