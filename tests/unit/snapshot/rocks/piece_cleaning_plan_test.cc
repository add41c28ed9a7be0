// Which piece tables the cleaner chooses, and how often its rounds run.
#include "snapshot/pieces/piece_cleaning_plan.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <vector>

#include "snapshot/pieces/piece_pace.h"

namespace holdfast::snapshot {
namespace {

std::vector<PieceTableFacts> TablesWithShares(const std::vector<double>& shares) {
  std::vector<PieceTableFacts> tables;
  tables.reserve(shares.size());
  for (const double share : shares)
    tables.push_back({.live_share = share, .live_bytes = static_cast<uint64_t>(100 * share)});
  return tables;
}

std::vector<PieceTableFacts> StringTablesWithAges(const std::vector<uint64_t>& ages) {
  std::vector<PieceTableFacts> tables;
  tables.reserve(ages.size());
  for (const uint64_t age : ages) tables.push_back({.live_bytes = 100, .age = age});
  return tables;
}

TEST(PieceCleaningPlanTest, OnlyTablesWithoutALivePieceAreDropped) {
  EXPECT_EQ(PlanDrop(TablesWithShares({0.001, 0, 0, 1, 0})), (CleaningJob{1, 2}));
  EXPECT_FALSE(PlanDrop(TablesWithShares({0.001, 1})));
}

TEST(PieceCleaningPlanTest, TheEmptiestTableIsRewrittenWithSimilarNeighbours) {
  auto tables = TablesWithShares({0.25, 1, 0.25, 0.2, 0.28, 0.9});
  EXPECT_EQ(PlanRewrite(tables, {.table_bytes = 100, .least_live_share = 0.3}),
            (CleaningJob{2, 3}));
  EXPECT_EQ(PlanRewrite(tables, {.table_bytes = 50, .least_live_share = 0.3}), (CleaningJob{2, 2}));
  EXPECT_FALSE(PlanRewrite(tables, {.table_bytes = 100, .least_live_share = 0.2}));
  tables[3].excluded = true;
  EXPECT_EQ(PlanRewrite(tables, {.table_bytes = 100, .least_live_share = 0.3}),
            (CleaningJob{0, 1}));
}

TEST(PieceCleaningPlanTest, RecompressingATableLeavesItsCleanNeighboursAlone) {
  auto tables = TablesWithShares({1, 1, 1, 1});
  tables[0].recompressed = tables[3].recompressed = true;
  EXPECT_EQ(PlanRewrite(tables, {.table_bytes = 1000, .recompress = true}), (CleaningJob{1, 2}));
}

TEST(PieceCleaningPlanTest, AnEvictionTakesTheOldestTableWithNeighboursOfAtLeastHalfItsAge) {
  const auto tables = StringTablesWithAges({90, 49, 50, 100, 70, 60, 10, 80});
  EXPECT_EQ(PlanEviction(tables, {.table_bytes = 1000}), (CleaningJob{2, 4}));
}

TEST(PieceCleaningPlanTest, AnEvictionTakesWhatFitsIntoOneTableButAtLeastOne) {
  const auto tables = StringTablesWithAges({10, 100, 90, 80, 70});
  EXPECT_EQ(PlanEviction(tables, {.table_bytes = 300}), (CleaningJob{1, 3}));
  EXPECT_EQ(PlanEviction(tables, {.table_bytes = 299}), (CleaningJob{1, 2}));
  EXPECT_EQ(PlanEviction(tables, {.table_bytes = 1}), (CleaningJob{1, 1}));
}

TEST(PieceCleaningPlanTest, AnEvictionTakesNoTableThatIsExcluded) {
  const CleaningRules rules{.table_bytes = 1000};
  auto tables = StringTablesWithAges({70, 100, 80, 60, 90, 70});
  tables[1].excluded = true;
  tables[4].excluded = true;
  EXPECT_EQ(PlanEviction(tables, rules), (CleaningJob{2, 2}));
  for (PieceTableFacts& table : tables) table.excluded = true;
  EXPECT_FALSE(PlanEviction(tables, rules));
  EXPECT_FALSE(PlanEviction({}, rules));
}

TEST(PieceCleaningPlanTest, ATrickleLeavesFewTablesAndIsRewrittenOnlyAFewTimes) {
  constexpr uint64_t kLandings = 20'000;
  const CleaningRules rules{.table_bytes = 4096};
  std::vector<PieceTableFacts> tables;
  uint64_t written = 0;
  size_t most_tables = 0;
  for (uint64_t landing = 0; landing < kLandings; ++landing) {
    tables.push_back({.live_bytes = 1});
    while (const auto job = PlanMerge(tables, rules)) {
      const auto first = tables.begin() + static_cast<ptrdiff_t>(job->first);
      const auto end = first + static_cast<ptrdiff_t>(job->count);
      for (auto other = first + 1; other != end; ++other) first->live_bytes += other->live_bytes;
      ASSERT_LE(first->live_bytes, rules.table_bytes);
      written += first->live_bytes;
      tables.erase(first + 1, end);
    }
    most_tables = std::max(most_tables, tables.size());
  }
  EXPECT_LT(most_tables, 40U);
  EXPECT_LT(written, 12 * kLandings);
}

TEST(PiecePaceTest, AStoreIsIdleAfterSomeLongPausesWithFewLandings) {
  PiecePace pace;
  uint64_t landed = PiecePace::kBusyBytes;
  pace.Begin(landed);
  EXPECT_EQ(pace.End(/*work_is_left=*/false), PiecePace::kShortPause);
  for (int round = 0; round < 100; ++round) {
    pace.Begin(landed);
    ASSERT_EQ(pace.End(/*work_is_left=*/true).count(), 0);
  }
  int long_pauses = 0;
  for (int round = 0; round < 100; ++round) {
    pace.Begin(landed += 1000);
    if (pace.idle()) break;
    long_pauses += pace.End(/*work_is_left=*/false) == PiecePace::kLongPause ? 1 : 0;
  }
  EXPECT_EQ(long_pauses, PiecePace::kRoundsUntilIdle);
  pace.Begin(landed + PiecePace::kBusyBytes);
  EXPECT_FALSE(pace.idle());
}

}  // namespace
}  // namespace holdfast::snapshot
