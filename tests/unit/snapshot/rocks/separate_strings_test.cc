// Strings that lie in piece tables, and the buffer of expiry hints, on a real live tier. The tests
// run the sweeps and the cleaner themselves, and compare the tier with a map.
#include <fmt/core.h>
#include <gtest/gtest.h>
#include <rocksdb/perf_context.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "aof/posix_file_system.h"
#include "holdfast/random.h"
#include "memtable/tree/paged_string.h"
#include "snapshot/checkpoint/checkpoint.h"
#include "snapshot/checkpoint/checkpoint_reader.h"
#include "snapshot/rocks/landing.h"
#include "snapshot/rocks/live_tier.h"
#include "snapshot/rocks/piece_collector.h"
#include "snapshot/rocks/rocks_database.h"
#include "snapshot/rocks/row_landing.h"
#include "snapshot/rocks/value_reader.h"
#include "tests/sim/test_seed.h"
#include "tests/sim/test_size.h"
#include "tests/unit/memtable/backed_trees.h"
#include "tests/unit/snapshot/fake_pieces.h"
#include "tests/unit/snapshot/faulty_disk.h"
#include "tests/unit/snapshot/rocks/sample_values.h"
#include "tests/unit/snapshot/rocks/string_tier_fixture.h"
#include "tests/unit/snapshot/rocks/table_damage.h"
#include "tests/unit/snapshot/whole_pass.h"

namespace holdfast::snapshot {
namespace {

class SeparateStringsTest : public StringTierTest {
 protected:
  // Returns one string at each side of each border of size.
  Strings BorderStrings() {
    Strings strings;
    for (const size_t bytes : {kShortestBytes - 1, kShortestBytes, kInlineBytes, kInlineBytes + 1,
                               kLargeStringBytes, kLargeStringBytes + 1})
      strings[NameAt(bytes)] = samples::RandomBytes(random_, bytes);
    return strings;
  }

  // Changes some bytes of a string that is open as a tree, and lands its new pages.
  void LandChangedPage(const std::string& name, memtable::Collection& string, uint64_t offset,
                       std::string_view bytes) {
    ASSERT_TRUE(memtable::TreeResidency(string.pages).ReadRest());
    memtable::WriteToPages(string.pages, offset, bytes);
    std::string& text = model_.at(name).value();
    text.replace(offset, bytes.size(), bytes);
    const memtable::CollectionImage image = memtable::ImageOfTrees(string);
    const ColdWrite write{
        .key = KeyNamed(name), .header = {.size = text.size()}, .collection = &image};
    ASSERT_TRUE(tier_->Land({&write, 1}));
    memtable::RebaseTrees(string, image);
  }
  void LandRandomStrings();
  void RandomStep();
};

// ---- reading

TEST_F(SeparateStringsTest, EachDepthReadsTheStringsAtTheBordersOfSize) {
  ASSERT_TRUE(Land(BorderStrings()));
  for (int pass = 0; pass < 2; ++pass) {
    ExpectModel();
    for (const auto& [name, text] : model_) {
      SCOPED_TRACE(name);
      const size_t bytes = text->size();
      const ColdValue bare = Read(name, ReadDepth::kHeader).value();
      EXPECT_EQ(bare.header.size, bytes);
      EXPECT_EQ(bare.header.value_id != 0, bytes >= kShortestBytes);
      EXPECT_TRUE(TextOf(bare).empty());
      const ColdValue row = Read(name, ReadDepth::kRow).value();
      EXPECT_EQ(row.header.value_id, bytes > kInlineBytes ? bare.header.value_id : 0);
      EXPECT_TRUE(TextOf(row) == (bytes > kInlineBytes ? std::string() : *text));
      if (bare.header.value_id == 0) continue;
      EXPECT_TRUE(TextOf(tier_->ReadLong(KeyNamed(name), bare.header).value().value()) == *text);
    }
    const uint64_t separate = kShortestBytes + 2 * kInlineBytes + 2 * kLargeStringBytes + 2;
    EXPECT_GT(PieceTableBytes(), separate);
    EXPECT_LT(PieceTableBytes(), separate + kInlineBytes);
    EXPECT_EQ(TablesOf("chunks").size(), 0U);
    Restart();
  }
}

// Not every file system can be read without waiting, so any read may be refused.
TEST_F(SeparateStringsTest, ACachedReadGivesAShortStringAsIfItsRowHeldIt) {
  ASSERT_TRUE(Land(BorderStrings()));
  ExpectModel();
  for (const auto& [name, text] : model_) {
    SCOPED_TRACE(name);
    const auto row = tier_->ReadCached(KeyNamed(name));
    if (!row) {
      EXPECT_EQ(row.error().code, ErrorCode::kUnavailable);
      continue;
    }
    EXPECT_LE(text->size(), kInlineBytes);
    EXPECT_EQ(row->value().header.value_id, 0U);
    EXPECT_TRUE(row->value().payload == *text);
  }
}

TEST_F(SeparateStringsTest, AScanShowsHeadersFromWhichTheStringsAreRead) {
  ASSERT_TRUE(Land(BorderStrings()));
  Strings found;
  std::map<std::string, ColdHeader> outside;
  const auto take = [&](const ColdKey& key, const ColdRow& row) {
    found[std::string(key.name)] = std::string(row.payload);
    if (row.header.value_id != 0) outside[std::string(key.name)] = row.header;
    return true;
  };
  ASSERT_TRUE(tier_->ReadRange(kStringSpace, 0, memtable::kOrderEnd, take));
  EXPECT_EQ(outside.size(), model_.size() - 1);
  for (const auto& [name, header] : outside)
    found[name] = TextOf(tier_->ReadLong(KeyNamed(name), header).value().value());
  EXPECT_TRUE(found == model_);
}

TEST_F(SeparateStringsTest, TheCheckpointReaderGivesEveryString) {
  ASSERT_TRUE(Land(BorderStrings()));
  CheckpointMetadata metadata;
  metadata.id = 1;
  metadata.next_space = kStringSpace + 1;
  metadata.databases.push_back({0, kStringSpace, {CheckpointCounts{.keys = model_.size()}}});
  aof::PosixFileSystem files;
  const std::string path = folder_ + "/a.aof.1.checkpoint";
  ASSERT_TRUE(LinkCheckpoint(*tier_, files, path));
  ASSERT_TRUE(SealCheckpoint(files, path, metadata));
  const Status verified =
      VerifyCheckpoint(files, path, [](uint64_t, uint64_t) { return Status(); });
  EXPECT_TRUE(verified) << verified.error().message;
  Strings found;
  const auto take = [&](const StoredKey& key) -> Status {
    std::string& text = found[std::string(key.name)].emplace(key.value);
    EXPECT_EQ(key.parts != nullptr, key.header.size > kInlineBytes) << key.name;
    if (!key.parts) return {};
    return key.parts([&](std::string_view part) {
      text += part;
      return Status();
    });
  };
  ASSERT_TRUE(CheckpointReader::Open(files, path).value()->ReadStored(metadata.databases[0], take));
  EXPECT_TRUE(found == model_);
}

// The new pages have the string's id, and their sweep must leave the chunks under them alone.
TEST_F(SeparateStringsTest, AStringWithAChangedPageKeepsItsChunks) {
  for (const size_t bytes : {kInlineBytes + 1, kLargeStringBytes + 1, kLargeStringBytes + 2}) {
    SCOPED_TRACE(bytes);
    lands_as_released_ = bytes == kLargeStringBytes + 2;
    OpenEmpty();
    const std::string name = NameAt(0);
    ASSERT_TRUE(Land(NewStrings(0, 1, bytes)));
    LandChangedPage(name, *tier_->OpenChunks(HeaderNamed(name).value_id, bytes), 5000, "first");
    ExpectModel();
    LandChangedPage(name, *Read(name, ReadDepth::kRow).value().collection, 5002, "second");
    ASSERT_TRUE(collector_->Collect(/*short_of_room=*/true));
    EXPECT_GT(collector_->pieces_deleted(), 0U);
    SweepAndClean();
    ExpectModel();
    Restart();
    ASSERT_TRUE(collector_->Collect(/*short_of_room=*/true));
    SweepAndClean();
    ExpectModel();
    ASSERT_TRUE(Land(Erasures(0, 1)));
    SweepAndClean();
    EXPECT_EQ(tier_->ValuesFreed(), 1U);
    EXPECT_EQ(PieceTableBytes(), 0U);
  }
}

TEST_F(SeparateStringsTest, AReaderWithAnOldHeaderGetsTheNewValueAfterACleaning) {
  const std::string name = NameAt(0);
  const std::array sizes = {size_t{10}, kUsualBytes, 2 * kChunkBytes, kLargeStringBytes + 1};
  for (const size_t old_bytes : {kUsualBytes, 2 * kChunkBytes}) {
    for (const size_t new_bytes : sizes) {
      SCOPED_TRACE(fmt::format("from {} to {} bytes", old_bytes, new_bytes));
      ASSERT_TRUE(Land(NewStrings(0, 10, old_bytes)));
      const ColdHeader old = HeaderNamed(name);
      Strings strings = NewStrings(10, 20);
      strings.merge(NewStrings(0, 1, new_bytes));
      ASSERT_TRUE(Land(strings));
      SweepAndClean();
      EXPECT_TRUE(TextOf(tier_->ReadLong(KeyNamed(name), old).value().value()) == model_[name]);
      ASSERT_TRUE(Land(Erasures(0, 1)));
      EXPECT_FALSE(tier_->ReadLong(KeyNamed(name), old).value().has_value());
    }
  }
  EXPECT_FALSE(tier_->Damage());
}

TEST_F(SeparateStringsTest, TheListedSizeOfAKeyIncludesItsString) {
  ASSERT_TRUE(Land(NewStrings(0, 10)) && Land(NewStrings(10, 12, 200'000)) && tier_->Flush());
  size_t listed = 0;
  const auto take = [&](const ColdKey& key, const ColdHeader& header, uint64_t disk_bytes) {
    EXPECT_GT(disk_bytes, header.size * 3 / 4) << key.name;
    EXPECT_LT(disk_bytes, header.size * 5 / 4) << key.name;
    ++listed;
  };
  ASSERT_TRUE(tier_->ListSizes(kStringSpace, 0, memtable::kOrderEnd, SIZE_MAX, take));
  EXPECT_EQ(listed, model_.size());
}

// ---- landing

TEST_F(SeparateStringsTest, ASmallLandingMakesNoPieceTable) {
  ASSERT_TRUE(Land(NewStrings(0, kInlineBytes / kUsualBytes)));
  ASSERT_TRUE(Land(NewStrings(100, 200, kShortestBytes - 1)));
  EXPECT_EQ(HeaderNamed(NameAt(0)).value_id, 0U);
  EXPECT_FALSE(tier_->HasSeparateStrings());
  EXPECT_EQ(TablesOf("pieces").size(), 0U);
  ASSERT_TRUE(Land(NewStrings(0, kInlineBytes / kUsualBytes + 1)));
  EXPECT_TRUE(tier_->HasSeparateStrings());
  EXPECT_EQ(TablesOf("pieces").size(), 1U);
  ExpectModel();
}

// LZ4 cannot compress hexadecimal digits, and zstd halves them.
TEST_F(SeparateStringsTest, StringsGetZstdAtOnceAndAreNotRewrittenWhenIdle) {
  constexpr uint64_t kCount = 40;
  Strings strings;
  for (uint64_t i = 0; i < kCount; ++i)
    strings[NameAt(i)] = samples::Hexadecimal(random_, kUsualBytes);
  ASSERT_TRUE(Land(strings));
  EXPECT_LT(PieceTableBytes(), kCount * kUsualBytes * 2 / 3);
  const TableSizes landed = TablesOf("pieces");
  ASSERT_EQ(landed.size(), 1U);
  for (int round = 0; round < 30; ++round) collector_->RunRound();
  EXPECT_EQ(TablesOf("pieces"), landed);
  ExpectModel();
}

// The tables are never cleaned here, so they list every id that was given.
TEST_F(SeparateStringsTest, NoIdIsUsedAgainWhileATableListsIt) {
  constexpr int kPages = 300;
  std::set<uint64_t> ids;
  for (uint64_t round = 0; round < 6; ++round) {
    SCOPED_TRACE(round);
    const std::string list_name = fmt::format("list:{}", round);
    const Strings strings = NewStrings(0, 10, round % 2 == 0 ? kUsualBytes : 2 * kChunkBytes + 1);
    {
      const memtable::CollectionImage image = ListImage(tier_->NewValue(), kPages);
      const ColdWrite list{.key = KeyNamed(list_name),
                           .header = {.type = memtable::ValueType::kList, .size = kPages},
                           .collection = &image};
      ASSERT_TRUE(Land(strings, memtable::kNoExpiry, {list}));
    }
    EXPECT_TRUE(ids.insert(HeaderNamed(list_name).value_id).second);
    for (const auto& [name, text] : strings)
      EXPECT_TRUE(ids.insert(HeaderNamed(name).value_id).second) << name;
    ExpectModel();
    ASSERT_TRUE(Land(Erasures(0, 10)));
    Sweep();
    if (round % 3 != 2) Restart();
  }
  SweepAndClean();
  EXPECT_FALSE(tier_->HasSeparateStrings());
  for (uint64_t round = 0; round < 6; ++round) {
    const ColdValue list = Read(fmt::format("list:{}", round), ReadDepth::kRow).value();
    EXPECT_TRUE(
        memtable::ForEachPage(list.collection->pages, [](std::string_view) { return Status(); }));
  }
}

// In each round the disk fails from a later call on, until the landing needs fewer calls than that.
TEST_F(SeparateStringsTest, ALandingThatFailsAtAnyCallIsRetried) {
  for (const bool full : {false, true}) {
    bool failed = true;
    for (int first_failure = 0; failed && !HasFailure(); first_failure += kTestStride) {
      SCOPED_TRACE(fmt::format("call {}, full {}", first_failure, full));
      OpenEmpty();
      ASSERT_TRUE(Land(NewStrings(0, 10)));
      const Strings strings = NewStrings(5, 15);
      std::atomic<int> calls{0};
      disk_->Fail([&](DiskCall call, const std::string& path, uint64_t) {
        const bool adds = call == DiskCall::kCreate || call == DiskCall::kWrite ||
                          call == DiskCall::kClose || call == DiskCall::kLink;
        if ((full && !adds) || calls++ < first_failure) return rocksdb::IOStatus::OK();
        return full ? FullDisk(path) : BadSector(path);
      });
      const bool landed = Land(strings).has_value();
      disk_->Heal();
      failed = calls.load() > first_failure;
      ExpectModel();
      ASSERT_TRUE(landed || Land(strings));
      ExpectModel();
      SweepAndClean();
      EXPECT_LT(PieceTableBytes(), (model_.size() + 2) * kUsualBytes);
      Restart();
      ExpectModel();
    }
  }
}

// ---- freeing

TEST_F(SeparateStringsTest, OverwrittenErasedAndDroppedStringsLeaveTheDisk) {
  for (const bool restarts : {false, true}) {
    SCOPED_TRACE(restarts);
    OpenEmpty();
    const auto expect_freed = [&](uint64_t values, size_t tables_left) {
      if (restarts) {
        Sweep();  // The marks are not stored, so the next tier has to make them again.
        Restart();
      }
      const uint64_t before = tier_->ValuesFreed();
      Sweep();
      EXPECT_EQ(tier_->ValuesFreed() - before, values);
      collector_->RunRound();
      EXPECT_EQ(TablesOf("pieces").size(), tables_left);
      ExpectModel();
    };
    ASSERT_TRUE(Land(NewStrings(0, 10)) && Land(NewStrings(10, 13, 200'000)));
    ASSERT_TRUE(Land(NewStrings(0, 10)));
    expect_freed(10, 2);
    ASSERT_TRUE(Land(Erasures(10, 13)));
    expect_freed(3, 1);
    ASSERT_TRUE(tier_->DropSpace(kStringSpace));
    model_.clear();
    expect_freed(10, 0);
    EXPECT_FALSE(tier_->HasSeparateStrings());
  }
}

TEST_F(SeparateStringsTest, NothingIsFreedWhileFrozen) {
  ASSERT_TRUE(Land(NewStrings(0, 10)) && Land(NewStrings(10, 12, 200'000)));
  const Strings frozen = model_;
  tier_->Freeze();
  ASSERT_TRUE(Land(NewStrings(0, 10)) && Land(Erasures(10, 12)));
  const auto swept = tier_->SweepValues(0, 100, IsNeverHeld);
  EXPECT_TRUE(!swept && swept.error().code == ErrorCode::kBusy);
  for (int round = 0; round < 3; ++round) collector_->RunRound();
  EXPECT_EQ(tier_->ValuesFreed(), 0U);
  const std::string checkpoint = Checkpoint();
  tier_->Thaw();
  SweepAndClean();
  EXPECT_EQ(tier_->ValuesFreed(), frozen.size());
  ExpectModel();
  OpenTier(checkpoint);
  model_ = frozen;
  SweepAndClean();
  ExpectModel();
}

TEST_F(SeparateStringsTest, TheCollectorFreesStringsAsFastAsTheyAreOverwritten) {
  constexpr uint64_t kLive = 100;
  constexpr uint64_t kEach = 10;
  uint64_t landed = 0;
  for (; landed < 5 * kLive; landed += kEach) {
    ASSERT_TRUE(Land(NewStrings(landed % kLive, landed % kLive + kEach)));
    collector_->RunRound();
  }
  EXPECT_LE(tier_->ValuesFreed(), landed - kLive);
  EXPECT_GE(tier_->ValuesFreed(), landed - 2 * kLive);
  EXPECT_LT(PieceTableBytes(), 5 * kLive * kUsualBytes / 2);
  ExpectModel();
}

// Four tables are half dead, and each of the others has one dead string in twenty.
TEST_F(SeparateStringsTest, ASteadyCleaningLeavesAnEighthDeadAndRewritesLess) {
  constexpr uint64_t kEach = 20;
  std::map<bool, uint64_t> rewritten;
  for (const bool steady : {true, false}) {
    SCOPED_TRACE(steady);
    OpenEmpty();
    tier_->SetTableBytes(kEach * kUsualBytes / 2);  // Otherwise a step would take neighbours.
    Strings erasures;
    for (uint64_t table = 0; table < 12; ++table) {
      ASSERT_TRUE(Land(NewStrings(table * kEach, (table + 1) * kEach)));
      erasures.merge(Erasures(table * kEach, table * kEach + (table < 4 ? kEach / 2 : 1)));
    }
    ASSERT_TRUE(Land(erasures));
    Sweep();
    const uint64_t before = tier_->Figures().compacted_bytes;
    ASSERT_TRUE(CleanAllTables(*tier_, /*is_strict=*/!steady));
    rewritten[steady] = tier_->Figures().compacted_bytes - before;
    const uint64_t live_bytes = (model_.size() - erasures.size()) * kUsualBytes;
    EXPECT_LT(PieceTableBytes() * (steady ? 87 : 97), live_bytes * 100);
    EXPECT_EQ(tier_->Layout().unmerged_bytes, 0U);
    EXPECT_EQ(tier_->Layout().dead_piece_bytes > kUsualBytes, steady);
    ExpectModel();
  }
  EXPECT_GT(rewritten[true], 0U);
  EXPECT_LT(rewritten[true], rewritten[false] / 2);
}

// ---- everything at once

void SeparateStringsTest::LandRandomStrings() {
  Strings strings;
  for (uint64_t left = 1 + random_.Below(16); left > 0; --left) {
    const uint64_t kind = random_.Below(100);
    size_t bytes = kShortestBytes - 100 + random_.Below(20'000);
    if (kind < 15) bytes = random_.Below(100);
    if (kind >= 90) bytes = kInlineBytes + random_.Below(100'000);
    if (kind == 99) bytes = kLargeStringBytes + random_.Below(2);
    std::optional<std::string>& text = strings[NameAt(random_.Below(40))];
    if (random_.Below(6) != 0) text = samples::RandomBytes(random_, bytes);
  }
  ASSERT_TRUE(Land(strings));
}

void SeparateStringsTest::RandomStep() {
  const uint64_t choice = random_.Below(20);
  if (choice < 10) {
    LandRandomStrings();
  } else if (choice < 12) {
    Sweep();
  } else if (choice < 13) {
    ASSERT_TRUE(tier_->SweepValues(random_.Below(300), 1 + random_.Below(20), IsNeverHeld));
  } else if (choice < 16) {
    collector_->RunRound();
  } else if (choice < 17) {
    ASSERT_TRUE(tier_->Compact());
  } else if (choice < 18) {
    const bool steady = random_.Below(2) == 0;
    ASSERT_TRUE(CleanAllTables(*tier_, /*is_strict=*/!steady));
  } else {
    Restart();
  }
}

TEST_F(SeparateStringsTest, RandomWorkNeverBringsBackAnOverwrittenString) {
  for (uint64_t seed = TestSeed(); seed < TestSeed() + TestRounds(3U); ++seed) {
    random_ = SeededRandom(seed);
    lands_as_released_ = seed % 2 == 0;
    OpenEmpty();
    for (int step = 0; step < 100; ++step) {
      SCOPED_TRACE(fmt::format("seed {}, step {}", seed, step));
      ASSERT_NO_FATAL_FAILURE(RandomStep());
      ASSERT_NO_FATAL_FAILURE(ExpectModel());
    }
    ASSERT_TRUE(Land(Erasures(0, 40)));
    SweepAndClean();
    EXPECT_EQ(PieceTableBytes(), 0U) << seed;
    EXPECT_FALSE(tier_->Damage());
  }
}

// ---- damage

class SeparateStringsDamageTest : public TableDamageTest {
 protected:
  // Starts an empty tier, lands the strings, and returns their piece table.
  TableFacts LandInNewTier() {
    Open();
    std::vector<ColdWrite> writes(texts_.size());
    for (uint64_t i = 0; i < texts_.size(); ++i)
      writes[i] = {.key = {1, i, "k"}, .header = {.size = texts_[i].size()}, .payload = texts_[i]};
    const auto fill = [&](Landing& landing) {
      AddWrites(*database_, landing, writes, /*separates_strings=*/true);
    };
    EXPECT_TRUE(Landing::Run(*database_, fill, /*urgent=*/true, /*has_pieces=*/true));
    for (const TableFacts& table : ListTables(*database_->db)) {
      if (!table.family) return table;
    }
    ADD_FAILURE() << "The landing has made no piece table.";
    return {};
  }
  // Every string that can be read must be right.
  std::vector<uint64_t> UnreadableIds() {
    std::vector<uint64_t> ids;
    ValueReader reader(*database_);
    for (uint64_t i = 0; i < texts_.size(); ++i) {
      const ColdKey key{1, i, "k"};
      const auto read = reader.Read({&key, 1}, ReadDepth::kValue);
      if (read) {
        const ColdValue& value = read->front().value();
        EXPECT_TRUE((value.block ? value.block->view() : std::string_view(value.payload)) ==
                    texts_[i]);
        continue;
      }
      EXPECT_EQ(read.error().code, ErrorCode::kCorruption) << read.error().message;
      ids.push_back(reader.Read({&key, 1}, ReadDepth::kHeader).value()[0].value().header.value_id);
    }
    return ids;
  }

  std::vector<std::string> texts_;
};

TEST_F(SeparateStringsDamageTest, AFlippedBitLosesOnlyTheStringOfItsBlock) {
  for (const size_t bytes : {20'000U, 150'000U, 30'000U, 65'536U, 20'000U})
    texts_.push_back(samples::RandomBytes(random_, bytes));
  const size_t blocks = LayoutOf(LandInNewTier()).index.value().size();
  ASSERT_GE(blocks, 3U);
  size_t losses = 0;
  for (size_t block = 0; block < blocks; ++block) {
    SCOPED_TRACE(block);
    const TableFacts table = LandInNewTier();
    const BlockPlace place = LayoutOf(table).index.value().at(block).place;
    Flip(PathOf(table), place.at + place.stored_bytes() / 3);
    const std::vector<uint64_t> lost = UnreadableIds();
    EXPECT_LE(lost.size(), 1U);
    losses += lost.size();
    repairs().Suspect({ErrorCode::kCorruption, "reading " + PathOf(table)});
    const TableRepair repair = repairs().Prepare().value().value();
    EXPECT_EQ(repair.value_ids, lost);
    ASSERT_TRUE(repairs().Install(repair, {}));
    EXPECT_EQ(UnreadableIds(), lost);
  }
  EXPECT_GE(losses, blocks - 1) << "Only the block of the offsets has no string.";
}

// ---- expiry hints

class HintBufferTest : public SeparateStringsTest {
 protected:
  static constexpr uint64_t kLandings = 50;

  // Each landing has one key, and the key with the number n expires at 1000 + n.
  void LandExpiringKeys() {
    for (uint64_t i = 0; i < kLandings; ++i)
      ASSERT_TRUE(Land(NewStrings(i, i + 1, 10), static_cast<UnixMs>(1000 + i)));
  }
  size_t CountDue(UnixMs now_ms) { return tier_->DueHints(now_ms, 100'000).value().size(); }
};

TEST_F(HintBufferTest, ManyLandingsMakeOneTable) {
  LandExpiringKeys();
  EXPECT_EQ(CountDue(999), 0U);
  EXPECT_EQ(tier_->Layout().hint_bytes, 0U);
  ASSERT_TRUE(tier_->Flush());
  EXPECT_GT(tier_->Layout().hint_bytes, 0U);
  EXPECT_EQ(TablesOf("expiries").size(), 1U);
}

TEST_F(HintBufferTest, ADueHintIsFoundAtOnce) {
  LandExpiringKeys();
  for (const UnixMs expiry_ms : {900, 500}) {
    EXPECT_EQ(CountDue(expiry_ms), 0U);
    ASSERT_TRUE(Land(NewStrings(100, 101, 10), expiry_ms));
    const auto hints = tier_->DueHints(expiry_ms, 10).value();
    ASSERT_EQ(hints.size(), 1U);
    EXPECT_EQ(hints[0].expiry_ms, expiry_ms);
    ASSERT_TRUE(tier_->ForgetHints(hints));
  }
  EXPECT_EQ(CountDue(2000), kLandings);
}

TEST_F(HintBufferTest, ACheckpointHasAllHints) {
  for (const bool frozen : {false, true}) {
    OpenEmpty();
    LandExpiringKeys();
    if (frozen) tier_->Freeze();
    const std::string checkpoint = Checkpoint();
    if (frozen) tier_->Thaw();
    OpenTier(checkpoint);
    EXPECT_EQ(CountDue(2000), kLandings) << frozen;
  }
}

TEST_F(HintBufferTest, AFullBufferIsFlushedByTheNextLanding) {
  constexpr uint64_t kKeys = 2000;
  tier_->SetMemoryLimit(1 << 20);
  ASSERT_TRUE(Land(NewStrings(0, kKeys, 10), 1000));
  ASSERT_TRUE(Land(NewStrings(kKeys, kKeys + 1, 10), 1000));
  EXPECT_GT(tier_->Layout().hint_bytes, 0U);
  EXPECT_EQ(CountDue(1000), kKeys + 1);
}

TEST_F(HintBufferTest, AFailedFlushLosesNoHint) {
  for (const DiskCall failing : {DiskCall::kCreate, DiskCall::kWrite, DiskCall::kLink}) {
    SCOPED_TRACE(static_cast<int>(failing));
    OpenEmpty();
    LandExpiringKeys();
    disk_->Fail([failing](DiskCall call, const std::string& path, uint64_t) {
      return call == failing ? FullDisk(path) : rocksdb::IOStatus::OK();
    });
    EXPECT_EQ(CountDue(2000), 0U);
    EXPECT_FALSE(tier_->Flush());
    disk_->Heal();
    EXPECT_EQ(CountDue(2000), kLandings);
  }
}

TEST_F(SeparateStringsTest, DeletionsAloneMakeTheCollectorFreeTheirStrings) {
  ASSERT_TRUE(Land(NewStrings(0, 80)));
  collector_->RunRound();
  ASSERT_TRUE(Land(Erasures(70, 80)));
  for (int round = 0; round < 3; ++round) collector_->RunRound();
  EXPECT_EQ(tier_->ValuesFreed(), 10U);
  ASSERT_TRUE(tier_->DropSpace(kStringSpace));
  for (int round = 0; round < 3; ++round) collector_->RunRound();
  EXPECT_EQ(tier_->ValuesFreed(), 80U);
}

// Each step is compared with a long list, which is never served from what was read ahead.
TEST_F(SeparateStringsTest, ShortListsReadAheadAndSeeEveryChange) {
  constexpr uint64_t kKeys = 2000;
  ASSERT_TRUE(Land(NewStrings(0, kKeys, 20)) && tier_->Flush());
  const auto list = [&](memtable::KeyOrder& from, memtable::KeyOrder end, size_t enough) {
    std::vector<std::string> names;
    const auto take = [&](const ColdKey& key, const ColdHeader&) { names.emplace_back(key.name); };
    from = tier_->List(kStringSpace, from, end, enough, take).value();
    return names;
  };
  const auto blocks_read = [] { return rocksdb::get_perf_context()->block_read_count; };
  const uint64_t before = blocks_read();
  uint64_t calls = 0;
  for (memtable::KeyOrder at = 0; at < memtable::kOrderEnd; ++calls)
    list(at, memtable::kOrderEnd, 10);
  EXPECT_EQ(calls, kKeys / 10);
  EXPECT_GT(blocks_read(), before);
  EXPECT_LT(blocks_read() - before, calls / 3);
  for (memtable::KeyOrder at = 0; at < memtable::kOrderEnd;) {
    const uint64_t changed = random_.Below(kKeys);
    if (random_.Below(8) == 0) {
      ASSERT_TRUE(Land(changed % 2 == 0 ? Erasures(changed, changed + 50)
                                        : NewStrings(changed, changed + 50, 20)));
    }
    const memtable::KeyOrder end = std::min(memtable::kOrderEnd, at + memtable::kOrderEnd / 100);
    const size_t enough = 1 + random_.Below(30);
    memtable::KeyOrder from = at;
    const std::vector<std::string> names = list(at, end, enough);
    ASSERT_TRUE(names.size() == enough || (names.size() < enough && at == end));
    ASSERT_EQ(names, list(from, at, SIZE_MAX));
  }
}

}  // namespace
}  // namespace holdfast::snapshot
