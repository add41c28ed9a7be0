// Finds the page of a bound in an ordered tree that has cold children.
//
// A fence is only a prefix of the first item below its child, or is absent (short_fence.h). If it
// cannot tell on which side of the bound its child begins, that child has to be read. The page that
// is found is therefore always the one that the same search finds in memory, whatever the fences
// are. They decide only how much is read.
//
// A search is a short-lived view of a tree, and is used under the lock of the key's shard. It is
// invalid after any change of the tree, and after a part has been loaded or evicted.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "holdfast/check.h"
#include "memtable/run.h"
#include "memtable/tree/page_tree.h"

namespace holdfast::memtable {

// Says where the first item below a child stands.
enum class Begins : uint8_t { kBeforeBound, kBehindBound, kUnknown };

// A page in memory, or a cold child of any height.
struct RankedPart {
  const TreeChild* child = nullptr;
  uint8_t height = 0;
  uint64_t first = 0;  // The rank of its first item.

  uint64_t end() const { return first + child->items; }
};

// An Order describes one bound, and has these members:
//   key()           returns the bound's search key, or nullopt if only items are compared.
//   Before(item)    returns whether the item stands before the bound.
//   OfFence(fence)  returns what the fence of a cold child tells. The fence may be empty.
//   EndsIn(page)    returns true only if no item behind that page stands before the bound.
template <typename Order>
class FenceSearch {
 public:
  // The tree must not be empty.
  FenceSearch(const PageTree& pages, const Order& order) : pages_(pages), order_(order) {
    HF_DCHECK(!pages.empty());
    Visit({.child = &pages.root(), .height = pages.height()}, Begins::kBeforeBound);
  }

  // Returns the cold part that has to be read next, or else the page of the bound. A plan that
  // reads until it gets a page also settles the following child, so the handler finds the bound
  // without a fault even if it has removed items of that page before.
  const RankedPart& Next() const {
    // A fence that separates its page from the previous one is the last that the bound matches.
    // Many matches show that the fences are too short, and then each read halves their number.
    if (unknown_.empty()) return last_before_;
    return unknown_.size() <= kFew ? unknown_.back() : unknown_[unknown_.size() / 2];
  }

  // Returns the page of the bound. Reaching a cold part is a fault.
  PageTree::Place Find() const {
    const TreeChild& before = *last_before_.child;
    if (!before.cold() && (unknown_.empty() || order_.EndsIn(FirstRunBelow(before, 0))))
      return PageAt(last_before_.first);
    if (unknown_.size() > kFew) return FindByRank();
    // This guess is never too far to the left, and is seldom more than one page too far to the
    // right.
    PageTree::Place place = pages_.Find([this](const TreeChild& child, uint8_t level) {
      return OfChild(child, level) != Begins::kBehindBound;
    });
    for (size_t step = 0; step < kFew; ++step, pages_.Previous(place)) {
      if (BeginsBefore(place)) return place;
    }
    return FindByRank();
  }

 private:
  static constexpr size_t kFew = 4;

  // What a fault reads is not put into the tree, so the fences cannot be asked again. The search
  // begins with the part that a plan would ask for, which a probe then reports as its miss.
  PageTree::Place FindByRank() const {
    uint64_t low = last_before_.first;
    uint64_t high = unknown_.empty() ? last_before_.end() : unknown_.back().end();
    for (uint64_t rank = Next().first; low < high; rank = low + (high - low) / 2) {
      const PageTree::Place place = PageAt(rank);
      const uint64_t first = pages_.ItemsBefore(place);
      if (BeginsBefore(place)) {
        low = first + ItemsOfRun(pages_.page(place));
      } else {
        high = first;
      }
    }
    HF_CHECK(low == high && low > last_before_.first);
    return PageAt(low - 1);
  }

  PageTree::Place PageAt(uint64_t rank) const { return pages_.AtRank(rank); }

  static Begins BeforeIf(bool before) {
    return before ? Begins::kBeforeBound : Begins::kBehindBound;
  }
  bool Ties(uint64_t key) const { return order_.key().value_or(key) == key; }

  Begins OfPage(uint64_t key, std::string_view page) const {
    return BeforeIf(Ties(key) ? order_.Before(page.data() + kRunHeaderBytes) : key < order_.key());
  }

  // The first page of all takes every bound that no other page takes.
  bool BeginsBefore(const PageTree::Place& place) const {
    return PageTree::IsFirst(place) ||
           OfPage(pages_.key(place), pages_.page(place)) == Begins::kBeforeBound;
  }

  Begins OfChild(const TreeChild& child, uint8_t height) const {
    if (!Ties(child.key)) return BeforeIf(child.key < order_.key());
    const TreeChild* first = &child;
    for (; height > 0 && !first->cold(); --height)
      first = static_cast<const TreeNode*>(first->below)->children();
    const std::string_view run = FirstRunBelow(*first, height);
    return first->cold() ? order_.OfFence(run) : OfPage(child.key, run);
  }

  // Both return false once they have met a child that begins behind the bound.
  bool Visit(const RankedPart& part, Begins begins) {
    if (part.height > 0 && !part.child->cold())
      return VisitNode(*static_cast<const TreeNode*>(part.child->below), part.first, begins);
    if (begins == Begins::kBeforeBound) {
      last_before_ = part;
      unknown_.clear();
    } else {
      unknown_.push_back(part);
    }
    return true;
  }

  bool VisitNode(const TreeNode& node, uint64_t first, Begins begins) {
    const TreeChild* children = node.children();
    // Two children fill a cache line, and the search would wait for one line after the other.
    for (size_t i = 1; i < node.count; i += 2) __builtin_prefetch(children + i);
    size_t low = 0;
    size_t high = node.count;
    const auto narrow = [&](size_t index) {
      const Begins found = OfChild(children[index], node.level);
      if (found == Begins::kBehindBound) high = index;
      if (found == Begins::kBeforeBound) {
        low = index;
        begins = found;
      }
      return found != Begins::kUnknown;
    };
    while (high - low > 1 && narrow(low + (high - low) / 2)) continue;
    for (size_t i = low + 1; i < high; ++i) narrow(i);
    for (size_t i = 0; i < high; first += children[i++].items) {
      if (i < low) continue;
      const RankedPart part{.child = children + i, .height = node.level, .first = first};
      if (!Visit(part, i == low ? begins : Begins::kUnknown)) return false;
    }
    return high == node.count;
  }

  const PageTree& pages_;
  const Order& order_;
  RankedPart last_before_;           // The last part that is known to begin before the bound.
  std::vector<RankedPart> unknown_;  // The cold parts behind it whose fences do not tell.
};

}  // namespace holdfast::memtable
