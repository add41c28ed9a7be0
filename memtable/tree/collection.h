// A list, hash, set or sorted set in memory. A small one is a pack, which is one run in the entry
// or in a block of its own. A large one is a tree of pages. A pack becomes a tree when it outgrows
// its limits, and a tree never becomes a pack. The form thus depends only on the operations that
// were applied, and not on the configuration or on where the collection has been stored.
//
// CollectionView reads and CollectionEditor writes, both under the lock of the key's shard. The
// code for each type, such as hashed_items.h, interprets the items.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "memtable/entry.h"
#include "memtable/table.h"
#include "memtable/tree/page_tree.h"
#include "memtable/tree/paged_items.h"

namespace holdfast::memtable {

// What an entry of form kObject points to. Copying one shares its trees, and nothing else.
struct Collection {
  uint8_t shape = kTreeOrder;  // RunShape
  PageTree pages;
  // In another order. Of a sorted set: each member with its score, as a hash has its fields. Of a
  // hash: times, and the fields that expire then (field_expiry.h).
  PageTree second;
  // What the keyspace keeps about this one object (engine/keyspace/paging.h). A copy has none.
  std::shared_ptr<void> listing;

  Collection() = default;
  // For readers, without what can be made of the pages: nobody else has to copy that then.
  Collection(uint8_t of_shape, const PageTree& shared) : shape(of_shape), pages(shared) {}
  Collection(const Collection& other)
      : shape(other.shape), pages(other.pages), second(other.second) {}
  Collection& operator=(const Collection&) = delete;

  // Of a sorted set: the second tree from the first.
  void RemakeMembers(const PageOrder& order);
  // The pages hold all there is: what else belongs to them is made.
  static std::unique_ptr<Collection> Of(PageTree pages, uint8_t shape, const PageOrder& order);
  // Of a run that a tree was written as, or of a pack that has outgrown itself.
  static std::unique_ptr<Collection> Of(std::string_view run, const PageOrder& order);

  size_t AllocatedBytes() const;  // with this
  size_t TreeBytes() const { return pages.allocated_bytes() + second.allocated_bytes(); }
  bool HasColdParts() const { return pages.HasColdParts() || second.HasColdParts(); }

  static void* operator new(size_t bytes) { return Allocate(bytes); }
  static void operator delete(void* object, size_t bytes) { Free(object, bytes); }
};

// A large collection on its way to the live tier: what it is now, whoever changes it afterwards.
struct CollectionImage {
  uint8_t shape = 0;
  PageTree pages;   // If it is not backed by the tier, it is written into the row as one run.
  PageTree second;  // Otherwise this is written too.
  // About how much has to be written. It is counted only up to some tens of megabytes.
  uint64_t unstored_bytes = 0;
  // For rule N6: the next piece number at the time of the copy, and the original's `listing`.
  uint64_t next_number = 0;
  std::weak_ptr<void> listing = {};

  bool InPieces() const { return pages.hold() != nullptr; }
};

// All pages as one run.
std::string JoinedRun(const PageTree& pages, uint8_t shape);

// How a sorted set's second tree is kept.
inline PageOrder OrderOfMembers(const HashSeed& seed) {
  return PageOrder::Of(ValueType::kHash, seed);
}

class CollectionView {
 public:
  CollectionView() = default;
  explicit CollectionView(const Entry* entry)  // null: empty
      : run_(entry != nullptr ? entry->Packed() : std::string_view()),
        object_(entry != nullptr ? entry->object() : nullptr) {}

  explicit CollectionView(std::string_view run) : run_(run) {}
  explicit CollectionView(const Collection& object) : object_(&object) {}

  uint64_t size() const {
    if (object_ != nullptr) return object_->pages.items();
    return run_.empty() ? 0 : ItemsOfRun(run_);
  }
  uint8_t shape() const {
    if (object_ != nullptr) return object_->shape;
    return run_.empty() ? 0 : ShapeOfRun(run_);
  }
  bool Has(RunShape bit) const { return (shape() & bit) != 0; }
  const Collection* object() const { return object_; }  // null: it is a pack
  std::string_view pack() const { return run_; }        // empty: a tree, or nothing

  // Calls `take(run)` for what holds the items, in their order.
  template <typename Take>
  void ForEachRun(const Take& take) const {
    if (object_ == nullptr) {
      if (!run_.empty()) take(run_);
      return;
    }
    for (auto place = object_->pages.First(); place; object_->pages.Next(place))
      take(object_->pages.page(place));
  }
  bool HasColdParts() const { return object_ != nullptr && object_->HasColdParts(); }
  // Calls `take(item)` for each item as it is shown.
  template <typename Take>
  void ForEachItem(const PageOrder& order, const Take& take) const {
    std::vector<PlacedItem> items;
    ForEachRun([&](std::string_view run) {
      if (!order.kind.hashed || (ShapeOfRun(run) & kTreeOrder) == 0) {
        for (const char* item : ItemsIn(run, order.kind)) take(item);
        return;
      }
      ItemsInOrder(run, order, items);
      for (const PlacedItem& placed : items) take(placed.item);
    });
  }

 private:
  std::string_view run_;
  const Collection* object_ = nullptr;
};

// Changes one collection; nobody else touches its table until Finish. What a view, a place or an
// item of it refers to ends with the next change.
class CollectionEditor {
 public:
  // `entry` holds a collection of that type, perhaps one without items.
  CollectionEditor(Table& table, const KeyRef& key, Entry* entry, const HashSeed& seed);
  // A large one that is no key's. Nothing is to be finished.
  CollectionEditor(Collection& object, const PageOrder& order) : order_(order), object_(&object) {}
  CollectionEditor(const CollectionEditor&) = delete;
  CollectionEditor& operator=(const CollectionEditor&) = delete;
  ~CollectionEditor();
  // The entry, which may be another one now. Once, at the end.
  Entry* Finish();

  CollectionView view() const {
    return object_ != nullptr ? CollectionView(*object_) : CollectionView(entry_);
  }
  const PageOrder& order() const { return order_; }
  Collection* object() { return object_ != nullptr ? object_ : entry_->object(); }
  void SetShape(RunShape bit, bool on);
  // What has become of a copy takes the place of this one, which is large, and gets this one's.
  void Swap(Collection& other);

  // Of a pack `place` is void. Replaces bytes of a run by others, which the caller writes at once;
  // it has so many items more then. The place stays.
  char* Splice(PageTree::Place& place, size_t at, size_t erased, size_t inserted, int items);
  // Bytes of a run that are to be written over, no more.
  char* Overwrite(PageTree::Place& place, size_t at);
  // After the run was written; `at` as SettlePage has it.
  void Settle(PageTree::Place place, size_t at);
  // By position, where items stand as they are shown. Whole pages go as such.
  void EraseItems(uint64_t first, uint64_t count);

 private:
  Table* const table_ = nullptr;
  const KeyRef key_;
  const Entry* const first_ = nullptr;  // what the table knows
  Entry* entry_ = nullptr;
  const PageOrder order_;
  Collection* const object_ = nullptr;  // instead of an entry
};

}  // namespace holdfast::memtable
