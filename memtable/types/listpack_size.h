// Computes the size that a list would have as a listpack, which decides its encoding in Redis.
#pragma once

#include <cstddef>
#include <cstdint>

#include "memtable/tree/collection.h"
#include "memtable/tree/page_wants.h"

namespace holdfast::memtable {

// What an element of a run takes in a listpack.
size_t BytesInListpack(const char* item);

// Whether the list's listpack is longer than that. Elements are read only if it is a near thing.
bool ListpackExceeds(const CollectionView& list, uint64_t bytes);

// What is going to be left of a list: the elements from `first` to before `end`, of which some more
// may be erased or replaced.
struct ListPart {
  uint64_t first = 0;
  uint64_t end = 0;
  uint64_t erased_items = 0;
  uint64_t erased_bytes = 0;
};
// Wants the pages of a partly cold list that ListpackExceeds reads once only this part is left.
void WantListpackFront(PageWants& wants, const CollectionView& list, const ListPart& part,
                       uint64_t bytes);

}  // namespace holdfast::memtable
