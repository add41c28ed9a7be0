// Chooses the piece tables that the cleaner drops or rewrites next. A job always takes neighbours,
// so that its result overlaps no other table.
//
// These are plain values and functions for any thread. It is private to snapshot/.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

namespace holdfast::snapshot {

inline constexpr size_t kLeastTablesOfMerge = 4;

struct PieceTableFacts {
  double live_share = 1;  // It is 0 only if every piece is dead.
  uint64_t live_bytes = 0;
  bool recompressed = false;
  bool excluded = false;  // The table may be dropped, but not rewritten.
  uint64_t age = 0;       // It grows from the time at which the table was written or last chosen.
};

struct CleaningRules {
  uint64_t table_bytes = 0;     // A job with several tables has at most so many live bytes.
  double least_live_share = 0;  // A table with a lower share is rewritten.
  bool recompress = false;      // A table that was not recompressed yet is rewritten too.
  size_t most_tables = 0;       // If there are more, small tables are merged.
};

struct CleaningJob {
  size_t first = 0;
  size_t count = 0;

  friend bool operator==(const CleaningJob&, const CleaningJob&) = default;
};

// Returns tables that are all dead.
std::optional<CleaningJob> PlanDrop(std::span<const PieceTableFacts> tables);
// Returns the emptiest table that the rules want rewritten, with its similar neighbours.
std::optional<CleaningJob> PlanRewrite(std::span<const PieceTableFacts> tables,
                                       const CleaningRules& rules);
// Returns the longest run of small tables. Each of them grows by at least half, so a trickle of
// small landings rewrites a piece only a logarithmic number of times.
std::optional<CleaningJob> PlanMerge(std::span<const PieceTableFacts> tables,
                                     const CleaningRules& rules);
// Returns the oldest table, and its neighbours that are about as old.
std::optional<CleaningJob> PlanEviction(std::span<const PieceTableFacts> tables,
                                        const CleaningRules& rules);

}  // namespace holdfast::snapshot
