// The sweep on a real live tier: it deletes exactly the pieces that no row and no tree can reach.
#include "snapshot/rocks/piece_collector.h"

#include <fmt/core.h>
#include <gtest/gtest.h>
#include <rocksdb/perf_context.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "memtable/types/list_items.h"
#include "snapshot/format/opened_database.h"
#include "snapshot/rocks/rocks_database.h"
#include "tests/unit/memtable/backed_trees.h"
#include "tests/unit/snapshot/faulty_disk.h"
#include "tests/unit/snapshot/whole_pass.h"

namespace holdfast::snapshot {
namespace {

// It has a list under the key "a" in the tier, with one element in each page.
class PieceCollectorTest : public testing::Test {
 protected:
  using Collection = memtable::Collection;
  static constexpr uint64_t kElements = 200;
  static constexpr memtable::PageOrder kListOrder{};

  void SetUp() override {
    ASSERT_NE(::mkdtemp(folder_.data()), nullptr);
    ASSERT_NO_FATAL_FAILURE(OpenTier(""));
    const auto list = memtable::TreeOfOneItem(kListOrder, {memtable::ElementCode(ElementOf(0, 0))});
    memtable::CollectionEditor editor(*list, kListOrder);
    for (uint64_t i = 1; i < kElements; ++i)
      memtable::PushElement(editor, memtable::ListEnd::kRight, ElementOf(i, 0));
    ASSERT_EQ(list->pages.pages(), kElements);
    memtable::BackTrees(*list, memtable::ValueType::kList, tier_->NewValue());
    list_pieces_ = Land("a", *list);
    ASSERT_GT(list_pieces_, kElements);
  }
  void TearDown() override {
    collector_.reset();
    tier_.reset();
    std::filesystem::remove_all(folder_);
  }

  void OpenTier(const std::string& checkpoint) {
    collector_.reset();
    tier_.reset();
    auto opened =
        LiveTier::Open({.directory = folder_ + "/tier", .checkpoint = checkpoint, .disk = disk_});
    ASSERT_TRUE(opened) << opened.error().message;
    tier_ = *std::move(opened);
    collector_ = std::make_unique<PieceCollector>(*tier_);
  }
  static std::string ElementOf(uint64_t index, int version) {
    return fmt::format("{:<1500}", fmt::format("element {} of version {}", index, version));
  }
  static void Overwrite(Collection& list, uint64_t count, int version) {
    memtable::CollectionEditor editor(list, kListOrder);
    for (uint64_t i = 0; i < count; ++i) memtable::SetElement(editor, i, ElementOf(i, version));
  }
  // The first `count` elements must have this version, and the others version 0.
  static void ExpectElements(const Collection& list, uint64_t count, int version) {
    uint64_t index = 0;
    const Status read = memtable::ForEachPage(list.pages, [&](std::string_view page) {
      EXPECT_TRUE(page.ends_with(ElementOf(index, index < count ? version : 0))) << index;
      ++index;
      return Status();
    });
    ASSERT_TRUE(read) << read.error().message;
    EXPECT_EQ(index, kElements);
  }

  std::shared_ptr<Collection> Load(std::string_view name) {
    const ColdKey key{0, 1, name};
    return tier_->Read({&key, 1}, ReadDepth::kRow).value()[0].value().collection;
  }
  // Returns the number of pieces that were written.
  uint64_t Land(std::string_view name, Collection& list) {
    const memtable::CollectionImage image = memtable::ImageOfTrees(list);
    const ColdWrite write{.key = {0, 1, name},
                          .header = {.type = memtable::ValueType::kList, .size = kElements},
                          .collection = &image};
    EXPECT_TRUE(tier_->Land({&write, 1}));
    memtable::RebaseTrees(list, image);
    return NextNumber(list) - image.next_number;
  }
  // Lands the list of "a" under that name, with its first elements overwritten. The shape of the
  // tree stays, so each piece that is written replaces one.
  uint64_t LandChanged(std::string_view name, uint64_t count, int version) {
    const auto list = Load("a");
    Overwrite(*list, count, version);
    return Land(name, *list);
  }
  void EraseRow(std::string_view name) {
    const ColdWrite erase{.key = {0, 1, name}, .erase = true};
    ASSERT_TRUE(tier_->Land({&erase, 1}));
    SweepValues();
  }
  void SweepValues() {
    ASSERT_TRUE(tier_->SweepValues(0, 100, [](uint64_t) { return false; }));
  }
  // Returns the number of pieces that were deleted.
  uint64_t Collect(bool short_of_room) {
    const uint64_t before = collector_->pieces_deleted();
    EXPECT_TRUE(collector_->Collect(short_of_room));
    return collector_->pieces_deleted() - before;
  }
  void Restart(const std::string& name) {
    ASSERT_TRUE(tier_->Checkpoint(folder_ + name));
    OpenTier(folder_ + name);
  }
  // Runs the rounds of the background work without their pauses.
  void RunUntilIdle() {
    for (int round = 0; round < 30; ++round) collector_->RunRound();
  }
  // Makes the landing fail, so that the new parts of the list keep their numbers (N1).
  void FailToLand(const Collection& list) {
    disk_->Fail([](DiskCall call, const std::string& path, uint64_t) {
      return call == DiskCall::kLink ? FullDisk(path) : rocksdb::IOStatus::OK();
    });
    EXPECT_FALSE(tier_->LandPieces(memtable::ImageOfTrees(list)));
    disk_->Heal();
  }
  // Returns the column families of a checkpoint's tables.
  std::vector<std::string> FamiliesOfTables() {
    const std::string path = folder_ + "/listed";
    std::filesystem::remove_all(path);
    EXPECT_TRUE(tier_->Checkpoint(path));
    std::vector<rocksdb::LiveFileMetaData> tables;
    TierDatabase::OpenForReading(path).value()->db->GetLiveFilesMetaData(&tables);
    std::vector<std::string> families;
    families.reserve(tables.size());
    for (const auto& table : tables) families.push_back(table.column_family_name);
    return families;
  }
  ptrdiff_t TablesOf(std::string_view family) {
    return std::ranges::count(FamiliesOfTables(), family);
  }
  // Opens a tier as earlier releases wrote it, with the pieces of "a" in `chunks`.
  void MoveListToChunks();
  static uint64_t NextNumber(const Collection& list) {
    return list.pages.hold()->source().NextNumber();
  }

  std::string folder_ = std::filesystem::temp_directory_path() / "holdfast-pieces-XXXXXX";
  const std::shared_ptr<FaultyDisk> disk_ = std::make_shared<FaultyDisk>();
  std::unique_ptr<LiveTier> tier_;
  std::unique_ptr<PieceCollector> collector_;
  uint64_t list_pieces_ = 0;
};

void PieceCollectorTest::MoveListToChunks() {
  ASSERT_TRUE(tier_->Checkpoint(folder_ + "/new"));
  const auto source = TierDatabase::OpenForReading(folder_ + "/new").value();
  rocksdb::Options options;
  options.create_if_missing = true;
  options.create_missing_column_families = true;
  std::vector<rocksdb::ColumnFamilyDescriptor> families;
  for (const char* name : kFamilyNames) families.emplace_back(name, options);
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
  OpenedDatabase opened = nullptr;
  ASSERT_TRUE(rocksdb::DB::Open(options, folder_ + "/old", families, &handles, &opened).ok());
  std::unique_ptr<rocksdb::DB> old = TakeDatabase(opened);
  for (const Family family : {kRows, kReferences}) {
    const auto entry = source->IterateAll(family, nullptr);
    for (entry->SeekToFirst(); entry->Valid(); entry->Next())
      EXPECT_TRUE(old->Put({}, handles[family], entry->key(), entry->value()).ok());
  }
  for (memtable::PieceRef piece{.number = 1}; piece.number <= list_pieces_; ++piece.number) {
    EXPECT_TRUE(source->pieces->Get(1, {&piece, 1}, [&](const auto&, std::string_view bytes) {
      return FromRocks(old->Put({}, handles[kChunks], NumberedPieceKey(1, piece.number), bytes),
                       "");
    }));
  }
  EXPECT_TRUE(
      old->Put({}, handles[kReferences], PieceCounterKey(), BigEndianKey(list_pieces_ + 1)).ok());
  EXPECT_TRUE(old->Flush({}, handles).ok());
  for (rocksdb::ColumnFamilyHandle* handle : handles) old->DestroyColumnFamilyHandle(handle);
  old.reset();
  OpenTier(folder_ + "/old");
}

TEST_F(PieceCollectorTest, OverwrittenPiecesAreDeleted) {
  const memtable::PieceRef old_root = memtable::RootRefOf(Load("a")->pages);
  for (int version = 1; version <= 3; ++version) {
    const uint64_t replaced = LandChanged("a", 150, version);
    EXPECT_EQ(Collect(/*short_of_room=*/false), replaced);
    ExpectElements(*Load("a"), 150, version);
  }
  ASSERT_TRUE(tier_->Compact());
  const auto hold = Load("a")->pages.hold();
  EXPECT_FALSE(hold->source().Read(*hold, {&old_root, 1}, memtable::ReadExtent::kPiece));
}

TEST_F(PieceCollectorTest, ALittleGarbageStaysUntilTheDiskIsShortOfRoom) {
  EXPECT_EQ(LandChanged("a", 1, 1), 3U) << "a page and the two nodes above it";
  EXPECT_EQ(Collect(/*short_of_room=*/false), 0U);
  EXPECT_EQ(Collect(/*short_of_room=*/true), 3U);
  ExpectElements(*Load("a"), 1, 1);
}

TEST_F(PieceCollectorTest, ThePiecesOfACopyAreDeletedWhenItsRowHasGone) {
  const uint64_t own_pieces = LandChanged("copy", 20, 1);
  EXPECT_EQ(Collect(/*short_of_room=*/true), 0U);
  ExpectElements(*Load("copy"), 20, 1);
  EraseRow("copy");
  EXPECT_EQ(Collect(/*short_of_room=*/false), own_pieces);
  ExpectElements(*Load("a"), 0, 0);
}

TEST_F(PieceCollectorTest, AnOldTreeKeepsItsPiecesWhileItIsHeld) {
  auto old = Load("a");
  ASSERT_EQ(LandChanged("a", kElements, 1), list_pieces_);
  EXPECT_EQ(Collect(/*short_of_room=*/true), 0U);
  ExpectElements(*old, 0, 0);
  old.reset();
  EXPECT_EQ(Collect(/*short_of_room=*/true), list_pieces_);
  ExpectElements(*Load("a"), kElements, 1);
}

TEST_F(PieceCollectorTest, AValueWithoutARowStaysWhileATreeHoldsIt) {
  auto list = Load("a");
  EraseRow("a");
  EXPECT_EQ(tier_->ValuesFreed(), 0U);
  ExpectElements(*list, 0, 0);
  list.reset();
  SweepValues();
  EXPECT_EQ(tier_->ValuesFreed(), 1U);
}

// The search runs every second, and a drained queue begins with millions of deleted pieces.
TEST_F(PieceCollectorTest, TheSearchForUnreferencedValuesDoesNotWalkDeletedPieces) {
  ASSERT_NO_FATAL_FAILURE(MoveListToChunks());
  ASSERT_EQ(LandChanged("a", kElements, 1), list_pieces_);
  ASSERT_EQ(Collect(/*short_of_room=*/false), list_pieces_);
  const uint64_t before = rocksdb::get_perf_context()->internal_delete_skipped_count;
  SweepValues();
  const uint64_t skipped = rocksdb::get_perf_context()->internal_delete_skipped_count - before;
  EXPECT_GT(skipped, 0U);
  EXPECT_LT(skipped, kElements / 4);
  ExpectElements(*Load("a"), kElements, 1);
  EraseRow("a");
  EXPECT_EQ(tier_->ValuesFreed(), 1U);
  SweepValues();
  EXPECT_EQ(tier_->ValuesFreed(), 1U) << "A value is freed only once.";
}

TEST_F(PieceCollectorTest, PiecesThatLandAheadOfTheirRowStay) {
  const uint64_t replaced = LandChanged("a", 1, 1);
  const auto list = Load("a");
  Overwrite(*list, 50, 2);
  ASSERT_TRUE(tier_->LandPieces(memtable::ImageOfTrees(*list)).value());
  EXPECT_EQ(Collect(/*short_of_room=*/true), replaced);
  EXPECT_EQ(Land("a", *list), 0U);
  ExpectElements(*Load("a"), 50, 2);
}

// The pieces with the highest numbers are dead, but their table is still there.
TEST_F(PieceCollectorTest, AReopenedCheckpointContinuesTheNumbers) {
  const uint64_t own_pieces = LandChanged("copy", 20, 1);
  EraseRow("copy");
  ASSERT_EQ(Collect(/*short_of_room=*/true), own_pieces);
  ASSERT_TRUE(tier_->Checkpoint(folder_ + "/checkpoint"));
  ASSERT_NO_FATAL_FAILURE(OpenTier(folder_ + "/checkpoint"));
  EXPECT_EQ(NextNumber(*Load("a")), 1 + list_pieces_ + own_pieces);
}

TEST_F(PieceCollectorTest, GarbageOfAnEarlierRunIsDeletedAfterTheNextWrite) {
  const uint64_t earlier = LandChanged("a", 20, 1);
  ASSERT_TRUE(tier_->Checkpoint(folder_ + "/checkpoint"));
  ASSERT_NO_FATAL_FAILURE(OpenTier(folder_ + "/checkpoint"));
  const uint64_t later = LandChanged("a", 20, 2);
  EXPECT_EQ(Collect(/*short_of_room=*/false), earlier + later);
  ExpectElements(*Load("a"), 20, 2);
}

TEST_F(PieceCollectorTest, GarbageOfAnEarlierRunGoesWithoutAWrite) {
  const uint64_t earlier = LandChanged("a", 150, 1);
  ASSERT_EQ(Collect(/*short_of_room=*/false), earlier);
  ASSERT_NO_FATAL_FAILURE(Restart("/checkpoint"));
  RunUntilIdle();
  EXPECT_EQ(collector_->pieces_deleted(), earlier);
  const uint64_t compacted = tier_->Figures().compacted_bytes;
  EXPECT_GT(compacted, 0U);
  RunUntilIdle();
  EXPECT_EQ(tier_->Figures().compacted_bytes, compacted);
  ExpectElements(*Load("a"), 150, 1);
}

TEST_F(PieceCollectorTest, AValueThatWasFreedBeforeARestartIsFreedAgainAndKeepsItsId) {
  EraseRow("a");
  ASSERT_EQ(tier_->ValuesFreed(), 1U);
  ASSERT_TRUE(tier_->Flush());
  ASSERT_NO_FATAL_FAILURE(Restart("/checkpoint"));
  ASSERT_EQ(TablesOf("pieces"), 1);
  EXPECT_EQ(tier_->NewValueId(), 2U);
  SweepValues();
  collector_->RunRound();
  EXPECT_EQ(TablesOf("pieces"), 0);
  EXPECT_EQ(TablesOf("chunks"), 0);
}

TEST_F(PieceCollectorTest, AnIdleStoreSweepsSmallerGarbage) {
  const uint64_t replaced = LandChanged("a", 40, 1);
  EXPECT_EQ(Collect(/*short_of_room=*/false), 0U);
  RunUntilIdle();
  EXPECT_EQ(collector_->pieces_deleted(), replaced);
}

TEST_F(PieceCollectorTest, ASnapshotPostponesSweepsWithoutAPause) {
  const uint64_t replaced = LandChanged("a", 150, 1);
  tier_->Freeze();
  EXPECT_EQ(collector_->Collect(/*short_of_room=*/false).error().code, ErrorCode::kBusy);
  RunUntilIdle();
  EXPECT_EQ(collector_->pieces_deleted(), 0U);
  tier_->Thaw();
  EXPECT_EQ(Collect(/*short_of_room=*/false), replaced);
}

TEST_F(PieceCollectorTest, LandingAKnownKeyAgainAddsOnlyAPieceTable) {
  for (int version = 1; version <= 3; ++version) LandChanged("a", 1, version);
  EXPECT_EQ(TablesOf("pieces"), 4);
  EXPECT_EQ(TablesOf("references"), 1);
}

TEST_F(PieceCollectorTest, AReferenceThatWasErasedIsWrittenAgain) {
  LandChanged("copy", 1, 1);
  EraseRow("copy");
  LandChanged("copy", 2, 2);
  EraseRow("a");
  EXPECT_EQ(tier_->ValuesFreed(), 0U);
  Collect(/*short_of_room=*/true);
  ASSERT_TRUE(tier_->Compact());
  ExpectElements(*Load("copy"), 2, 2);
}

// The table that overtook the retry dies, so only the stored counter remembers the retried numbers.
TEST_F(PieceCollectorTest, ARetriedLandingThatWasOvertakenKeepsItsNumbers) {
  {
    const auto list = Load("a");
    Overwrite(*list, 20, 1);
    FailToLand(*list);
    LandChanged("copy", 5, 2);
    EXPECT_EQ(Land("a", *list), 0U);
  }
  EXPECT_EQ(TablesOf("chunks"), 1);
  const uint64_t next_number = NextNumber(*Load("a"));
  EraseRow("copy");
  Collect(/*short_of_room=*/true);
  ASSERT_TRUE(tier_->Compact());
  ASSERT_NO_FATAL_FAILURE(Restart("/checkpoint"));
  EXPECT_EQ(NextNumber(*Load("a")), next_number);
  ExpectElements(*Load("a"), 20, 1);
  ASSERT_EQ(LandChanged("a", kElements, 3), list_pieces_);
  EXPECT_EQ(Collect(/*short_of_room=*/true), list_pieces_);
}

TEST_F(PieceCollectorTest, PiecesOfEarlierReleasesAreReadAndMoveAsTheyChange) {
  ASSERT_NO_FATAL_FAILURE(MoveListToChunks());
  const memtable::PieceRef first{.number = 1};
  EXPECT_TRUE(
      TierDatabase::OpenForReading(folder_ + "/old")
          .value()
          ->pieces->Get(1, {&first, 1}, [](const auto&, std::string_view) { return Status(); }));
  const uint64_t replaced = LandChanged("a", 50, 1);
  EXPECT_EQ(Collect(/*short_of_room=*/true), replaced);
  ExpectElements(*Load("a"), 50, 1);
  ASSERT_EQ(LandChanged("a", kElements, 2), list_pieces_);
  EXPECT_EQ(Collect(/*short_of_room=*/true), list_pieces_);
  ASSERT_TRUE(tier_->Compact());
  EXPECT_EQ(TablesOf("chunks"), 0);
  ExpectElements(*Load("a"), kElements, 2);
}

TEST_F(PieceCollectorTest, APassLeavesNoPieceTableUnmerged) {
  for (int version = 1; version <= 5; ++version) LandChanged("a", 150, version);
  const LiveTierLayout before = tier_->Layout();
  EXPECT_GT(before.unmerged_bytes, before.bytes * 3 / 4);
  EXPECT_EQ(before.bytes, tier_->Figures().disk_bytes);
  Collect(/*short_of_room=*/true);
  ASSERT_TRUE(CleanAllTables(*tier_));
  EXPECT_EQ(tier_->Layout().unmerged_bytes, 0U);
  EXPECT_LT(tier_->Layout().bytes, before.bytes / 2);
  ExpectElements(*Load("a"), 150, 5);
}

}  // namespace
}  // namespace holdfast::snapshot
