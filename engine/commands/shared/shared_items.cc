#include "engine/commands/shared/shared_items.h"

#include <algorithm>

#include "engine/commands/shared/windows.h"
#include "holdfast/check.h"

namespace holdfast::commands {

using memtable::Element;

SharedItems::SharedItems(const memtable::Entry* entry, const memtable::PageOrder& order,
                         Parts parts)
    : order_(order) {
  if (entry == nullptr) return;
  if (const memtable::Collection* object = entry->object()) {
    object_ = parts == Parts::kItems
                  ? std::make_unique<memtable::Collection>(object->shape, object->pages)
                  : std::make_unique<memtable::Collection>(*object);
    view_ = memtable::CollectionView(*object_);
  } else if (CountedBlock* block = entry->block()) {
    block_ = BlockRef::Share(block);
    view_ = memtable::CollectionView(block_->view());
  } else {
    copy_ = entry->Packed();
    view_ = memtable::CollectionView(copy_);
  }
}

bool SharedItems::StandsFor(const memtable::Entry* entry) const {
  const memtable::CollectionView now(entry);
  if (object_ == nullptr || now.object() == nullptr)
    return object_ == nullptr && now.object() == nullptr && now.pack() == view_.pack();
  return IsUnchangedSince(*now.object(), *object_);
}

std::unique_ptr<memtable::Collection> SharedItems::TakeObject() {
  view_ = {};
  return std::move(object_);
}

std::vector<Element> SharedItems::Names(uint64_t first, uint64_t count) const {
  HF_CHECK(first <= size() && count <= size() - first);
  std::vector<Element> names;
  if (count == 0) return names;
  names.reserve(count);
  uint64_t skipped = first;
  const auto take = [&](const char* item) {
    if (skipped > 0) {
      --skipped;
    } else if (names.size() < count) {
      names.push_back(memtable::ReadElement(memtable::NameOfItem(item, order_.kind)));
    }
  };
  if (object_ == nullptr) {
    view_.ForEachItem(order_, take);
    return names;
  }
  const memtable::PageTree& pages = object_->pages;
  for (auto place = pages.AtRank(skipped);; pages.Next(place)) {
    memtable::CollectionView(pages.page(place)).ForEachItem(order_, take);
    if (names.size() == count) break;
  }
  return names;
}

}  // namespace holdfast::commands
