// The scrub on a real RocksDB, with a clock that the tests advance.
#include "snapshot/repair/table_scrub.h"

#include "tests/unit/snapshot/rocks/table_damage.h"

namespace holdfast::snapshot {
namespace {

class TableScrubTest : public TableDamageTest {
 protected:
  static constexpr uint64_t kStepBytes = uint64_t{32} << 10;

  void SetUp() override {
    TableDamageTest::SetUp();
    compression_ = rocksdb::kNoCompression;
    scrub_ = std::make_unique<TableScrub>(*database_);
  }
  // Returns the bytes that were read.
  uint64_t RunFor(std::chrono::seconds time, std::chrono::seconds step = std::chrono::seconds(1)) {
    const uint64_t before = scrub_->bytes();
    for (const auto end = now_ + time; now_ < end; now_ += step) scrub_->Step(kStepBytes, now_);
    return scrub_->bytes() - before;
  }

  std::unique_ptr<TableScrub> scrub_;
  TableScrub::Clock::time_point now_ = TableScrub::Clock::now();
};

TEST_F(TableScrubTest, KeepsItsPaceAndRestsBetweenPasses) {
  const TableFacts table = Ingest(kRows, MakeEntries(kRows, 4000));
  const uint64_t first = RunFor(std::chrono::seconds(5));
  EXPECT_GE(first, 4 * kStepBytes);
  EXPECT_LE(first, 6 * kStepBytes);
  EXPECT_EQ(scrub_->passes(), 0U);
  const uint64_t all = first + RunFor(std::chrono::minutes(1));
  EXPECT_GE(all, table.bytes);
  EXPECT_LT(all, 2 * table.bytes);
  EXPECT_EQ(scrub_->passes(), 1U);
  EXPECT_EQ(RunFor(std::chrono::hours(23), std::chrono::minutes(10)), 0U);
  EXPECT_GE(RunFor(std::chrono::hours(2), std::chrono::minutes(1)), table.bytes);
  EXPECT_EQ(scrub_->passes(), 2U);
  EXPECT_FALSE(repairs().HasSuspects());
}

TEST_F(TableScrubTest, TheStepForAWeeklyPassGrowsWithTheTables) {
  constexpr uint64_t kSecondsOfWeek = 604'800;
  uint64_t bytes = 0;
  while (bytes < 2 * kSecondsOfWeek) bytes += Ingest(kRows, MakeEntries(kRows, 4000)).bytes;
  EXPECT_EQ(scrub_->WeeklyStepBytes(), 0U);
  RunFor(std::chrono::seconds(1));
  EXPECT_EQ(scrub_->WeeklyStepBytes(), bytes / kSecondsOfWeek);
}

TEST_F(TableScrubTest, FindsAFlippedBitAnywhere) {
  for (const bool has_pieces : {false, true}) {
    const TableFacts table =
        has_pieces ? IngestPieces(MakePieces(12)) : Ingest(kRows, MakeEntries(kRows, 100));
    for (uint64_t back = 1; back <= table.bytes; back += back < 1500 ? 37 : 1009) {
      Flip(PathOf(table), table.bytes - back);
      ASSERT_TRUE(scrub_->RunPass());
      EXPECT_TRUE(database_->errors->TakeSuspects().contains(table.name)) << back;
      EXPECT_TRUE(database_->errors->Damage());
      Flip(PathOf(table), table.bytes - back);
      ASSERT_TRUE(repairs().ForgetDamage());
    }
  }
  const uint64_t passes = scrub_->passes();
  ASSERT_TRUE(scrub_->RunPass());
  EXPECT_EQ(scrub_->passes(), passes + 1);
  EXPECT_FALSE(repairs().HasSuspects());
}

TEST_F(TableScrubTest, ReachesAnOldTableWhileNewOnesComeAndGo) {
  const TableFacts old = Ingest(kRows, MakeEntries(kRows, 100));
  RunFor(std::chrono::minutes(1));
  Flip(PathOf(old), 5000);
  // Each new table takes longer to read than it lives.
  const Entries chunks = MakeEntries(kChunks, 1000);
  for (int hour = 1; hour <= 27 && !repairs().HasSuspects(); ++hour) {
    Ingest(kChunks, chunks);
    ASSERT_TRUE(Compact(kChunks).ok());
    RunFor(std::chrono::hours(1), std::chrono::minutes(30));
  }
  const auto suspects = database_->errors->TakeSuspects();
  EXPECT_EQ(suspects.size(), 1U);
  EXPECT_TRUE(suspects.contains(old.name));
}

TEST_F(TableScrubTest, FindsAMissingTable) {
  const TableFacts table = Ingest(kRows, MakeEntries(kRows, 100));
  std::filesystem::remove(PathOf(table));
  RunFor(std::chrono::seconds(1));
  EXPECT_EQ(repairs().Prepare().value().value().lost_entries, 0U);
}

TEST_F(TableScrubTest, ReportsTheTablesOfCheckpointsSeparately) {
  const Entries rows = MakeEntries(kRows, 1000);
  const TableFacts table = Ingest(kRows, rows);
  const std::vector<std::string> checkpoints = {Checkpoint(), Checkpoint()};
  scrub_->SetCheckpoints(checkpoints);
  ASSERT_TRUE(scrub_->RunPass());
  EXPECT_LT(scrub_->bytes(), 2 * table.bytes);
  Ingest(kRows, rows);
  ASSERT_TRUE(Compact(kRows).ok());
  Flip(checkpoints[0] + '/' + table.name, 5000);
  ASSERT_TRUE(scrub_->RunPass());
  const auto damage = scrub_->TakeCheckpointDamage();
  ASSERT_EQ(damage.size(), 1U);
  EXPECT_EQ(damage[0].directory, checkpoints[0]);
  EXPECT_TRUE(damage[0].error.message.contains(table.name));
  EXPECT_FALSE(repairs().HasSuspects());
  for (const std::string& checkpoint : checkpoints) std::filesystem::remove_all(checkpoint);
  RunFor(std::chrono::hours(25), std::chrono::hours(1));
  EXPECT_TRUE(scrub_->TakeCheckpointDamage().empty());
}

}  // namespace
}  // namespace holdfast::snapshot
