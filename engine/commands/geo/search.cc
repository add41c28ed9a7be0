#include "engine/commands/geo/search.h"

#include <algorithm>
#include <numeric>

#include "engine/commands/geo/cover.h"
#include "engine/commands/geo/first_in_order.h"
#include "memtable/tree/tree_window.h"

namespace holdfast::commands::geo {
namespace {

using memtable::CollectionView;
using memtable::PositionRange;
using memtable::ScoredName;

template <typename Found, typename Order>
void Sort(std::vector<Found>& found, size_t wanted, const Order& order) {
  if (wanted == found.size()) {
    std::stable_sort(found.begin(), found.end(), order);
  } else {
    FirstInOrder(std::span(found), wanted, order).Sort();
  }
}

// Leaves as many as the request wants, in its order.
template <typename Found>
void KeepWanted(std::vector<Found>& found, const SearchRequest& request) {
  const size_t wanted =
      request.count == 0 ? found.size() : std::min<size_t>(found.size(), request.count);
  const auto nearer = [](const Found& a, const Found& b) { return a.distance < b.distance; };
  if (request.order == SearchOrder::kNearestFirst) Sort(found, wanted, nearer);
  if (request.order == SearchOrder::kFarthestFirst)
    Sort(found, wanted, [&](const Found& a, const Found& b) { return nearer(b, a); });
  found.resize(wanted);
}

// A member within the shape, without its name.
struct GeoHit {
  double distance = 0;
  uint64_t rank = 0;
};

template <typename Take>
void ForEachHit(const CollectionView& set, std::span<const PositionRange> positions,
                const Shape& shape, const Take& take) {
  for (const PositionRange& range : positions) {
    uint64_t rank = range.first;
    memtable::ForEachIn(set, range, false, [&](const ScoredName& member) {
      if (const auto distance = shape.DistanceTo(PositionOf(member.score)))
        take(GeoHit{.distance = *distance, .rank = rank});
      ++rank;
    });
  }
}

// Keeps only the best hits and the one after them. If two of those have the same distance, their
// order in Redis depends on all others (first_in_order.h), so a second walk collects all hits.
std::vector<GeoHit> BestHits(const CollectionView& set, std::span<const PositionRange> positions,
                             const SearchRequest& request) {
  const auto better = [&](const GeoHit& a, const GeoHit& b) {
    return request.order == SearchOrder::kFarthestFirst ? a.distance > b.distance
                                                        : a.distance < b.distance;
  };
  std::vector<GeoHit> hits;
  size_t all = 0;
  ForEachHit(set, positions, request.shape, [&](const GeoHit& hit) {
    ++all;
    if (hits.size() > request.count) {
      if (!better(hit, hits.front())) return;
      std::ranges::pop_heap(hits, better);
      hits.pop_back();
    }
    hits.push_back(hit);
    std::ranges::push_heap(hits, better);
  });
  std::ranges::sort_heap(hits, better);
  if (std::ranges::adjacent_find(hits, {}, &GeoHit::distance) != hits.end()) {
    hits.clear();
    hits.reserve(all);
    ForEachHit(set, positions, request.shape, [&](const GeoHit& hit) { hits.push_back(hit); });
  }
  KeepWanted(hits, request);
  return hits;
}

// The members are read in the order of their ranks, so that each page is read once.
std::vector<FoundMember> MembersOfHits(const CollectionView& set, std::span<const GeoHit> hits) {
  std::vector<size_t> by_rank(hits.size());
  std::iota(by_rank.begin(), by_rank.end(), size_t{0});
  std::ranges::sort(by_rank, {}, [&](size_t index) { return hits[index].rank; });
  std::vector<FoundMember> found(hits.size());
  for (const size_t index : by_rank) {
    const GeoHit& hit = hits[index];
    memtable::ForEachIn(set, {hit.rank, hit.rank + 1}, false, [&](const ScoredName& member) {
      found[index] = {{member.score, memtable::KeepElement(set, member.name)},
                      PositionOf(member.score),
                      hit.distance};
    });
    memtable::SlideWindow(set);
  }
  return found;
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
      if (distance)
        found.push_back(
            {{member.score, memtable::KeepElement(set, member.name)}, position, *distance});
    });
    if (most != 0 && found.size() == most) return false;
    memtable::SlideWindow(set);
  }
  return true;
}

std::vector<FoundMember> FindMembers(const CollectionView& set,
                                     std::span<const PositionRange> positions,
                                     const SearchRequest& request) {
  std::vector<FoundMember> found;
  const bool ranks = request.count != 0 && !request.any && request.order != SearchOrder::kAsFound;
  if (ranks && memtable::WindowOf(set) != nullptr) {
    found = MembersOfHits(set, BestHits(set, positions, request));
  } else {
    const uint64_t most = request.any ? request.count : 0;
    for (const PositionRange& range : positions) {
      if (!FindIn(set, range, request.shape, most, found)) break;
    }
    KeepWanted(found, request);
  }
  for (FoundMember& member : found) member.distance /= request.shape.metres_per_unit;
  return found;
}

}  // namespace holdfast::commands::geo
