// Computes the intersection, union and difference of sets. Every form of a set can be iterated in
// the order of hash and name, so sets of similar size are read side by side. If one set is much
// larger, the members of the smaller one are looked up in it. A large set thus costs only as much
// as is needed of it, and none of it is retained.
//
// These functions take views, and run under the locks of the keys' shards. The sets must not change
// while the members that were taken from them are in use.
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
