#include "memtable/types/set_algebra.h"

#include <algorithm>
#include <numeric>
#include <optional>
#include <vector>

#include "holdfast/check.h"
#include "memtable/tree/tree_window.h"
#include "memtable/types/hashed_items.h"

namespace holdfast::memtable {
namespace {

// One member is looked up in the time in which so many are walked past.
constexpr uint64_t kStepsPerLookup = 8;

// On to the first member that does not stand before that one. True: it is that one.
template <typename Members>
bool Meets(Members& members, const PlacedItem& member) {
  for (; !members.done(); members.Next()) {
    const int compared = CompareHashed(members.front(), member);
    if (compared >= 0) return compared == 0;
  }
  return false;
}

// The members of one set, one after the other.
class Walk {
 public:
  Walk(const CollectionView& set, const PageOrder& order)
      : pages_(set.object() != nullptr ? &set.object()->pages : nullptr), order_(order) {
    if (pages_ == nullptr) {
      if (!set.pack().empty()) ItemsInOrder(set.pack(), order_, page_);
      return;
    }
    place_ = pages_->First();
    if (place_) ItemsInOrder(pages_->page(place_), order_, page_);
  }

  bool done() const { return next_ == page_.size(); }
  const PlacedItem& front() const {
    HF_DCHECK(!done());
    return page_[next_];
  }
  void Next() {
    HF_DCHECK(!done());
    if (++next_ < page_.size() || pages_ == nullptr || !NextPage(*pages_, place_)) return;
    ItemsInOrder(pages_->page(place_), order_, page_);
    next_ = 0;
  }

 private:
  const PageTree* const pages_;  // null: a pack
  const PageOrder order_;
  PageTree::Place place_;
  std::vector<PlacedItem> page_;
  size_t next_ = 0;
};

// The members of several sets in one order. Who is in more than one comes once for each, first from
// the first of them.
class Merge {
 public:
  Merge(std::span<const CollectionView> sets, const PageOrder& order) {
    walks_.reserve(sets.size());
    for (const CollectionView& set : sets) {
      walks_.emplace_back(set, order);
      if (!walks_.back().done()) heap_.push_back(walks_.size() - 1);
    }
    std::ranges::make_heap(heap_, Later{walks_});
  }
  Merge(const Merge&) = delete;
  Merge& operator=(const Merge&) = delete;

  bool done() const { return heap_.empty(); }
  size_t set() const { return heap_.front(); }
  const PlacedItem& front() const { return walks_[set()].front(); }
  void Next() {
    std::ranges::pop_heap(heap_, Later{walks_});
    Walk& walk = walks_[heap_.back()];
    walk.Next();
    if (walk.done()) return heap_.pop_back();
    std::ranges::push_heap(heap_, Later{walks_});
  }

 private:
  struct Later {
    const std::vector<Walk>& walks;
    bool operator()(size_t one, size_t other) const {
      const int compared = CompareHashed(walks[one].front(), walks[other].front());
      return compared == 0 ? one > other : compared > 0;
    }
  };

  std::vector<Walk> walks_;
  std::vector<size_t> heap_;  // of those that are not done
};

bool LooksUp(const CollectionView& set, const PageOrder& order, const PlacedItem& member) {
  SlideWindow(set);
  return HasName(set, order, ElementText(ReadElement(member.item)).view());
}

// A set that is asked for one member after the other, in their order.
class Companion {
 public:
  Companion(const CollectionView& set, const PageOrder& order, uint64_t questions)
      : set_(set), order_(order), walks_(set.size() / kStepsPerLookup <= questions) {}

  bool Has(const PlacedItem& member) {
    if (!walks_) return LooksUp(set_, order_, member);
    if (!walk_) walk_.emplace(set_, order_);
    return Meets(*walk_, member);
  }

 private:
  const CollectionView set_;
  const PageOrder order_;
  const bool walks_;
  std::optional<Walk> walk_;  // from the first question on
};

uint64_t MembersOf(std::span<const CollectionView> sets) {
  return std::accumulate(sets.begin(), sets.end(), uint64_t{0},
                         [](uint64_t sum, const CollectionView& set) { return sum + set.size(); });
}

}  // namespace

void TakeIntersection(std::span<const CollectionView> sets, const PageOrder& order,
                      const TakeMember& take) {
  HF_CHECK(!sets.empty() && order.kind.hashed);
  std::vector<size_t> by_size(sets.size());
  std::iota(by_size.begin(), by_size.end(), size_t{0});
  std::ranges::stable_sort(by_size, {}, [&](size_t set) { return sets[set].size(); });
  const size_t smallest = by_size.front();
  std::vector<Companion> others;
  others.reserve(sets.size());
  for (const size_t set : std::span(by_size).subspan(1))
    others.emplace_back(sets[set], order, sets[smallest].size());
  for (Walk walk(sets[smallest], order); !walk.done(); walk.Next()) {
    const PlacedItem& member = walk.front();
    const bool common =
        std::ranges::all_of(others, [&](Companion& other) { return other.Has(member); });
    if (common && !take(smallest, member.item)) return;
  }
}

void TakeUnion(std::span<const CollectionView> sets, const PageOrder& order,
               const TakeMember& take) {
  HF_CHECK(!sets.empty() && order.kind.hashed);
  for (Merge all(sets, order); !all.done();) {
    const PlacedItem member = all.front();
    if (!take(all.set(), member.item)) return;
    while (Meets(all, member)) all.Next();
  }
}

void TakeDifference(std::span<const CollectionView> sets, const PageOrder& order,
                    const TakeMember& take) {
  HF_CHECK(!sets.empty() && order.kind.hashed);
  const std::span<const CollectionView> others = sets.subspan(1);
  const bool walks = MembersOf(others) / kStepsPerLookup <= sets[0].size() * others.size();
  Merge rest(walks ? others : std::span<const CollectionView>(), order);
  const auto elsewhere = [&](const PlacedItem& member) {
    if (walks) return Meets(rest, member);
    return std::ranges::any_of(
        others, [&](const CollectionView& other) { return LooksUp(other, order, member); });
  };
  for (Walk walk(sets[0], order); !walk.done(); walk.Next()) {
    if (!elsewhere(walk.front()) && !take(0, walk.front().item)) return;
  }
}

}  // namespace holdfast::memtable
