// Reads and changes sorted sets. Each member is unique and has a score, and members are ordered by
// score and then by text. Positions count from 0, and a range of positions excludes its end.
//
// These functions take a view or an editor, and run under the lock of the key's shard.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string_view>

#include "memtable/tree/collection.h"
#include "memtable/types/sorted_bound.h"

namespace holdfast::memtable {

// A member on its way: its name is a code that lies in somebody's run.
struct ScoredName {
  double score = 0;  // never NaN
  const char* name = nullptr;

  static ScoredName Of(const char* item) { return {ReadScore(item), item + ElementBytes(item)}; }
  Element member() const { return ReadElement(name); }
  std::string_view code() const { return {name, ElementBytes(name)}; }
};
// The order of a sorted set.
bool StandsBefore(const ScoredName& first, const ScoredName& second);

// Null: the set has no such member.
std::optional<double> ScoreOf(const CollectionView& set, const HashSeed& seed,
                              std::string_view member);

// Whether the bound lies before or behind all members of any set. ItemsBefore reads no page for it.
bool IsOutermost(const SortedBound& bound);
uint64_t ItemsBefore(const CollectionView& set, const SortedBound& bound);

struct PositionRange {
  uint64_t first = 0;
  uint64_t end = 0;

  uint64_t size() const { return end > first ? end - first : 0; }
};
// Backwards: from the last to the first.
void ForEachIn(const CollectionView& set, const PositionRange& range, bool backwards,
               const std::function<void(const ScoredName&)>& take);

// ---- changes
// `old` is what ScoreOf says of the member, which must not lie in the set.
void PutScore(CollectionEditor& set, std::string_view member, std::optional<double> old,
              double score);
void EraseMember(CollectionEditor& set, std::string_view member, double score);
void EraseRange(CollectionEditor& set, const PositionRange& range);
// Whether EraseRange rebuilds the second tree from all pages of the first.
bool ErasingRemakesMembers(uint64_t erased, uint64_t size);

// The value of a new key: at least one member, each there once, in their order.
CollectionValue MakeSorted(std::span<const ScoredName> members, const HashSeed& seed,
                           uint8_t shape);

}  // namespace holdfast::memtable
