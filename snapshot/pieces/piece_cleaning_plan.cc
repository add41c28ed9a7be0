#include "snapshot/pieces/piece_cleaning_plan.h"

#include <algorithm>

#include "holdfast/check.h"

namespace holdfast::snapshot {
namespace {

// The inputs of a job are open at the same time only briefly, but its plan and its edit grow with
// their number.
constexpr size_t kMostTablesOfJob = 256;
constexpr double kSimilarLiveShare = 0.1;

bool WantsRewrite(const PieceTableFacts& table, const CleaningRules& rules) {
  return !table.excluded &&
         (table.live_share < rules.least_live_share || (rules.recompress && !table.recompressed));
}

template <typename IsWanted>
CleaningJob WithNeighbours(std::span<const PieceTableFacts> tables, size_t chosen,
                           const CleaningRules& rules, const IsWanted& is_wanted) {
  HF_CHECK(chosen < tables.size() && !tables[chosen].excluded);
  CleaningJob job{.first = chosen, .count = 1};
  uint64_t bytes = tables[chosen].live_bytes;
  const auto take = [&](const PieceTableFacts& table) {
    const bool fits = bytes + table.live_bytes <= rules.table_bytes && job.count < kMostTablesOfJob;
    if (table.excluded || !fits || !is_wanted(table)) return false;
    bytes += table.live_bytes;
    ++job.count;
    return true;
  };
  while (job.first > 0 && take(tables[job.first - 1])) --job.first;
  while (job.first + job.count < tables.size() && take(tables[job.first + job.count])) continue;
  HF_CHECK(job.first + job.count <= tables.size());
  return job;
}

}  // namespace

std::optional<CleaningJob> PlanDrop(std::span<const PieceTableFacts> tables) {
  const auto is_dead = [](const PieceTableFacts& table) { return table.live_share == 0; };
  const auto first = std::ranges::find_if(tables, is_dead);
  if (first == tables.end()) return std::nullopt;
  return CleaningJob{
      .first = static_cast<size_t>(first - tables.begin()),
      .count = static_cast<size_t>(std::find_if_not(first, tables.end(), is_dead) - first)};
}

std::optional<CleaningJob> PlanRewrite(std::span<const PieceTableFacts> tables,
                                       const CleaningRules& rules) {
  std::optional<size_t> emptiest;
  for (size_t i = 0; i < tables.size(); ++i) {
    if (!WantsRewrite(tables[i], rules)) continue;
    if (!emptiest || tables[i].live_share < tables[*emptiest].live_share) emptiest = i;
  }
  if (!emptiest) return std::nullopt;
  const double similar =
      std::min(tables[*emptiest].live_share + kSimilarLiveShare, 1 - kSimilarLiveShare);
  return WithNeighbours(tables, *emptiest, rules, [&](const PieceTableFacts& table) {
    return table.live_share <= similar || (rules.recompress && WantsRewrite(table, rules));
  });
}

std::optional<CleaningJob> PlanEviction(std::span<const PieceTableFacts> tables,
                                        const CleaningRules& rules) {
  std::optional<size_t> oldest;
  for (size_t i = 0; i < tables.size(); ++i) {
    if (tables[i].excluded) continue;
    if (!oldest || tables[i].age > tables[*oldest].age) oldest = i;
  }
  if (!oldest) return std::nullopt;
  return WithNeighbours(tables, *oldest, rules, [&](const PieceTableFacts& table) {
    return table.age >= tables[*oldest].age / 2;
  });
}

std::optional<CleaningJob> PlanMerge(std::span<const PieceTableFacts> tables,
                                     const CleaningRules& rules) {
  if (tables.size() <= rules.most_tables) return std::nullopt;
  CleaningJob best;
  for (size_t first = 0; first + best.count < tables.size(); ++first) {
    uint64_t bytes = 0;
    uint64_t largest = 0;
    for (size_t count = 1; count <= std::min(kMostTablesOfJob, tables.size() - first); ++count) {
      const PieceTableFacts& table = tables[first + count - 1];
      bytes += table.live_bytes;
      largest = std::max(largest, table.live_bytes);
      if (table.excluded || bytes > rules.table_bytes) break;
      if (count > best.count && 3 * largest <= 2 * bytes) best = {first, count};
    }
  }
  if (best.count < kLeastTablesOfMerge) return std::nullopt;
  return best;
}

}  // namespace holdfast::snapshot
