// The ranges that ZRANGE and related commands name: how they are parsed, and which ranks of a set
// they select. Handlers and plans share these functions.
//
// A parser returns nullopt after it has passed an error to the reader. The functions that take a
// set run under the lock of the key's shard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "engine/commands/shared/argument_reader.h"
#include "memtable/types/sorted_items.h"

namespace holdfast::commands::sorted_set {

enum class RangeOf { kPositions, kScores, kTexts };

struct RangeOptions {
  std::optional<RangeOf> of;
  std::optional<bool> backwards;
  bool with_scores = false;
  int64_t offset = 0;
  int64_t limit = -1;
};

struct Range {
  int64_t start = 0;  // of positions, as they were given
  int64_t stop = 0;
  std::optional<memtable::SortedBound> from;  // of scores and texts
  memtable::SortedBound to;
};

// Adds the options from args[first] on to those that the command's name implies.
std::optional<RangeOptions> ParseRangeOptions(const ArgumentReader& in, RangeOptions options,
                                              size_t first, bool stores);
// The ends of the range are args[first] and the next one. If `backwards`, the higher one is first.
std::optional<Range> ParseRange(const ArgumentReader& in, RangeOf of, size_t first, bool backwards);

// Returns where the range lies in a set. If `backwards`, given positions count from the highest.
memtable::PositionRange Positions(const Range& range, const memtable::CollectionView& set,
                                  bool backwards = false);
// Does the same, and applies REV and LIMIT.
memtable::PositionRange Chosen(const Range& range, const RangeOptions& options,
                               const memtable::CollectionView& set);

}  // namespace holdfast::commands::sorted_set
