// Replaces a range of items by their ranks, in a collection whose items are single elements that
// are found only by position. The collection may be a pack or a tree, and an item may have any
// length.
//
// These are plain functions that run under the lock of the key's shard. They cannot fail.
#pragma once

#include <cstdint>
#include <string_view>

#include "memtable/tree/collection.h"
#include "memtable/tree/page_wants.h"

namespace holdfast::memtable {

// Puts the elements whose codes (element.h) follow each other in `codes` in the place of `count`
// items from the rank `first` on. Either may be empty, and `codes` does not lie in the collection.
// The pages between the first and the last replaced item are dropped without being read.
void ReplaceItems(CollectionEditor& editor, uint64_t first, uint64_t count, std::string_view codes);

// Wants the pages that ReplaceItems touches: those of the first and the last replaced item, or else
// that of the item before `first`. Returns true if they are in memory.
bool WantItemsToReplace(PageWants& wants, uint64_t first, uint64_t count);

}  // namespace holdfast::memtable
