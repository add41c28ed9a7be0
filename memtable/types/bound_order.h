// A BoundOrder decides whether an item or a fence is before or after a bound (sorted_bound.h). It
// is the Order with which a FenceSearch (fence_search.h) looks through a sorted set, or through the
// expiry times of a hash.
//
// It refers to its bound and lives on the stack of one search. Nothing here can fail.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <string_view>

#include "memtable/run.h"
#include "memtable/tree/fence_search.h"
#include "memtable/tree/paged_items.h"
#include "memtable/types/sorted_bound.h"

namespace holdfast::memtable {

class BoundOrder {
 public:
  static constexpr ItemKind kKind = KindOf(ValueType::kSortedSet);

  explicit BoundOrder(const SortedBound& bound) : bound_(bound) {
    if (bound.score) key_ = KeyOfScore(*bound.score == 0 ? 0 : *bound.score);
  }

  const std::optional<uint64_t>& key() const { return key_; }
  // Every item with a lower score stands before the bound.
  double least_score() const {
    return bound_.score.value_or(-std::numeric_limits<double>::infinity());
  }

  bool Before(const char* item) const {
    const int order = Compare(item);
    return order < 0 || (order == 0 && bound_.behind);
  }

  // A fence is asked only if its child has the bound's key, so no item below has a lower score.
  Begins OfFence(std::string_view fence) const {
    if (fence.empty())
      return bound_.member || bound_.behind ? Begins::kUnknown : Begins::kBehindBound;
    const char* item = fence.data() + kRunHeaderBytes;
    if (!Before(item)) return Begins::kBehindBound;
    if (!bound_.member || (bound_.score && ReadScore(item) != *bound_.score))
      return Begins::kBeforeBound;
    const ElementText prefix(ReadElement(NameOfItem(item, kKind)));
    return bound_.member->starts_with(prefix.view()) ? Begins::kUnknown : Begins::kBeforeBound;
  }

  bool EndsIn(std::string_view page) const {
    const char* last = ItemAt(page, kKind, ItemsOfRun(page) - 1);
    return bound_.member ? Compare(last) >= 0 : !Before(last);
  }

 private:
  int Compare(const char* item) const {
    if (bound_.score) {
      const double score = ReadScore(item);
      if (score != *bound_.score) return score < *bound_.score ? -1 : 1;
    }
    if (!bound_.member) return 0;
    return ElementText(ReadElement(NameOfItem(item, kKind))).view().compare(*bound_.member);
  }

  const SortedBound& bound_;
  std::optional<uint64_t> key_;
};

}  // namespace holdfast::memtable
