// Requests the pages that the functions of hashed_items.h and field_expiry.h touch in a partly cold
// hash or set. These are parts of plans (page_wants.h), and run under the lock of the key's shard.
// The view is of the collection that the PageWants was made for. Nothing here can fail.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string_view>

#include "memtable/tree/collection.h"
#include "memtable/tree/page_wants.h"

namespace holdfast::memtable {

// Wants the page that has, or would get, each name. Only every `step`th argument is a name. Returns
// true if all these pages are in memory.
bool WantNames(PageWants& wants, const HashSeed& seed, std::span<const std::string_view> names,
               size_t step = 1);

// Says what a command may do to the names that it is given.
struct NameChange {
  std::span<const std::string_view> names;
  size_t step = 1;
  bool erases = false;
  std::optional<UnixMs> expiry_ms = std::nullopt;  // Null means that fields keep their times.
  UnixMs due_ms = kNoExpiry;                       // Named fields that are due are erased first.
};
void WantNameChange(PageWants& wants, const CollectionView& items, const HashSeed& seed,
                    const NameChange& change);

// Wants what FieldsDue reads. Returns true if it is in memory.
bool WantDueCount(PageWants& wants, const CollectionView& hash, UnixMs due_ms);
// Wants all that FieldsDue, DueFields and then EraseName of those fields touch. Returns true if it
// is in memory.
bool WantDueFields(PageWants& wants, const CollectionView& hash, const HashSeed& seed,
                   UnixMs due_ms, size_t most);

}  // namespace holdfast::memtable
