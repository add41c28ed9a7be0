// What several sets have in common, all together, or the first has alone. Each form of a set can be
// walked in the one order of hash and name, so sets of like size are walked side by side; in one
// that is much larger the members of the smaller are looked up. So a large set costs no more than
// its part in the work, and nothing is kept of it.
//
// Plain functions on views, under the locks of the keys' shards. Nothing changes the sets until
// what was taken of them is used up.
#pragma once

#include <cstddef>
#include <functional>
#include <span>

#include "memtable/tree/collection.h"

namespace holdfast::memtable {

// Takes a member, which lies in the set of that number. False: it was the last that is wanted.
using TakeMember = std::function<bool(size_t set, const char* member)>;

// Each gives every member once, in the order of hash and name.
using Combination = void (*)(std::span<const CollectionView> sets, const PageOrder& order,
                             const TakeMember& take);
void TakeIntersection(std::span<const CollectionView> sets, const PageOrder& order,
                      const TakeMember& take);
void TakeUnion(std::span<const CollectionView> sets, const PageOrder& order,
               const TakeMember& take);
void TakeDifference(std::span<const CollectionView> sets, const PageOrder& order,
                    const TakeMember& take);

}  // namespace holdfast::memtable
