// Damaged tables on a real RocksDB: what a repair keeps, what it reports, and that reads,
// compactions and restarts work afterwards.
#include "snapshot/repair/table_repairs.h"

#include <fmt/core.h>

#include <algorithm>
#include <atomic>
#include <functional>
#include <set>

#include "engine/support/mutex.h"
#include "snapshot/format/key_filter.h"
#include "snapshot/pieces/piece_cleaner.h"
#include "snapshot/repair/hint_restoration.h"
#include "snapshot/sstable/spare_filters.h"
#include "snapshot/sstable/table_switch.h"
#include "tests/sim/eventually.h"
#include "tests/sim/test_size.h"
#include "tests/unit/snapshot/rocks/table_damage.h"

namespace holdfast::snapshot {
namespace {

class TableRepairsTest : public TableDamageTest {
 protected:
  using Keys = std::set<std::string>;
  using Damage = std::function<void(const std::string& path)>;
  struct Outcome {
    TableRepair repair;
    Keys lost;
  };

  void UseTable(Entries entries) {
    entries_ = std::move(entries);
    table_ = NewestTable();
    layout_ = LayoutOf(table_);
    original_ = ReadFile(PathOf(table_));
    ASSERT_EQ(layout_.damage, "");
    intact_checkpoint_ = Checkpoint();
  }
  void MakeTable(Family family, uint64_t count, bool has_two_levels = false) {
    const Entries entries = MakeEntries(family, count);
    Ingest(family, entries, has_two_levels);
    UseTable(entries);
  }

  bool HasPiece(const std::string& key, const std::string& value) {
    const PieceEntryKey piece = *PieceEntryKey::Parse(key);
    const memtable::PieceRef ref{.number = piece.number()};
    const Status read =
        database_->pieces->Get(piece.value_id(), {&ref, 1}, [&](const auto&, std::string_view got) {
          EXPECT_EQ(got, value);
          return Status();
        });
    EXPECT_TRUE(read || read.error().message.ends_with("is missing")) << read.error().message;
    return read.has_value();
  }
  // Every read must succeed, and the three ways to read must agree.
  Keys LostKeys() {
    Keys lost;
    if (!table_.family) {
      for (const auto& [key, value] : entries_) {
        if (!HasPiece(key, value)) lost.insert(key);
      }
      return lost;
    }
    Entries listed;
    const auto entry = database_->IterateAll(*table_.family, nullptr);
    for (entry->SeekToFirst(); entry->Valid(); entry->Next())
      listed[entry->key().ToString()] = entry->value().ToString();
    EXPECT_TRUE(entry->status().ok()) << entry->status().ToString();
    std::vector<rocksdb::Slice> keys;
    for (const auto& [key, value] : entries_) keys.emplace_back(key);
    std::vector<rocksdb::PinnableSlice> values(keys.size());
    std::vector<rocksdb::Status> statuses(keys.size());
    auto* family = database_->family(*table_.family);
    database_->db->MultiGet({}, family, keys.size(), keys.data(), values.data(), statuses.data());
    for (size_t i = 0; const auto& [key, value] : entries_) {
      std::string got;
      const rocksdb::Status found = database_->db->Get({}, family, key, &got);
      EXPECT_TRUE(found.ok() ? got == value : found.IsNotFound()) << found.ToString();
      EXPECT_EQ(found.code(), statuses[i++].code());
      EXPECT_EQ(found.ok(), listed.contains(key));
      if (!found.ok()) lost.insert(key);
    }
    return lost;
  }

  void ExpectReported(const TableRepair& repair, const Keys& lost) {
    EXPECT_EQ(repair.family, table_.family);
    EXPECT_TRUE(repair.reason.contains(table_.name));
    EXPECT_EQ(repair.lost_entries.value_or(lost.size()), lost.size());
    for (const std::string& key : lost) {
      EXPECT_TRUE(std::ranges::any_of(repair.spans, [&](const LostSpan& span) {
        return key >= span.first && key <= span.last;
      }));
      EXPECT_TRUE(FilterMayHave(repair.filter, key));
      if (table_.family && table_.family != kChunks) continue;
      const uint64_t id = FromBigEndian(table_.family ? key : key.substr(sizeof(uint64_t)));
      EXPECT_TRUE(std::ranges::binary_search(repair.value_ids, id)) << id;
    }
  }
  Outcome Repair() {
    repairs().Suspect({ErrorCode::kCorruption, "reading " + PathOf(table_)});
    const auto prepared = repairs().Prepare();
    EXPECT_TRUE(prepared) << prepared.error().message;
    Outcome outcome{prepared.value().value(), {}};
    EXPECT_TRUE(repairs().HasSuspects());
    EXPECT_TRUE(repairs().Install(outcome.repair, {}));
    EXPECT_FALSE(repairs().Prepare().value());
    outcome.lost = LostKeys();
    return outcome;
  }
  void CompactTable() {
    if (table_.family) {
      const rocksdb::Status compacted = Compact(*table_.family);
      EXPECT_TRUE(compacted.ok()) << compacted.ToString();
    } else {
      const auto all = database_->piece_family->tables().All();
      EXPECT_TRUE(database_->piece_family->Rewrite(*all, /*recompress=*/false));
    }
  }
  // It starts from the intact table, and damages it while the tier is open or before that.
  Outcome Try(const Damage& damage, bool while_open) {
    database_.reset();
    const std::string path = intact_checkpoint_ + '/' + table_.name;
    std::ofstream(path, std::ios::binary) << original_;
    options_.checkpoint = intact_checkpoint_;
    options_.repairs_tables = true;
    if (!while_open) damage(path);
    Open();
    if (while_open) damage(PathOf(table_));
    Outcome outcome = Repair();
    ExpectReported(outcome.repair, outcome.lost);
    options_.checkpoint = Checkpoint();
    CompactTable();
    EXPECT_EQ(LostKeys(), outcome.lost);
    options_.repairs_tables = false;
    Open();
    EXPECT_EQ(LostKeys(), outcome.lost);
    EXPECT_TRUE(database_->db->VerifyChecksum().ok());
    if (!table_.family) CompactTable();
    EXPECT_FALSE(repairs().HasSuspects());
    return outcome;
  }

  Keys KeysOfBlocks(uint64_t at, uint64_t end) const {
    Keys keys;
    for (const auto& [separator, place] : *layout_.index) {
      if (place.end() <= at || place.at >= end) continue;
      ParseBlock(*UnpackBlock(original_.substr(place.at, place.stored_bytes())),
                 [&](std::string_view key, std::string_view) {
                   if (entries_.contains(std::string(WithoutKeySuffix(key))))
                     keys.emplace(WithoutKeySuffix(key));
                 });
    }
    return keys;
  }
  void FlipEachDataBlock() {
    ASSERT_GE(layout_.index->size(), 3U);
    for (size_t i = 0; i < layout_.index->size() && !HasFailure(); i += kTestStride) {
      const BlockPlace place = (*layout_.index)[i].place;
      const uint64_t at = place.at + random_.Next() % place.stored_bytes();
      SCOPED_TRACE(fmt::format("block {}, byte {}", i, at));
      const Outcome outcome = Try([&](const auto& path) { Flip(path, at); }, i % 2 == 0);
      const Keys keys = KeysOfBlocks(at, at + 1);
      EXPECT_EQ(outcome.repair.lost_entries, outcome.lost.size());
      if (!table_.family) {
        EXPECT_LE(outcome.lost.size(), 1U);
        EXPECT_EQ(outcome.repair.value_ids.size(), outcome.lost.size());
        continue;
      }
      EXPECT_EQ(outcome.lost, keys);
      ASSERT_EQ(outcome.repair.spans.size(), 1U);
      const LostSpan& span = outcome.repair.spans[0];
      EXPECT_EQ(std::distance(entries_.lower_bound(span.first), entries_.upper_bound(span.last)),
                std::ssize(keys));
      EXPECT_TRUE(table_.family != kRows ||
                  std::ranges::includes(outcome.repair.guessed_keys, keys));
    }
  }
  void FlipEachOtherBlock() {
    const uint64_t end = original_.size();
    std::set<uint64_t> places = {*layout_.data_end + 3,
                                 layout_.index_place.at + 3,
                                 layout_.index_place.end() + 3,
                                 end - 200,
                                 end - kTableFooterBytes - 10,
                                 end - kTableFooterBytes + 1,
                                 end - 12};
    for (const uint64_t at : places) {
      for (const bool while_open : {true, false}) {
        SCOPED_TRACE(fmt::format("byte {} of {}, open {}", at, end, while_open));
        const Outcome outcome = Try([&](const auto& path) { Flip(path, at); }, while_open);
        EXPECT_EQ(outcome.lost, Keys());
        EXPECT_TRUE(outcome.repair.spans.empty());
        if (HasFailure()) return;
      }
    }
  }
  void ZeroEachPage() {
    for (uint64_t at = 0; at < original_.size() && !HasFailure(); at += 4096 * kTestStride) {
      const uint64_t bytes = std::min<uint64_t>(4096, original_.size() - at);
      for (const bool while_open : {true, false}) {
        SCOPED_TRACE(fmt::format("page at {} of {}, open {}", at, original_.size(), while_open));
        const Outcome outcome =
            Try([&](const auto& path) { Overwrite(path, at, std::string(bytes, 0)); }, while_open);
        EXPECT_TRUE(std::ranges::includes(KeysOfBlocks(at, at + bytes), outcome.lost));
      }
    }
  }
  void MakePieceTable() {
    const Entries pieces = MakePieces(36);
    IngestPieces(pieces);
    Entries references;
    for (uint64_t id = 1; id <= 12; ++id) references[BigEndianKey(id, ColdKeyBound(1, id))];
    UseTable(pieces);
    Ingest(kReferences, references);
    intact_checkpoint_ = Checkpoint();
  }

  Entries entries_;
  TableFacts table_;
  TableLayout layout_;
  std::string original_;
  std::string intact_checkpoint_;
};

TEST_F(TableRepairsTest, ATableOfRowsLosesOnlyTheDamagedBlocks) {
  compression_ = rocksdb::kNoCompression;
  MakeTable(kRows, 120);
  FlipEachDataBlock();
  FlipEachOtherBlock();
  ZeroEachPage();
}

TEST_F(TableRepairsTest, ACompactedTableOfChunksLosesOnlyTheDamagedBlocks) {
  const Entries entries = MakeEntries(kChunks, 200);
  Ingest(kChunks, entries);
  Ingest(kChunks, entries);
  ASSERT_TRUE(Compact(kChunks).ok());
  UseTable(entries);
  ASSERT_EQ(layout_.properties[kCompressionProperty], "ZSTD");
  FlipEachDataBlock();
  FlipEachOtherBlock();
  ZeroEachPage();
}

TEST_F(TableRepairsTest, TablesOfHintsLoseOnlyTheDamagedBlocks) {
  for (const Family family : {kExpiries, kReferences}) {
    MakeTable(family, 250);
    FlipEachDataBlock();
    ZeroEachPage();
  }
}

TEST_F(TableRepairsTest, ATableOfPiecesLosesOnlyTheDamagedPieces) {
  MakePieceTable();
  FlipEachDataBlock();
  FlipEachOtherBlock();
  ZeroEachPage();
}

TEST_F(TableRepairsTest, BlocksOfMoreThan64KiBAreReplacedToo) {
  const auto noise = [&](size_t size) {
    std::string bytes(size, '\0');
    for (char& byte : bytes) byte = static_cast<char>(random_.Next() >> 56);
    return bytes;
  };
  for (const Family family : {kChunks, kRows}) {
    compression_ = family == kRows ? rocksdb::kNoCompression : rocksdb::kLZ4Compression;
    Entries entries = MakeEntries(family, 3);
    for (auto& [key, value] : entries) {
      value.clear();
      AppendColdRow(value, {.size = kInlineBytes, .payload_bytes = kInlineBytes},
                    noise(kInlineBytes));
    }
    Ingest(family, entries);
    UseTable(entries);
    for (const auto& [separator, place] : *layout_.index) {
      const uint64_t at = place.at + 1000;
      EXPECT_EQ(Try([&](const auto& path) { Flip(path, at); }, true).lost,
                KeysOfBlocks(at, at + 1));
    }
  }
  Entries pieces;
  for (uint64_t id = 1; id <= 3; ++id)
    pieces[std::string(PieceEntryKey(id, id).view())] = noise(70'000);
  IngestPieces(pieces);
  UseTable(pieces);
  for (const uint64_t at : {1000U, 80'000U})
    EXPECT_EQ(Try([&](const auto& path) { Flip(path, at); }, true).lost, KeysOfBlocks(at, at + 1));
}

TEST_F(TableRepairsTest, AnIndexWithTwoLevelsIsReadAndRebuilt) {
  MakeTable(kRows, 300, /*has_two_levels=*/true);
  ASSERT_GT(layout_.properties.Number("rocksdb.index.partitions"), 1U);
  FlipEachDataBlock();
  FlipEachOtherBlock();
}

TEST_F(TableRepairsTest, ATruncatedTableKeepsItsBeginning) {
  for (const bool has_pieces : {false, true}) {
    has_pieces ? MakePieceTable() : MakeTable(kRows, 200);
    for (const uint64_t size : {0UL, original_.size() / 2, original_.size() - 1}) {
      for (const bool while_open : {true, false}) {
        SCOPED_TRACE(fmt::format("size {}, open {}, pieces {}", size, while_open, has_pieces));
        const Outcome outcome =
            Try([&](const auto& path) { std::filesystem::resize_file(path, size); }, while_open);
        EXPECT_EQ(outcome.lost, KeysOfBlocks(size, UINT64_MAX));
        EXPECT_TRUE(outcome.repair.lost_entries || !while_open);
      }
    }
  }
}

TEST_F(TableRepairsTest, AMissingTableIsRestoredFromTheOpenFileOrIsLost) {
  MakeTable(kRows, 100);
  const Damage remove = [](const std::string& path) { std::filesystem::remove(path); };
  EXPECT_EQ(Try(remove, /*while_open=*/true).lost, Keys());
  EXPECT_EQ(Try(remove, /*while_open=*/false).lost.size(), entries_.size());
  options_.checkpoint = intact_checkpoint_;
  database_.reset();
  EXPECT_FALSE(TierDatabase::Open(options_));
  EXPECT_FALSE(std::filesystem::exists(intact_checkpoint_ + '/' + table_.name));
}

// The older table has the same keys, and intact blocks with other values.
TEST_F(TableRepairsTest, BlocksOfAnotherTableAreNeverAccepted) {
  compression_ = rocksdb::kNoCompression;
  const std::string older = ReadFile(PathOf(Ingest(kRows, MakeEntries(kRows, 300))));
  Open();
  MakeTable(kRows, 320);
  for (const bool loses_index : {false, true}) {
    const Outcome outcome = Try(
        [&](const std::string& path) {
          Overwrite(path, 8192, older.substr(12288, 8192));
          if (loses_index) Flip(path, layout_.index_place.at);
        },
        /*while_open=*/true);
    EXPECT_EQ(outcome.lost, KeysOfBlocks(8192, 16384));
  }
  const Damage replace = [&](const auto& path) { std::ofstream(path, std::ios::binary) << older; };
  EXPECT_EQ(Try(replace, /*while_open=*/true).lost.size(), entries_.size());
  EXPECT_EQ(Try(replace, /*while_open=*/false).lost.size(), entries_.size());
}

TEST_F(TableRepairsTest, RangeDeletionsAreKeptUnlessTheyAreDamaged) {
  const Entries hidden = {{BigEndianKey(900, BigEndianKey(0)), "freed"}};
  const Entries entries = MakeEntries(kChunks, 100);
  Ingest(kChunks, hidden);
  Ingest(kChunks, entries, false, {{BigEndianKey(900), BigEndianKey(901)}});
  UseTable(entries);
  FlipEachOtherBlock();
  for (const uint64_t at : {uint64_t{9}, layout_.index_place.at, layout_.range_deletions->at}) {
    Try([&](const auto& path) { Flip(path, at); }, /*while_open=*/false);
    std::string value;
    EXPECT_EQ(
        database_->db->Get({}, database_->family(kChunks), hidden.begin()->first, &value).ok(),
        at == layout_.range_deletions->at);
  }
}

TEST_F(TableRepairsTest, ARepairedTableCanBeRepairedAgain) {
  MakeTable(kRows, 300);
  Keys lost;
  for (const size_t block : {2U, 5U}) {
    const BlockPlace place = (*layout_.index)[block].place;
    Flip(PathOf(table_), place.at + 20);
    const Outcome outcome = Repair();
    EXPECT_EQ(outcome.repair.lost_entries, KeysOfBlocks(place.at, place.end()).size());
    lost.merge(KeysOfBlocks(place.at, place.end()));
    EXPECT_EQ(outcome.lost, lost);
  }
  Flip(PathOf(table_), layout_.index_place.at);
  EXPECT_TRUE(Repair().repair.spans.empty());
  Restart();
  EXPECT_EQ(LostKeys(), lost);
}

TEST_F(TableRepairsTest, TheFilterAndTheNewerKeysTellLostKeysFromOthers) {
  Ingest(kRows, MakeEntries(kRows, 400));
  MakeTable(kRows, 200);
  const Keys lost = KeysOfBlocks(0, 1);
  const std::string& overwritten = *lost.begin();
  const std::string& deleted = *lost.rbegin();
  Ingest(kRows, {{overwritten, entries_[deleted]}, {deleted, ""}, {entries_.rbegin()->first, ""}});
  Flip(PathOf(table_), 100);
  repairs().Suspect({ErrorCode::kCorruption, "it names no table"});
  const TableRepair repair = repairs().Prepare().value().value();
  EXPECT_EQ(repair.name, table_.name);
  EXPECT_EQ(repairs().NewerKeys(repair).value(), std::vector({overwritten, deleted}));
  const auto passes = [&](const auto& entry) { return FilterMayHave(repair.filter, entry.first); };
  EXPECT_TRUE(std::ranges::all_of(entries_, passes));
  EXPECT_LT(std::ranges::count_if(MakeEntries(kRows, 2200), passes), 210);
}

TEST_F(TableRepairsTest, ASmallTableThatIsZeroedKeepsItsFilter) {
  MakeTable(kRows, 20);
  repairs().SaveSpareFilters(intact_checkpoint_);
  const Entries others = MakeEntries(kRows, 2000);
  const auto expect_bounded = [&](const Outcome& outcome) {
    ExpectReported(outcome.repair, outcome.lost);
    EXPECT_EQ(outcome.lost.size(), entries_.size());
    const auto passes = [&](const auto& entry) {
      return FilterMayHave(outcome.repair.filter, entry.first);
    };
    EXPECT_LT(std::ranges::count_if(others, passes), 60);
  };
  const Damage zero = [&](const std::string& path) {
    Overwrite(path, 0, std::string(original_.size(), '\0'));
  };
  zero(PathOf(table_));
  expect_bounded(Repair());
  expect_bounded(Try(zero, /*while_open=*/false));
  // Without the file, only a tier that has seen the intact table has a copy.
  ASSERT_TRUE(std::filesystem::remove(intact_checkpoint_ + '/' + kSpareFiltersFile));
  expect_bounded(Try(zero, /*while_open=*/true));
  EXPECT_EQ(Try(zero, /*while_open=*/false).repair.filter, "");
}

TEST_F(TableRepairsTest, ASpareFilterThatIsDamagedOrOfAnotherTableIsNotUsed) {
  MakeTable(kRows, 20);
  repairs().SaveSpareFilters(intact_checkpoint_);
  Overwrite(PathOf(table_), 0, std::string(original_.size(), '\0'));
  const auto has_copy = [&](const TableFacts& table) {
    SpareFilters filters(
        std::make_shared<TableSwitch>(rocksdb::FileSystem::Default(), options_.directory));
    filters.Load(intact_checkpoint_, {&table, 1});
    return !filters.Find(table).empty();
  };
  EXPECT_TRUE(has_copy(table_));
  TableFacts other = table_;
  ++other.largest_sequence;
  EXPECT_FALSE(has_copy(other));
  Flip(intact_checkpoint_ + '/' + kSpareFiltersFile, 40);
  EXPECT_FALSE(has_copy(table_));
}

TEST_F(TableRepairsTest, TheDamagedFileIsSetAsideAndCheckpointsKeepTheirs) {
  MakeTable(kRows, 100);
  Flip(PathOf(table_), 100);
  const std::string damaged = ReadFile(PathOf(table_));
  database_->errors->Note(database_->VerifyTable(PathOf(table_)).error());
  database_->merge_mode.MergeLittle();
  ASSERT_TRUE(repairs().Prepare().value());
  const TableRepair repair = repairs().Prepare().value().value();
  EXPECT_EQ(ReadFile(PathOf(table_)), damaged);
  EXPECT_FALSE(repairs().ForgetDamage());
  ASSERT_TRUE(repairs().Install(repair, folder_ + "/damaged"));
  EXPECT_EQ(ReadFile(folder_ + "/damaged/" + table_.name), damaged);
  EXPECT_EQ(ReadFile(intact_checkpoint_ + '/' + table_.name), damaged);
  EXPECT_TRUE(repairs().ForgetDamage());
  EXPECT_FALSE(database_->errors->Damage());
  EXPECT_FALSE(database_->merge_mode.merges_little());
}

TEST_F(TableRepairsTest, ATableThatGoesBeforeItsRepairDoesNotComeBack) {
  MakeTable(kRows, 100);
  Ingest(kRows, entries_);
  Flip(PathOf(table_), layout_.index_place.at);
  repairs().Suspect({ErrorCode::kCorruption, table_.name});
  const TableRepair repair = repairs().Prepare().value().value();
  CompactTable();
  ASSERT_TRUE(sim::Eventually([&] { return !std::filesystem::exists(PathOf(table_)); }));
  EXPECT_TRUE(repairs().Install(repair, {}));
  for (const auto& file : std::filesystem::directory_iterator(options_.directory))
    EXPECT_FALSE(file.path().string().contains(table_.name));
  repairs().Suspect({ErrorCode::kCorruption, table_.name});
  EXPECT_FALSE(repairs().Prepare().value());
}

TEST_F(TableRepairsTest, OnlyALastingReadErrorLosesEntries) {
  const auto fail_first_page = [&] {
    disk_->Fail([path = PathOf(table_)](DiskCall call, const std::string& read, uint64_t at) {
      const bool fails = call == DiskCall::kRead && read == path && at < 4096;
      return fails ? BadSector(path) : rocksdb::IOStatus::OK();
    });
    database_->errors->Note({ErrorCode::kIoError, PathOf(table_)});
  };
  options_.probe_patience = std::chrono::hours(1);
  Open();
  MakeTable(kRows, 200);
  fail_first_page();
  for (int attempt = 0; attempt < 3; ++attempt)
    EXPECT_EQ(repairs().Prepare().error().code, ErrorCode::kUnavailable);
  disk_->Heal();
  EXPECT_FALSE(repairs().Prepare().value());
  EXPECT_FALSE(database_->errors->Damage());

  options_.probe_patience = {};
  Restart();
  fail_first_page();
  EXPECT_EQ(repairs().Prepare().error().code, ErrorCode::kUnavailable);
  const TableRepair repair = repairs().Prepare().value().value();
  disk_->Heal();
  ASSERT_TRUE(repairs().Install(repair, {}));
  EXPECT_EQ(LostKeys(), KeysOfBlocks(0, 4096));
}

TEST_F(TableRepairsTest, AFullDiskOnlyDelaysTheRepair) {
  MakeTable(kRows, 100);
  Flip(PathOf(table_), 100);
  disk_->Fail([](DiskCall call, const std::string& path, uint64_t) {
    return call == DiskCall::kWrite ? FullDisk(path) : rocksdb::IOStatus::OK();
  });
  repairs().Suspect({ErrorCode::kCorruption, table_.name});
  EXPECT_EQ(repairs().Prepare().error().code, ErrorCode::kNoSpace);
  EXPECT_TRUE(repairs().HasSuspects());
  EXPECT_FALSE(std::filesystem::exists(PathOf(table_) + ".repaired"));
  disk_->Heal();
  EXPECT_EQ(Repair().lost, KeysOfBlocks(100, 101));
}

TEST_F(TableRepairsTest, ACompactionThatHasMetDamageWritesNothingUntilTheRepair) {
  MakeTable(kExpiries, 2000);
  const BlockPlace last = layout_.index->back().place;
  Flip(PathOf(table_), last.at + 20);
  std::atomic<int> attempts{0};
  std::atomic<int> created{0};
  disk_->Fail([&](DiskCall call, const std::string& path, uint64_t at) {
    if (call == DiskCall::kRead && path == PathOf(table_) && at == 0) ++attempts;
    if (call == DiskCall::kCreate && path.ends_with(".sst")) ++created;
    return rocksdb::IOStatus::OK();
  });
  Ingest(kExpiries, {*entries_.begin()});
  ASSERT_TRUE(
      database_->db
          ->SetOptions(database_->family(kExpiries),
                       {{"level0_file_num_compaction_trigger", "2"},
                        {"compaction_options_universal", "{max_size_amplification_percent=0;}"}})
          .ok());
  ASSERT_TRUE(sim::Eventually([&] { return repairs().HasSuspects(); }));
  const int attempts_before = attempts.load();
  ASSERT_TRUE(sim::Eventually([&] { return attempts.load() >= attempts_before + 2; }));
  EXPECT_EQ(created.load(), 1);
  ASSERT_TRUE(repairs().Install(repairs().Prepare().value().value(), {}));
  EXPECT_TRUE(sim::Eventually([&] { return !std::filesystem::exists(PathOf(table_)); }));
  disk_->Heal();
  EXPECT_EQ(LostKeys(), KeysOfBlocks(last.at, last.end()));
}

TEST_F(TableRepairsTest, TheCleanerTakesATableOfPiecesAgainAfterItsRepair) {
  MakePieceTable();
  Flip(PathOf(table_), 500);
  database_->piece_family->tables().MarkValues(3, 13);
  auto now = std::chrono::steady_clock::now();
  EXPECT_FALSE(database_->piece_cleaner->Step(PieceCleaner::Effort::kBusy, now));
  EXPECT_TRUE(repairs().HasSuspects());
  EXPECT_EQ(Repair().repair.value_ids, std::vector<uint64_t>{1});
  now += std::chrono::hours(2);
  EXPECT_TRUE(database_->piece_cleaner->Step(PieceCleaner::Effort::kBusy, now).value());
  EXPECT_EQ(database_->piece_family->tables().All()->front()->marks().pieces(), 5U);
}

TEST_F(TableRepairsTest, NoIdOrPieceNumberIsUsedAgainAfterDamage) {
  const TableFacts chunks = Ingest(
      kChunks, {{NumberedPieceKey(3, 700), "piece"}, {BigEndianKey(50, BigEndianKey(0)), "chunk"}});
  const TableFacts references = Ingest(kReferences, {{PieceCounterKey(), BigEndianKey(701)},
                                                     {BigEndianKey(60, ColdKeyBound(1, 1)), ""}});
  Flip(PathOf(references), 5);
  Restart();
  EXPECT_EQ(database_->NewValueId(), 61U);
  EXPECT_EQ(database_->pieces->NextNumber(), 701U);
  const std::string before_repair = options_.checkpoint;
  const TableRepair repair = repairs().Prepare().value().value();
  ASSERT_TRUE(repairs().Install(repair, {}));
  const PlaceRange lost{.first = repair.spans.at(0).first, .last = repair.spans.at(0).last};
  {
    const MutexLock lock(database_->ingestion_lock.mutex());
    database_->ingestion_lock.SetContainsDamage(true);
  }
  ASSERT_TRUE(RestoreHints(*database_, {.expiries = {}, .references = {lost}}));
  Restart();
  EXPECT_EQ(database_->pieces->NextNumber(), 701U);

  Flip(PathOf(chunks), 5);
  options_.checkpoint = before_repair;
  Open();
  EXPECT_EQ(database_->NewValueId(), 61U);
  EXPECT_GE(database_->pieces->NextNumber(), 701U);
  EXPECT_EQ(database_->errors->TakeSuspects().size(), 2U);
}

}  // namespace
}  // namespace holdfast::snapshot
