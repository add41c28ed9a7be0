// Builds a large hash, set or sorted set directly in the cold tier. Each of its trees is filled in
// its own order, so every page is written once. Commands cannot achieve that for a sorted set or
// for fields that expire, because the two trees have unrelated orders.
//
// One thread uses it, and holds no lock. Errors are those of the sort, the tier and `proceed`. The
// sweep removes the pieces of a collection that is not stored under a key.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "engine/persistence/replay/external_sort.h"
#include "engine/persistence/replay/sorted_elements.h"
#include "holdfast/result.h"
#include "memtable/tree/collection.h"

namespace holdfast {

class ColdTier;

struct CollectionBuild {
  memtable::ValueType type = memtable::ValueType::kHash;
  memtable::HashSeed seed;
  uint64_t landing_bytes = 0;       // So much of a tree stays in memory before it is written.
  std::function<Status()> proceed;  // It is called between landings, and may end the build.
};

// `elements` has at least one element with a value. `by_number` is empty, and is used for the tree
// that is ordered by score or by time.
Result<std::unique_ptr<memtable::Collection>> BuildCollection(ColdTier& tier,
                                                              const CollectionBuild& build,
                                                              SortedElements& elements,
                                                              ExternalSort& by_number);

}  // namespace holdfast
