// Keeps the current items of a collection, even if the key is changed or deleted later. It shares
// the pages of a large collection and copies a small one. Commands use it if they release their
// locks before they are done with the items, or if they replace the key's value.
//
// It is created under the lock of the key's shard. After that, any one thread may use it.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "holdfast/memory.h"
#include "memtable/tree/collection.h"

namespace holdfast::commands {

class SharedItems {
 public:
  // What is shared of a large one. Whoever changes it meanwhile copies what it touches of that.
  enum class Parts : uint8_t { kItems, kAll };  // all: scores by member, times of fields

  // Null: none.
  SharedItems(const memtable::Entry* entry, const memtable::PageOrder& order,
              Parts parts = Parts::kItems);
  SharedItems(const SharedItems&) = delete;
  SharedItems& operator=(const SharedItems&) = delete;

  uint64_t size() const { return view_.size(); }
  const memtable::CollectionView& view() const { return view_; }
  // Under the lock again: the key still has what this was made of.
  bool StandsFor(const memtable::Entry* entry) const;
  // The elements, or the members, of `count` items from that rank on, in the order in which they
  // are shown; they refer to this.
  std::vector<memtable::Element> Names(uint64_t first, uint64_t count) const;
  // The share of a large collection, or else null.
  memtable::Collection* object() { return object_.get(); }
  // Nobody uses this any more. Null: it was small. For Keyspace::LetGo.
  std::unique_ptr<memtable::Collection> TakeObject();

 private:
  const memtable::PageOrder order_;
  std::string copy_;
  BlockRef block_;
  std::unique_ptr<memtable::Collection> object_;
  memtable::CollectionView view_;
};

}  // namespace holdfast::commands
