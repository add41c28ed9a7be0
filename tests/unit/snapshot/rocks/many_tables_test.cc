// The work that must not grow with the number of tables.
#include <rocksdb/convenience.h>

#include <algorithm>
#include <atomic>
#include <thread>

#include "snapshot/compaction/table_sizing.h"
#include "snapshot/env/table_catalog.h"
#include "snapshot/repair/table_scrub.h"
#include "snapshot/rocks/open_file_budget.h"
#include "tests/sim/eventually.h"
#include "tests/unit/snapshot/rocks/table_damage.h"

namespace holdfast::snapshot {
namespace {

class ManyTablesTest : public TableDamageTest {
 protected:
  // Each table gets one block of rows and one further row.
  Entries MakeTables(uint64_t at_least) {
    constexpr uint64_t kRowsPerTable = 45;
    const Entries rows = MakeEntries(kRows, at_least * kRowsPerTable);
    Ingest(kRows, rows);
    database_->splitter->SetTableBytes(1);
    EXPECT_TRUE(Compact(kRows).ok());
    EXPECT_GE(catalog().Of(kRows)->all.tables, at_least);
    return rows;
  }
  const TableCatalog& catalog() const { return *database_->catalog; }
  void ExpectCatalogIsCurrent() {
    uint64_t bytes = 0;
    uint64_t bottom_bytes = 0;
    for (const TableFacts& table : ListTables(*database_->db)) {
      EXPECT_TRUE(catalog().IsFinished(table.name));
      bytes += table.bytes;
      bottom_bytes += table.level == kBottomLevel ? table.bytes : 0;
    }
    const auto list = catalog().Of(kRows);
    EXPECT_EQ(list->all.bytes, bytes);
    EXPECT_EQ(list->bottom.bytes, bottom_bytes);
    EXPECT_EQ(list->compacting_bytes, 0U);
    EXPECT_EQ(catalog().DiskBytes(kRows), bytes);
    EXPECT_EQ(catalog().BytesOfFiles(), bytes);
    EXPECT_EQ(catalog().Of(kRows), list) << "The tables were listed again without a change.";
  }
  uint64_t TablesOpened() const {
    return database_->statistics->getTickerCount(rocksdb::NO_FILE_OPENS);
  }
  std::vector<std::string> Manifests() const {
    std::vector<std::string> names = database_->notes->Names();
    std::erase_if(names, [](const std::string& name) { return !name.starts_with("MANIFEST-"); });
    return names;
  }
};

TEST_F(ManyTablesTest, TheCatalogFollowsEveryKindOfChange) {
  const uint64_t memory_without_tables = catalog().ReaderBytes();
  std::vector<std::string> names;
  for (int table = 0; table < 2; ++table) {
    names.push_back(Ingest(kRows, MakeEntries(kRows, 1000)).name);
    ExpectCatalogIsCurrent();
  }
  EXPECT_EQ(catalog().Of(kRows)->all.contents.entries, 2000U);
  EXPECT_GT(catalog().ReaderBytes(), memory_without_tables + 4000);
  ASSERT_TRUE(database_->db->CompactFiles({}, database_->family(kRows), names, kBottomLevel).ok());
  ExpectCatalogIsCurrent();
  EXPECT_EQ(catalog().Of(kRows)->bottom.contents.entries, 1000U);
  EXPECT_FALSE(catalog().IsFinished(names[0]));
  Restart();
  ExpectCatalogIsCurrent();
  EXPECT_EQ(catalog().ContentsOfFiles().entries, 1000U);
  ASSERT_TRUE(
      rocksdb::DeleteFilesInRange(database_->db, database_->family(kRows), nullptr, nullptr).ok());
  ExpectCatalogIsCurrent();
  EXPECT_EQ(catalog().ContentsOfFiles().resident_bytes, 0U);
  EXPECT_EQ(catalog().ReaderBytes(), memory_without_tables);
}

TEST_F(ManyTablesTest, ATableThatALookupHasOutlivedStaysUntilItsRemovalIsAskedFor) {
  const Entries rows = MakeEntries(kRows, 100);
  const TableFacts table = Ingest(kRows, rows);
  rocksdb::DB& db = *database_->db;
  disk_->BeforeNextRead([&] {
    std::jthread([&] {
      EXPECT_TRUE(db.CompactFiles({}, database_->family(kRows), {table.name}, kBottomLevel).ok());
    }).join();
  });
  std::string value;
  EXPECT_TRUE(db.Get({}, database_->family(kRows), rows.begin()->first, &value).ok());
  ASSERT_EQ(catalog().BytesOfFiles(), catalog().DiskBytes(kRows) + table.bytes);
  database_->RemoveObsoleteTables();
  ExpectCatalogIsCurrent();
}

TEST_F(ManyTablesTest, TheCatalogKnowsTheInputOfARunningCompaction) {
  const TableFacts table = Ingest(kRows, MakeEntries(kRows, 100));
  ExpectCatalogIsCurrent();
  std::atomic<uint64_t> compacting_bytes{0};
  disk_->Fail([&](DiskCall call, const std::string&, uint64_t) {
    if (call == DiskCall::kCreate) compacting_bytes = catalog().Of(kRows)->compacting_bytes;
    return rocksdb::IOStatus::OK();
  });
  EXPECT_TRUE(
      database_->db->CompactFiles({}, database_->family(kRows), {table.name}, kBottomLevel).ok());
  disk_->Heal();
  EXPECT_EQ(compacting_bytes, table.bytes);
}

TEST_F(ManyTablesTest, RowsGetTheOpenFilesThatPiecesDoNotNeedAndAreOpenedAhead) {
  const Entries rows = MakeTables(150);
  const uint64_t tables = catalog().Of(kRows)->all.tables;
  options_.open_tables = static_cast<int>(tables) * 7 / 4;
  Restart();
  // The last table may have a single row, and is then left to its first read.
  EXPECT_TRUE(sim::Eventually([&] { return TablesOpened() + 1 >= tables; }));
  for (const auto& [key, expected] : rows) {
    std::string value;
    ASSERT_TRUE(database_->db->Get({}, database_->family(kRows), key, &value).ok());
  }
  EXPECT_LT(TablesOpened(), tables + tables / 4);
  EXPECT_GT(database_->db->GetDBOptions().max_open_files, options_.open_tables * 3 / 4);
}

TEST(OpenFileSharesTest, TheSharesFollowTheTablesAndStayWithinTheBudget) {
  constexpr int kBudget = 2000;
  EXPECT_EQ(OpenFileShares::For(kBudget, 700, 700), OpenFileShares::For(kBudget, 0, 0));
  EXPECT_GT(OpenFileShares::For(kBudget, 1500, 10).rocks, 1800);
  EXPECT_GT(OpenFileShares::For(kBudget, 10, 1300).pieces, 1300);
  for (const uint64_t others : {0U, 900U, 100'000U}) {
    for (const uint64_t pieces : {0U, 900U, 100'000U}) {
      const OpenFileShares shares = OpenFileShares::For(kBudget, others, pieces);
      EXPECT_EQ(shares.rocks + shares.pieces, kBudget);
      EXPECT_GT(shares.rocks, kBudget / 4);
      EXPECT_GT(shares.pieces, 0);
    }
  }
}

TEST_F(ManyTablesTest, AChangeDoesNotRewriteALargeManifest) {
  MakeTables(600);
  Restart();
  Ingest(kExpiries, MakeEntries(kExpiries, 1));
  const std::vector<std::string> before = Manifests();
  uint64_t bytes = 0;
  ASSERT_TRUE(database_->notes->Size(options_.directory + '/' + before.back(), &bytes).ok());
  ASSERT_GT(bytes, uint64_t{64} << 10);
  for (int change = 0; change < 3; ++change) Ingest(kExpiries, MakeEntries(kExpiries, 1));
  EXPECT_EQ(Manifests().back(), before.back());
}

TEST_F(ManyTablesTest, TablesGrowWithTheTier) {
  constexpr uint64_t kMebibyte = uint64_t{1} << 20;
  constexpr uint64_t kUsual = 32 * kMebibyte;
  EXPECT_EQ(GrownTableBytes(kUsual, 2048 * kUsual, 0), 0U);
  EXPECT_EQ(GrownTableBytes(kUsual, kMebibyte * kMebibyte, 0), 512 * kMebibyte);
  EXPECT_EQ(GrownTableBytes(kUsual, kMebibyte * kMebibyte, 1024 * kMebibyte), 64 * kMebibyte);
  options_.table_bytes = 64;
  compression_ = rocksdb::kNoCompression;
  Open();
  const uint64_t bytes = Ingest(kRows, MakeEntries(kRows, 5000)).bytes;
  database_->table_sizing->Update();
  const uint64_t target = database_->db->GetOptions(database_->family(kRows)).target_file_size_base;
  EXPECT_GT(target, bytes / 4096);
  EXPECT_LT(target, bytes / 1024);
}

TEST_F(ManyTablesTest, ExpiryHintsTakeNoMemoryForFilters) {
  constexpr uint64_t kHints = 10'000;
  const uint64_t before = catalog().ReaderBytes();
  Ingest(kExpiries, MakeEntries(kExpiries, kHints));
  EXPECT_LT(catalog().ReaderBytes(), before + kHints);
  EXPECT_LT(catalog().ContentsOfFiles().resident_bytes, kHints);
}

TEST_F(ManyTablesTest, TheScrubContinuesAfterARestart) {
  constexpr uint64_t kStepBytes = 1024;
  MakeTables(40);
  Restart();
  std::vector<TableFacts> tables = ListTables(*database_->db);
  std::ranges::sort(tables, {}, &TableFacts::name);
  const auto scrub_until = [&](uint64_t bytes) {
    TableScrub scrub(*database_);
    while (scrub.bytes() < bytes && scrub.passes() == 0 && !repairs().HasSuspects())
      scrub.Step(kStepBytes);
    scrub.SaveOrder();
    return scrub.bytes();
  };
  const uint64_t pass_bytes = scrub_until(UINT64_MAX);
  scrub_until(pass_bytes * 3 / 4);
  Restart();
  const TableFacts& late = tables[tables.size() - 2];
  Flip(PathOf(late), 10);
  EXPECT_LT(scrub_until(UINT64_MAX), pass_bytes / 2);
  EXPECT_TRUE(database_->errors->TakeSuspects().contains(late.name));
  // The tables that were read before the restart follow at once.
  Flip(PathOf(tables.front()), 10);
  scrub_until(UINT64_MAX);
  EXPECT_TRUE(database_->errors->TakeSuspects().contains(tables.front().name));
}

}  // namespace
}  // namespace holdfast::snapshot
