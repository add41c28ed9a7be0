#include "memtable/types/sorted_bound.h"

#include <bit>
#include <cstddef>
#include <cstring>
#include <utility>

#include "memtable/run.h"
#include "memtable/tree/fence_search.h"
#include "memtable/types/bound_order.h"

namespace holdfast::memtable {
namespace {

constexpr ItemKind kSortedSetKind = KindOf(ValueType::kSortedSet);

PageTree::Place PageOfBound(const PageTree& pages, const BoundOrder& order) {
  if (pages.HasColdParts()) return FenceSearch(pages, order).Find();
  const std::optional<uint64_t> key = order.key();
  const auto belongs = [&](const PageTree::Child& child, uint8_t level) {
    if (key && child.key != *key) return child.key < *key;
    return order.Before(PageTree::FirstPage(child, level).data() + kRunHeaderBytes);
  };
  return key ? pages.Find(*key, belongs) : pages.Find(belongs);
}

// Returns the length of the score's code if the score is below `limit`, and 0 otherwise. At least
// kLongestScoreBytes can be read, so one load serves for integers of every length.
constexpr ptrdiff_t kLongestScoreBytes = 9;
size_t BytesOfScoreBelow(const char* code, double limit) {
  const auto first = static_cast<uint8_t>(*code);
  if (first < kShortString) return first < limit ? 1 : 0;
  uint64_t word = 0;
  std::memcpy(&word, code + 1, sizeof(word));
  if (first == kDouble) return std::bit_cast<double>(word) < limit ? kLongestScoreBytes : 0;
  const size_t bytes = size_t{first} - kLongString;
  const size_t unused_bits = 64 - 8 * bytes;
  const int64_t score = static_cast<int64_t>(word << unused_bits) >> unused_bits;
  return static_cast<double>(score) < limit ? 1 + bytes : 0;
}

void FindIn(SortedSpot& spot, const BoundOrder& order) {
  if (spot.run.empty()) return;
  const char* const end = spot.run.data() + spot.run.size();
  const char* next = spot.run.data() + kRunHeaderBytes;
  const char* last = nullptr;
  size_t before = 0;
  // Most items are passed because of their score alone.
  for (const double limit = order.least_score(); end - next >= kLongestScoreBytes; ++before) {
    const size_t score_bytes = BytesOfScoreBelow(next, limit);
    if (score_bytes == 0) break;
    last = next;
    next += score_bytes + ElementBytes(next + score_bytes);
  }
  // Among equal scores, one comparison of members skips several items. A bound without a score may
  // meet members that are out of order, so it is compared with each.
  constexpr size_t kLongestStride = 8;
  bool may_stride = order.key().has_value();
  for (size_t stride = 1; next != end;) {
    const char* probe = next;
    const char* after = next;
    size_t passed = 0;
    for (; passed < stride && after != end; ++passed)
      probe = std::exchange(after, NextItem(after, kSortedSetKind));
    if (order.Before(probe)) {
      last = probe;
      next = after;
      before += passed;
    } else if (passed == 1) {
      break;
    } else {
      may_stride = false;
    }
    stride = may_stride ? kLongestStride : 1;
  }
  spot.next = next;
  spot.last = last;
  spot.before = before;
}

}  // namespace

SortedSpot FindBound(std::string_view pack, const SortedBound& bound) {
  SortedSpot spot{.place = {}, .run = pack};
  FindIn(spot, BoundOrder(bound));
  return spot;
}

SortedSpot FindBound(const PageTree& pages, const SortedBound& bound) {
  const BoundOrder order(bound);
  SortedSpot spot{.place = PageOfBound(pages, order), .run = {}};
  if (spot.place) spot.run = pages.page(spot.place);
  FindIn(spot, order);
  return spot;
}

}  // namespace holdfast::memtable
