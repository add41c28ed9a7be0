// Finds the members of a sorted set that lie within a shape.
#pragma once

#include <span>
#include <vector>

#include "engine/commands/geo/search_request.h"
#include "memtable/types/sorted_items.h"

namespace holdfast::commands::geo {

struct FoundMember {
  memtable::ScoredName member;  // lies in the set
  Position position;
  double distance = 0;  // from the centre, in the request's unit
};

// Where members stand that may lie within the shape.
std::vector<memtable::PositionRange> PositionsAround(const memtable::CollectionView& set,
                                                     const Shape& shape);
// A search with a limit looks at this many members before it checks whether it has found enough.
inline constexpr uint64_t kSearchStep = 128;
// Appends the members at these positions that lie within the shape. Returns false once `found` has
// `most` members; 0 means that there is no limit.
bool FindIn(const memtable::CollectionView& set, const memtable::PositionRange& positions,
            const Shape& shape, uint64_t most, std::vector<FoundMember>& found);
// Returns as many members as the request wants, in its order. The set must not change while they
// are used.
std::vector<FoundMember> FindMembers(const memtable::CollectionView& set,
                                     std::span<const memtable::PositionRange> positions,
                                     const SearchRequest& request);

}  // namespace holdfast::commands::geo
