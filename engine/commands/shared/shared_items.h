// The items of a collection as they are now, whoever changes or erases the key afterwards: a large
// one's pages are shared, a small one's bytes copied. For commands that let go of their locks
// before they are done with them, or make something else of the key.
//
// Made under the lock of the key's shard; then any one thread's.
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
