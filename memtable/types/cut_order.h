// Tells on which side of a cut (sorted_cut.h) an item or a fence stands. It is the Order with which
// a FenceSearch (fence_search.h) looks through a sorted set, or through the expiry times of a hash.
//
// It refers to its cut and lives on the stack of one search. Nothing here can fail.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <string_view>

#include "memtable/run.h"
#include "memtable/tree/fence_search.h"
#include "memtable/tree/paged_items.h"
#include "memtable/types/sorted_cut.h"

namespace holdfast::memtable {

class CutOrder {
 public:
  static constexpr ItemKind kKind = KindOf(ValueType::kSortedSet);

  explicit CutOrder(const SortedCut& cut) : cut_(cut) {
    if (cut.score) key_ = KeyOfScore(*cut.score == 0 ? 0 : *cut.score);
  }

  const std::optional<uint64_t>& key() const { return key_; }
  // Every item with a lower score stands before the cut.
  double least_score() const {
    return cut_.score.value_or(-std::numeric_limits<double>::infinity());
  }

  bool Before(const char* item) const {
    const int order = Compare(item);
    return order < 0 || (order == 0 && cut_.behind);
  }

  // A fence is asked only if its child has the cut's key, so no item below has a lower score.
  Begins OfFence(std::string_view fence) const {
    if (fence.empty()) return cut_.member || cut_.behind ? Begins::kUnknown : Begins::kBehindCut;
    const char* item = fence.data() + kRunHeaderBytes;
    if (!Before(item)) return Begins::kBehindCut;
    if (!cut_.member || (cut_.score && ReadScore(item) != *cut_.score)) return Begins::kBeforeCut;
    const ElementText prefix(ReadElement(NameOfItem(item, kKind)));
    return cut_.member->starts_with(prefix.view()) ? Begins::kUnknown : Begins::kBeforeCut;
  }

  bool EndsIn(std::string_view page) const {
    const char* last = ItemAt(page, kKind, ItemsOfRun(page) - 1);
    return cut_.member ? Compare(last) >= 0 : !Before(last);
  }

 private:
  int Compare(const char* item) const {
    if (cut_.score) {
      const double score = ReadScore(item);
      if (score != *cut_.score) return score < *cut_.score ? -1 : 1;
    }
    if (!cut_.member) return 0;
    return ElementText(ReadElement(NameOfItem(item, kKind))).view().compare(*cut_.member);
  }

  const SortedCut& cut_;
  std::optional<uint64_t> key_;
};

}  // namespace holdfast::memtable
