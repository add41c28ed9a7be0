// Large collections as checkpoints of version 1 have them: rows of version 2 with a value id, whose
// pages are stored by their places. Nothing writes that form any more, so the test does.
#include <fmt/core.h>
#include <gtest/gtest.h>
#include <rocksdb/db.h>

#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "aof/posix_file_system.h"
#include "engine/tier/cold_tier.h"
#include "snapshot/checkpoint/checkpoint.h"
#include "snapshot/format/opened_database.h"
#include "snapshot/pieces/placed_pieces.h"
#include "snapshot/rocks/rocks_database.h"
#include "tests/unit/engine/tier_fixture.h"

namespace holdfast::engine_test {
namespace {

// The parameter is the command that fills the collection.
class OldCollectionRowsTest : public TierFixture<aof::PosixFileSystem>,
                              public testing::WithParamInterface<std::string> {
 protected:
  static constexpr uint64_t kOldValueId = 77;
  static constexpr int kOldItems = 8000;

  // Leaves a store whose checkpoint has the keys "a" and "b", which name the same value.
  void SetUp() override {
    Open({{"warmup", "no"}});
    for (int i = 0; i < kOldItems;) {
      std::string line = GetParam() + " a";
      for (const int end = i + 500; i < end; ++i) line += Item(i);
      ASSERT_FALSE(Run(line).starts_with("ERR"));
    }
    ASSERT_EQ(Run("COPY a b"), "1");
    digest_ = Run("DEBUG DIGEST-VALUE a");
    ASSERT_EQ(Run("SAVE"), "OK");
    ASSERT_NO_FATAL_FAILURE(WriteOldTier());
    Close();
    ASSERT_NO_FATAL_FAILURE(ReplaceCheckpoints());
    Open({{"warmup", "no"}});
    ASSERT_EQ(Row("a").header.value_id, kOldValueId);
    ASSERT_EQ(Row("b").header.value_id, kOldValueId);
  }

  static std::string Item(int number) {
    if (GetParam() == "HSET") return fmt::format(" field:{0} value:{0}", number);
    if (GetParam() == "ZADD") return fmt::format(" {} member:{}", number % 3, number);
    return fmt::format(" the-element:{}", number);
  }
  snapshot::LiveTier& Tier() { return db_->store().cold_tier()->live_tier(); }
  snapshot::ColdKey KeyOf(std::string_view name) {
    keyspace::Keyspace& keyspace = db_->store().keyspace();
    return {keyspace.space(0), keyspace.Handle(0, name).ref.order(), name};
  }
  snapshot::ColdValue Row(std::string_view name) {
    const snapshot::ColdKey key = KeyOf(name);
    return Tier().Read({&key, 1}, snapshot::ReadDepth::kRow).value()[0].value();
  }

  // Puts the pages of "a", and returns the header that names them.
  snapshot::ColdHeader PutOldPieces(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* chunks) {
    const snapshot::ColdValue row = Row("a");
    snapshot::ColdHeader header = row.header;
    header.paged = false;
    header.value_id = kOldValueId;
    header.payload_bytes = 0;
    const memtable::PageTree& pages = row.collection->pages;
    const bool hashed = memtable::KindOf(header.type).hashed;
    for (auto at = pages.First(); at; pages.Next(at)) {
      const std::string key = snapshot::PieceKey(hashed ? pages.key(at) : pages.ItemsBefore(at));
      const std::string_view page = pages.page(at);
      header.payload_bytes += page.size();
      header.pieces_sum += snapshot::ChecksumOfPiece(key, page);
      EXPECT_TRUE(db.Put({}, chunks, snapshot::BigEndianKey(kOldValueId, key), page).ok());
    }
    return header;
  }
  void WriteOldTier() {
    rocksdb::Options options;
    options.create_if_missing = true;
    options.create_missing_column_families = true;
    std::vector<rocksdb::ColumnFamilyDescriptor> families;
    for (const char* family : {"default", "chunks", "expiries", "references"})
      families.emplace_back(family, options);
    std::vector<rocksdb::ColumnFamilyHandle*> handles;
    snapshot::OpenedDatabase opened = nullptr;
    ASSERT_TRUE(rocksdb::DB::Open(options, folder_ / "old", families, &handles, &opened).ok());
    const std::unique_ptr<rocksdb::DB> db = snapshot::TakeDatabase(opened);
    std::string row;
    snapshot::AppendColdRow(row, PutOldPieces(*db, handles[1]), "");
    EXPECT_EQ(row[0], 2);
    for (const char* name : {"a", "b"}) {
      const std::string key = snapshot::EncodeColdKey(KeyOf(name));
      EXPECT_TRUE(db->Put({}, key, row).ok());
      EXPECT_TRUE(db->Put({}, handles[3], snapshot::BigEndianKey(kOldValueId, key), "").ok());
    }
    EXPECT_TRUE(db->Flush({}, handles).ok());
    for (rocksdb::ColumnFamilyHandle* handle : handles)
      EXPECT_TRUE(db->DestroyColumnFamilyHandle(handle).ok());
  }
  void ReplaceCheckpoints() {
    const auto old =
        snapshot::LiveTier::Open({.directory = folder_ / "scratch", .checkpoint = folder_ / "old"});
    ASSERT_TRUE(old) << old.error().message;
    std::vector<std::string> paths;
    for (const auto& entry : std::filesystem::directory_iterator(folder_ / "appendonlydir")) {
      if (entry.is_directory()) paths.push_back(entry.path());
    }
    for (const std::string& path : paths) {
      const snapshot::CheckpointMetadata metadata = snapshot::ReadCheckpoint(files_, path).value();
      ASSERT_TRUE(snapshot::LinkCheckpoint(**old, files_, path));
      ASSERT_TRUE(snapshot::SealCheckpoint(files_, path, metadata));
    }
  }

  // Makes a command load the whole value without changing it.
  void LoadValue(const std::string& name) { ASSERT_GT(Run("DUMP " + name).size(), 1000U); }
  bool OldValueIsThere(const snapshot::ColdHeader& header) {
    EXPECT_TRUE(db_->store().cold_tier()->Sweep(0, 100));
    return Tier().ReadPages(header).has_value();
  }

  std::string digest_;
};

INSTANTIATE_TEST_SUITE_P(, OldCollectionRowsTest, testing::Values("HSET", "RPUSH", "ZADD"),
                         [](const auto& command) { return command.param; });

TEST_P(OldCollectionRowsTest, EachRowIsMigratedWhenItsValueIsRead) {
  const snapshot::ColdHeader old = Row("a").header;
  EXPECT_EQ(Run("DEBUG DIGEST-VALUE a"), digest_);
  LoadValue("a");
  ASSERT_EQ(Run("DEBUG SPILL"), "OK");
  EXPECT_TRUE(Row("a").header.paged);
  EXPECT_GT(Row("a").header.value_id, kOldValueId);
  EXPECT_TRUE(OldValueIsThere(old)) << "b still names it";
  LoadValue("b");
  ASSERT_EQ(Run("DEBUG SPILL"), "OK");
  EXPECT_TRUE(Row("b").header.paged);
  EXPECT_TRUE(Eventually([&] { return !OldValueIsThere(old); }));
  EXPECT_EQ(Run("DEBUG DIGEST-VALUE a b"), digest_ + "," + digest_);
}

TEST_P(OldCollectionRowsTest, AChangeOfOneKeyLeavesTheOtherAsItWas) {
  ASSERT_FALSE(Run(GetParam() + " a" + Item(kOldItems)).starts_with("ERR"));
  ASSERT_EQ(Run("RENAME b c"), "OK");
  const std::string changed = Run("DEBUG DIGEST-VALUE a");
  EXPECT_NE(changed, digest_);
  AsIfKilled({{"warmup", "no"}});
  EXPECT_EQ(Run("DEBUG DIGEST-VALUE a c"), changed + "," + digest_) << "after a replay";
  ASSERT_EQ(Run("SAVE"), "OK");
  Close();
  Open();
  EXPECT_TRUE(Row("a").header.paged);
  EXPECT_EQ(Run("DEBUG DIGEST-VALUE a c"), changed + "," + digest_) << "from a new checkpoint";
}

}  // namespace
}  // namespace holdfast::engine_test
