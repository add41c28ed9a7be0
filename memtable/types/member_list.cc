#include "memtable/types/member_list.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "holdfast/check.h"
#include "memtable/pack_limits.h"
#include "memtable/tree/tree_window.h"

namespace holdfast::memtable {

MemberList MemberList::Of(std::span<const CollectionView> sets, const PageOrder& order,
                          Combination combination) {
  MemberList list;
  combination(sets, order, [&](size_t set, const char* member) {
    list.Add(set, KeepElement(sets[set], member));
    return true;
  });
  list.Arrange(sets);
  return list;
}

void MemberList::Add(size_t set, const char* member) {
  members_.push_back({member, set});
  run_bytes_ += ElementBytes(member);
  all_integers_ = all_integers_ && ReadElement(member).is_integer;
}

bool MemberList::FitsPack() const {
  return memtable::FitsPack(ValueType::kSet, members_.size(), run_bytes_);
}

void MemberList::Arrange(std::span<const CollectionView> sets) {
  if (!FitsPack()) return;
  if (all_integers_) {
    std::ranges::sort(members_, {},
                      [](const Member& member) { return ReadElement(member.item).integer; });
    return;
  }
  // In a pack a member stands where it is shown. Pages lie anywhere: their order is the one in
  // which they came.
  std::ranges::stable_sort(members_, [&](const Member& one, const Member& other) {
    if (one.set != other.set) return one.set < other.set;
    HF_DCHECK(one.set < sets.size());
    return sets[one.set].object() == nullptr && std::less<>()(one.item, other.item);
  });
}

CollectionValue MemberList::MakeSet(const PageOrder& order, uint8_t shape) const {
  HF_CHECK(!members_.empty() && ((shape & kAllIntegers) == 0 || all_integers_));
  if (!FitsPack()) {
    PageTree pages;
    PageFiller filler(pages, order);
    for (const Member& member : members_) filler.Add({member.item, ElementBytes(member.item)});
    filler.Finish();
    return CollectionValue(Collection::Of(std::move(pages), shape, order));
  }
  BlockRef run = BlockRef::Adopt(MakeBlock(run_bytes_));
  char* out = run->data();
  *out = static_cast<char>(shape);
  PutItemsOfRun(out, members_.size());
  out += kRunHeaderBytes;
  for (const Member& member : members_) {
    const size_t bytes = ElementBytes(member.item);
    std::memcpy(out, member.item, bytes);
    out += bytes;
  }
  HF_CHECK(out == run->data() + run_bytes_);
  return CollectionValue(std::move(run));
}

}  // namespace holdfast::memtable
