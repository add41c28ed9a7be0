// When an idle store takes a snapshot only to release the tables that compactions have replaced.
#include "snapshot/compaction/replaced_tables.h"

#include <gtest/gtest.h>

namespace holdfast::snapshot {
namespace {

constexpr uint64_t kReplacedUnit = ReplacedTables::kLeastBytes;

bool IsStaleAfterQuiet(ReplacedTables& tables, const ReplacedTables::Tables& live) {
  tables.Look(live, /*busy=*/false);
  for (int i = 0; i < ReplacedTables::kQuietLooks; ++i) tables.Look(std::nullopt, /*busy=*/false);
  return tables.CheckpointIsStale();
}

TEST(ReplacedTablesTest, AQuarterOfTheLiveTablesIsWorthASnapshot) {
  ReplacedTables tables;
  tables.NoteCheckpoint({{1, kReplacedUnit}, {2, 2 * kReplacedUnit}});
  EXPECT_FALSE(IsStaleAfterQuiet(tables, {{2, 2 * kReplacedUnit}, {3, 3 * kReplacedUnit}}));
  const ReplacedTables::Tables compacted = {{4, 4 * kReplacedUnit}};
  EXPECT_TRUE(IsStaleAfterQuiet(tables, compacted));
  tables.NoteCheckpoint(compacted);
  EXPECT_FALSE(tables.CheckpointIsStale());
  EXPECT_FALSE(IsStaleAfterQuiet(tables, compacted));
}

TEST(ReplacedTablesTest, ItWaitsUntilTheTablesStopChanging) {
  ReplacedTables tables;
  tables.NoteCheckpoint({{1, kReplacedUnit}});
  for (uint64_t look = 0; look < 10; ++look) {
    tables.Look(ReplacedTables::Tables{{2 + std::min<uint64_t>(look, 5), 1}}, /*busy=*/look > 5);
    EXPECT_FALSE(tables.CheckpointIsStale());
  }
  EXPECT_TRUE(IsStaleAfterQuiet(tables, {{7, 1}}));
}

}  // namespace
}  // namespace holdfast::snapshot
