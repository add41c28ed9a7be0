#include "memtable/tree/collection.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "holdfast/check.h"
#include "memtable/bloom/pages.h"
#include "memtable/entry_builder.h"
#include "memtable/pack_limits.h"
#include "memtable/types/field_expiry.h"

namespace holdfast::memtable {
namespace {

// The run that holds the item of that position.
struct RunOfPosition {
  PageTree::Place place;  // void: a pack
  std::string_view run;
  uint64_t index = 0;  // there
};

RunOfPosition RunHolding(const CollectionView& items, uint64_t position) {
  RunOfPosition found{.place = {}, .run = items.pack(), .index = position};
  if (const Collection* large = items.object()) {
    found.place = large->pages.AtRank(found.index);
    found.run = large->pages.page(found.place);
  }
  return found;
}

}  // namespace

void Collection::RemakeMembers(const PageOrder& order) {
  HF_CHECK(order.kind.scored);
  std::vector<PlacedItem> found;
  found.reserve(pages.items());
  for (auto place = pages.First(); place; pages.Next(place)) {
    for (const char* item : ItemsIn(pages.page(place), order.kind)) {
      const Element name = ReadElement(NameOfItem(item, order.kind));
      found.push_back({HashOfElement(order.seed, name), item});
    }
  }
  std::ranges::sort(found, {}, &PlacedItem::key);
  const PageOrder by_name = OrderOfMembers(order.seed);
  PageTree made;
  PageFiller filler(made, by_name);
  std::string item;
  for (const PlacedItem& member : found) {
    const char* name = NameOfItem(member.item, order.kind);
    item.assign(name, ElementBytes(name));
    item.append(member.item, name);
    filler.Add(item);
  }
  filler.Finish();
  second = std::move(made);
}

std::unique_ptr<Collection> Collection::Of(PageTree pages, uint8_t shape, const PageOrder& order) {
  HF_CHECK(!pages.empty());
  auto collection = std::make_unique<Collection>();
  collection->shape = shape | kTreeOrder;
  collection->pages = std::move(pages);
  if (order.kind.scored) collection->RemakeMembers(order);
  if ((shape & kFieldsExpire) != 0) FillExpiries(*collection, order);
  return collection;
}

std::unique_ptr<Collection> Collection::Of(std::string_view run, const PageOrder& order) {
  HF_CHECK(ItemsOfRun(run) > 0);
  if (order.kind.bytes) return Of(bloom::PagesOfRun(run), ShapeOfRun(run), order);
  std::vector<PlacedItem> items;
  ItemsInOrder(run, order, items);
  PageTree pages;
  PageFiller filler(pages, order);
  for (const PlacedItem& placed : items) {
    filler.Add({placed.item, static_cast<size_t>(NextItem(placed.item, order.kind) - placed.item)});
  }
  filler.Finish();
  return Of(std::move(pages), ShapeOfRun(run), order);
}

std::string JoinedRun(const PageTree& pages, uint8_t shape) {
  std::string run = EmptyRun(shape);
  for (auto place = pages.First(); place; pages.Next(place))
    run += pages.page(place).substr(kRunHeaderBytes);
  HF_CHECK(pages.items() <= UINT16_MAX);
  PutItemsOfRun(run.data(), pages.items());
  return run;
}

size_t Collection::AllocatedBytes() const {
  return UsableSize(this, sizeof(Collection)) + TreeBytes();
}

CollectionEditor::CollectionEditor(Table& table, const KeyRef& key, Entry* entry,
                                   const HashSeed& seed)
    : table_(&table),
      key_(key),
      first_(entry),
      entry_(entry),
      order_(PageOrder::Of(entry->type(), seed)) {
  HF_CHECK(!IsPlainBytes(entry->type()) || entry->object() != nullptr);
  table_->BeginEdit(*entry);
}

CollectionEditor::~CollectionEditor() { HF_CHECK(entry_ == nullptr); }

Entry* CollectionEditor::Finish() {
  UnixMs first_expiry_ms = kNoExpiry;
  if (const CollectionView now = view(); now.Has(kFieldsExpire)) {
    first_expiry_ms = FirstExpiry(now);
    if (first_expiry_ms == kNoExpiry) SetShape(kFieldsExpire, false);
  }
  table_->EndEdit(key_, first_, entry_, first_expiry_ms);
  return std::exchange(entry_, nullptr);
}

void CollectionEditor::SetShape(RunShape bit, bool on) {
  const auto changed = [&](uint8_t shape) {
    return static_cast<uint8_t>(on ? shape | bit : shape & ~bit);
  };
  if (Collection* large = object()) {
    large->shape = changed(large->shape);
    return;
  }
  const uint8_t before = ShapeOfRun(entry_->Packed());
  if (changed(before) == before) return;
  *EntryBuilder::SpliceRun(entry_, 0, 1, 1) = static_cast<char>(changed(before));
}

// N6: a write that is on its way was not taken from the new trees, so they are listed anew.
void CollectionEditor::Swap(Collection& other) {
  Collection* large = object();
  HF_CHECK(large != nullptr);
  std::swap(large->shape, other.shape);
  std::swap(large->pages, other.pages);
  std::swap(large->second, other.second);
  large->listing = nullptr;
}

void CollectionEditor::EraseItems(uint64_t first, uint64_t count) {
  HF_CHECK(!order_.kind.hashed && first <= view().size() && count <= view().size() - first);
  while (count > 0) {
    const uint64_t end = first + count;
    RunOfPosition at = RunHolding(view(), first);
    const uint64_t here = std::min(count, ItemsOfRun(at.run) - at.index);
    if (Collection* large = object(); large != nullptr && at.index == 0) {
      const uint64_t in_last = end == view().size() ? 0 : RunHolding(view(), end).index;
      if (in_last < count) {
        large->pages.RemoveItems(first, count - in_last);
        count = in_last;
        continue;
      }
    }
    const char* begin = ItemAt(at.run, order_.kind, at.index);
    const char* behind = begin;
    for (uint64_t i = 0; i < here; ++i) behind = NextItem(behind, order_.kind);
    const auto offset = static_cast<size_t>(begin - at.run.data());
    Splice(at.place, offset, static_cast<size_t>(behind - begin), 0, -static_cast<int>(here));
    Settle(at.place, offset);
    count -= here;
  }
}

char* CollectionEditor::Splice(PageTree::Place& place, size_t at, size_t erased, size_t inserted,
                               int items) {
  if (Collection* large = object())
    return SplicePage(large->pages, place, at, erased, inserted, items);
  const int count = int{ItemsOfRun(entry_->Packed())} + items;
  HF_CHECK(count >= 0 && count <= UINT16_MAX);
  HF_CHECK(at >= kRunHeaderBytes);
  char* out = EntryBuilder::SpliceRun(entry_, at, erased, inserted);
  if (items != 0) PutItemsOfRun(out - at, static_cast<size_t>(count));
  return out;
}

char* CollectionEditor::Overwrite(PageTree::Place& place, size_t at) {
  if (Collection* large = object()) return large->pages.Overwrite(place) + at;
  return EntryBuilder::SpliceRun(entry_, at, 0, 0);
}

void CollectionEditor::Settle(PageTree::Place place, size_t at) {
  if (Collection* large = object()) return SettlePage(large->pages, order_, place, at);
  const std::string_view run = entry_->Packed();
  if (FitsPack(entry_->type(), ItemsOfRun(run), run.size())) return;
  EntryBuilder::SetObject(entry_, Collection::Of(run, order_));
  table_->HasGrownLarge(*entry_);
}

}  // namespace holdfast::memtable
