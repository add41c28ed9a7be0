// Finds the position of a bound among the items of a sorted set, in a run or in the pages of a
// tree. The same code searches other items that are ordered by a time or a number (field_expiry.h).
//
// These functions run under the lock of the key's shard. A SortedSpot is valid only until the next
// change.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "memtable/tree/page_tree.h"

namespace holdfast::memtable {

// A bound between two items, before or behind all that has this score and this member; what is not
// given is equal to everything.
struct SortedBound {
  std::optional<double> score = std::nullopt;
  std::optional<std::string_view> member = std::nullopt;  // without a score: all must have the same
  bool behind = false;
};

struct SortedSpot {
  PageTree::Place place;  // void: a pack
  std::string_view run;
  const char* last = nullptr;  // of this run's items before the bound; null: there are none
  const char* next = nullptr;  // what stands behind the bound, be it the run's end
  uint64_t before = 0;         // so many of this run's items do not

  size_t offset() const { return static_cast<size_t>(next - run.data()); }
};

SortedSpot FindBound(std::string_view pack, const SortedBound& bound);
SortedSpot FindBound(const PageTree& pages,
                     const SortedBound& bound);  // void if there are no pages

}  // namespace holdfast::memtable
