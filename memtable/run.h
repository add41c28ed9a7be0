// A run is a packed array of a collection's items, as memory and the cold tier store them
// (formats.md, "Run"). A small collection is a single run, called its pack. A large one is a tree
// whose pages are runs (page_tree.h).
//
//   shape 1 | number of items 2 | items: elements, one or two to an item
//
// These are plain functions. A run belongs to the owner of its bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

#include "holdfast/memory.h"
#include "memtable/element.h"
#include "memtable/value_type.h"

namespace holdfast::memtable {

inline constexpr size_t kRunHeaderBytes = 3;

// Stored on disk: never renumber.
enum RunShape : uint8_t {
  kTreeOrder = 1,      // of a tree: else a pack, whose items stand in the order that is shown
  kAllIntegers = 2,    // a pack: a set of integers, ascending
  kLargeEncoding = 4,  // OBJECT ENCODING gives it the name that Redis has for large ones
  kFieldsExpire = 8,   // a hash with fields that do, one at least
  kAllShapeBits = 15,
  kZeroPage = 16,  // Only a page of single bytes has this. It stands for any number of zeros.
};

inline uint8_t ShapeOfRun(std::string_view run) { return static_cast<uint8_t>(run[0]); }
inline uint16_t ItemsOfRun(std::string_view run) {
  uint16_t items;
  std::memcpy(&items, run.data() + 1, sizeof(items));
  return items;
}
inline void PutItemsOfRun(char* run, size_t items) {
  const auto stored = static_cast<uint16_t>(items);
  std::memcpy(run + 1, &stored, sizeof(stored));
}
std::string EmptyRun(uint8_t shape = 0);

inline const char* NextItem(const char* item, const ItemKind& kind) {
  item += ElementBytes(item);
  return kind.elements == 1 ? item : item + ElementBytes(item);
}
// The code of an item's name.
inline const char* NameOfItem(const char* item, const ItemKind& kind) {
  return kind.name == 0 ? item : item + ElementBytes(item);
}

// The items of a run: for (const char* item : ItemsIn(run, kind)).
class ItemsIn {
 public:
  struct Iterator {
    const char* item;
    ItemKind kind;
    const char* operator*() const { return item; }
    Iterator& operator++() {
      item = NextItem(item, kind);
      return *this;
    }
    bool operator!=(const Iterator& other) const { return item != other.item; }
  };
  ItemsIn(std::string_view run, const ItemKind& kind) : run_(run), kind_(kind) {}
  Iterator begin() const { return {run_.data() + kRunHeaderBytes, kind_}; }
  Iterator end() const { return {run_.data() + run_.size(), kind_}; }

 private:
  std::string_view run_;
  ItemKind kind_;
};

// The item with that name; null: there is none.
const char* FindItem(std::string_view run, const ItemKind& kind, const ElementCode& name);
// What a run adds to the size of its collection: its items, of a stream the entries.
uint64_t SizeOfRun(std::string_view run, const ItemKind& kind);
// The item that so many stand before.
const char* ItemAt(std::string_view run, const ItemKind& kind, size_t index);

// True: every byte is as this version would write it, but that a name may be there twice. `shape`:
// of the collection whose page it is.
bool CheckRun(std::string_view run, const ItemKind& kind, uint8_t shape = 0);

// Puts `inserted` bytes, which the caller writes, in the place of `erased` ones. The block is
// replaced if it is shared, has no room, or has more than twice what is needed.
char* SpliceBlock(CountedBlock*& block, size_t at, size_t erased, size_t inserted);
// Null, and nothing is done, where it would be.
char* SpliceInPlace(CountedBlock& block, size_t at, size_t erased, size_t inserted);
// A block that may grow to what the allocator hands out.
CountedBlock* MakeBlock(size_t size);
CountedBlock* MakeBlock(std::string_view bytes);

}  // namespace holdfast::memtable
