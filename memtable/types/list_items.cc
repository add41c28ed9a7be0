#include "memtable/types/list_items.h"

#include <cstring>
#include <string>
#include <utility>

#include "holdfast/check.h"
#include "memtable/tree/tree_window.h"

namespace holdfast::memtable {
namespace {

constexpr ItemKind kListKind = KindOf(ValueType::kList);

// The run that has the element, without looking for it there.
ListSpot RunAt(const CollectionView& list, uint64_t index) {
  HF_CHECK(index < list.size());
  ListSpot spot;
  if (const Collection* large = list.object()) {
    spot.place = large->pages.AtRank(index);
    spot.run = large->pages.page(spot.place);
  } else {
    spot.run = list.pack();
  }
  spot.index = index;
  return spot;
}

// Who pops from the right looks for the last element each time: in a page of its own there are few
// before it. What is cut off goes to the page before where it fits, so that pages stay filled if
// elements come and go there.
void ShortenLastPage(PageTree& pages) {
  constexpr size_t kMostItems = 64;
  constexpr size_t kItemsLeft = 32;
  PageTree::Place last = pages.Last();
  const std::string_view run = pages.page(last);
  if (ItemsOfRun(run) <= kMostItems) return;
  const int cut_items = ItemsOfRun(run) - static_cast<int>(kItemsLeft);
  const auto cut =
      static_cast<size_t>(ItemAt(run, kListKind, static_cast<size_t>(cut_items)) - run.data());
  HF_CHECK(cut > kRunHeaderBytes && cut < run.size());
  const size_t cut_bytes = cut - kRunHeaderBytes;
  PageTree::Place before = last;
  if (pages.PreviousInMemory(before) && pages.page(before).size() + cut_bytes <= kMostPageBytes) {
    const size_t at = pages.page(before).size();
    std::memcpy(SplicePage(pages, before, at, 0, cut_bytes, cut_items),
                run.data() + kRunHeaderBytes, cut_bytes);
    last = pages.Last();
    SplicePage(pages, last, kRunHeaderBytes, cut_bytes, 0, -cut_items);
    return;
  }
  CountedBlock* tail = MakeBlock(kRunHeaderBytes + run.size() - cut);
  std::memcpy(tail->data(), run.data(), kRunHeaderBytes);
  PutItemsOfRun(tail->data(), kItemsLeft);
  std::memcpy(tail->data() + kRunHeaderBytes, run.data() + cut, run.size() - cut);
  SplicePage(pages, last, cut, run.size() - cut, 0, -static_cast<int>(kItemsLeft));
  pages.InsertAfter(last, 0, tail);
}

// A page of its own for an element that the one at the end has no room for.
void PushPage(CollectionEditor& list, PageTree::Place place, ListEnd end, const ElementCode& code) {
  CountedBlock* page = MakeBlock(kRunHeaderBytes + code.size());
  EmptyRun(kTreeOrder).copy(page->data(), kRunHeaderBytes);
  PutItemsOfRun(page->data(), 1);
  code.CopyTo(page->data() + kRunHeaderBytes);
  const Side side = end == ListEnd::kLeft ? Side::kBefore : Side::kBehind;
  InsertBeside(list.object()->pages, place, side, 0, page);
}

// Of one run. All in one piece, however many there are.
uint64_t EraseEqualInRun(CollectionEditor& list, ListSpot& spot, const ElementCode& code,
                         uint64_t most, ListEnd from) {
  std::vector<const char*> equal;
  for (const char* item : ItemsIn(spot.run, kListKind)) {
    if (from == ListEnd::kLeft && equal.size() == most) break;
    if (code.IsAt(item)) equal.push_back(item);
  }
  if (equal.size() > most) equal.erase(equal.begin(), equal.end() - static_cast<ptrdiff_t>(most));
  if (equal.empty()) return 0;
  std::string kept;
  for (size_t i = 1; i < equal.size(); ++i) kept.append(equal[i - 1] + code.size(), equal[i]);
  const auto at = static_cast<size_t>(equal.front() - spot.run.data());
  const auto bytes = static_cast<size_t>(equal.back() - equal.front()) + code.size();
  char* out = list.Splice(spot.place, at, bytes, kept.size(), -static_cast<int>(equal.size()));
  kept.copy(out, kept.size());
  list.Settle(spot.place, at);
  return equal.size();
}

}  // namespace

ListSpot SpotAt(const CollectionView& list, uint64_t index) {
  ListSpot spot = RunAt(list, index);
  spot.at = static_cast<size_t>(ItemAt(spot.run, kListKind, spot.index) - spot.run.data());
  return spot;
}

void PushElement(CollectionEditor& list, ListEnd end, std::string_view element) {
  PageTree::Place place;
  std::string_view run = list.view().pack();
  Collection* large = list.object();
  if (large != nullptr) {
    if (large->pages.empty()) {  // all were popped by the same command
      CountedBlock* page = MakeBlock(kRunHeaderBytes);
      EmptyRun(kTreeOrder).copy(page->data(), kRunHeaderBytes);
      large->pages.Append(0, page);
    }
    place = end == ListEnd::kLeft ? large->pages.First() : large->pages.Last();
    run = large->pages.page(place);
  }
  const size_t at = end == ListEnd::kLeft ? kRunHeaderBytes : run.size();
  const ElementCode code(element);
  const bool full = run.size() > kRunHeaderBytes && run.size() + code.size() > kMostPageBytes;
  if (large != nullptr && full) return PushPage(list, place, end, code);
  code.CopyTo(list.Splice(place, at, 0, code.size(), 1));
  // Pages at an end may be short: more comes, or goes, there.
  if (large == nullptr) list.Settle(place, at);
}

ListSpot SpotToPop(CollectionEditor& list, ListEnd end) {
  HF_CHECK(list.view().size() > 0);
  if (end == ListEnd::kLeft) return SpotAt(list.view(), 0);
  if (Collection* large = list.object()) ShortenLastPage(large->pages);
  return SpotAt(list.view(), list.view().size() - 1);
}

void PopElement(CollectionEditor& list, ListSpot& spot) {
  HF_CHECK(spot.at >= kRunHeaderBytes && spot.at < spot.run.size());
  const bool was_last = ItemsOfRun(spot.run) == 1;
  list.Splice(spot.place, spot.at, ElementBytes(spot.item()), 0, -1);
  if (was_last) list.Settle(spot.place, spot.at);
}

void SetElement(CollectionEditor& list, uint64_t index, std::string_view element) {
  ListSpot spot = SpotAt(list.view(), index);
  const ElementCode code(element);
  code.CopyTo(list.Splice(spot.place, spot.at, ElementBytes(spot.item()), code.size(), 0));
  list.Settle(spot.place, spot.at);
}

void InsertElement(CollectionEditor& list, uint64_t index, std::string_view element) {
  HF_CHECK(index <= list.view().size());
  if (index == list.view().size()) return PushElement(list, ListEnd::kRight, element);
  ListSpot spot = SpotAt(list.view(), index);
  const ElementCode code(element);
  code.CopyTo(list.Splice(spot.place, spot.at, 0, code.size(), 1));
  list.Settle(spot.place, spot.at);
}

// Whole pages go first, because EraseItems would read the first of them.
void KeepElements(CollectionEditor& list, uint64_t first, uint64_t count) {
  const uint64_t size = list.view().size();
  const uint64_t end = first + count;
  HF_CHECK(count > 0 && end <= size);
  Collection* const large = list.object();
  if (large != nullptr && end < size) {
    const ListSpot last = RunAt(list.view(), end - 1);
    const uint64_t page_end = end - 1 - last.index + ItemsOfRun(last.run);
    large->pages.RemoveItems(page_end, size - page_end);
  }
  list.EraseItems(end, list.view().size() - end);
  if (large != nullptr && first > 0)
    large->pages.RemoveItems(0, first - RunAt(list.view(), first).index);
  list.EraseItems(0, list.view().size() - count);
}

std::optional<uint64_t> FindElement(const CollectionView& list, std::string_view element,
                                    ListEnd from) {
  const ElementCode code(element);
  const uint64_t size = list.size();
  const bool left = from == ListEnd::kLeft;
  ListWalk walk(list, left ? 0 : size - 1, left ? ListEnd::kRight : ListEnd::kLeft);
  uint64_t steps = 0;
  for (const char* item = walk.Next(); item != nullptr; item = walk.Next(), ++steps) {
    if (code.IsAt(item)) return left ? steps : size - 1 - steps;
  }
  return std::nullopt;
}

uint64_t EraseEqual(CollectionEditor& list, std::string_view element, uint64_t index, uint64_t most,
                    ListEnd from) {
  HF_CHECK(most > 0);
  const ElementCode code(element);
  uint64_t erased = 0;
  while (true) {
    ListSpot spot = RunAt(list.view(), index);
    const uint64_t page_begin = index - spot.index;
    const uint64_t page_end = page_begin + ItemsOfRun(spot.run);
    const uint64_t gone = EraseEqualInRun(list, spot, code, most - erased, from);
    erased += gone;
    if (erased == most) return erased;
    SlideWindow(list.view());
    if (from == ListEnd::kRight) {
      if (page_begin == 0) return erased;
      index = page_begin - 1;
    } else {
      index = page_end - gone;
      if (index == list.view().size()) return erased;
    }
  }
}

ListWalk::ListWalk(const CollectionView& list, uint64_t index, ListEnd towards)
    : large_(list.object()), towards_(towards) {
  if (index >= list.size()) return;
  const ListSpot spot = RunAt(list, index);
  place_ = spot.place;
  Enter(spot.run, spot.index);
}

void ListWalk::Enter(std::string_view run, size_t index) {
  if (towards_ == ListEnd::kRight) {
    item_ = ItemAt(run, kListKind, index);
    end_ = run.data() + run.size();
    return;
  }
  const char* item = run.data() + kRunHeaderBytes;
  for (size_t i = 0; i <= index; ++i, item += ElementBytes(item)) items_.push_back(item);
}

bool ListWalk::EnterNext() {
  if (!place_) return false;
  const bool right = towards_ == ListEnd::kRight;
  if (!(right ? NextPage(large_->pages, place_) : PreviousPage(large_->pages, place_)))
    return false;
  const std::string_view run = large_->pages.page(place_);
  Enter(run, right ? 0 : ItemsOfRun(run) - size_t{1});
  return true;
}

const char* ListWalk::Next() {
  if (towards_ == ListEnd::kRight) {
    if (item_ == end_ && !EnterNext()) return nullptr;
    return std::exchange(item_, item_ + ElementBytes(item_));
  }
  if (items_.empty() && !EnterNext()) return nullptr;
  const char* item = items_.back();
  items_.pop_back();
  return item;
}

}  // namespace holdfast::memtable
