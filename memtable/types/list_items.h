// Reads and changes lists. The positions of their elements count from 0 at the left end.
//
// These functions take a view or an editor, and run under the lock of the key's shard. A run can
// only be read from the left, so finding a position costs a tree descent and a scan of half a page.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "memtable/tree/collection.h"

namespace holdfast::memtable {

enum class ListEnd : uint8_t { kLeft, kRight };

// Where an element stands. Void after the next change.
struct ListSpot {
  PageTree::Place place;  // void: a pack
  std::string_view run;
  size_t index = 0;  // in the run
  size_t at = 0;     // its bytes' offset there

  const char* item() const { return run.data() + at; }
};

ListSpot SpotAt(const CollectionView& list, uint64_t index);  // below its size

void PushElement(CollectionEditor& list, ListEnd end, std::string_view element);
// The element at an end of a list that is not empty, for whoever reads it and then erases it.
ListSpot SpotToPop(CollectionEditor& list, ListEnd end);
void PopElement(CollectionEditor& list, ListSpot& spot);

void SetElement(CollectionEditor& list, uint64_t index, std::string_view element);
// It has that index then, at most the list's size.
void InsertElement(CollectionEditor& list, uint64_t index, std::string_view element);

// Erases all but the `count` elements from `first` on; at least one stays. It reads only the page
// of the outermost element that stays, on each side where something is erased.
void KeepElements(CollectionEditor& list, uint64_t first, uint64_t count);

// The first that is equal, seen from that end.
std::optional<uint64_t> FindElement(const CollectionView& list, std::string_view element,
                                    ListEnd from);
// Erases up to `most` that are equal, from `index` on, away from that end. Returns how many.
uint64_t EraseEqual(CollectionEditor& list, std::string_view element, uint64_t index, uint64_t most,
                    ListEnd from);

// Elements one after the other. Nothing changes the list meanwhile.
class ListWalk {
 public:
  // From `index` on; if that is none of the list's there are no elements.
  ListWalk(const CollectionView& list, uint64_t index, ListEnd towards);
  const char* Next();  // null: there are no more

 private:
  void Enter(std::string_view run, size_t index);
  bool EnterNext();

  const Collection* const large_;
  const ListEnd towards_;
  PageTree::Place place_;
  // To the right: what is left of the run. To the left: its elements that are still to come.
  const char* item_ = nullptr;
  const char* end_ = nullptr;
  std::vector<const char*> items_;
};

}  // namespace holdfast::memtable
