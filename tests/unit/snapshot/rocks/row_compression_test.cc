// Packed rows in a real tier: what tables and compactions make of them, and how checkpoints and
// backups carry their dictionaries.
#include "snapshot/compression/row_compression.h"

#include <fmt/core.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "aof/posix_file_system.h"
#include "snapshot/checkpoint/backup.h"
#include "snapshot/checkpoint/checkpoint_reader.h"
#include "snapshot/compression/row_table.h"
#include "snapshot/format/row_form.h"
#include "snapshot/rocks/live_tier.h"
#include "snapshot/rocks/rocks_database.h"
#include "tests/sim/eventually.h"
#include "tests/unit/snapshot/rocks/sample_values.h"

namespace holdfast::snapshot {
namespace {

class RowCompressionTest : public testing::Test {
 protected:
  using MakeValue = std::function<std::string()>;

  RowCompressionTest() {
    folder_ = std::filesystem::temp_directory_path() / "holdfast-packed-XXXXXX";
    EXPECT_NE(::mkdtemp(folder_.data()), nullptr);
  }
  ~RowCompressionTest() override {
    tier_.reset();
    database_.reset();
    std::filesystem::remove_all(folder_);
  }

  static ColdKey KeyIn(SpaceId space, std::string_view name) {
    return {space, memtable::MakeKeyRef(SeedOf({}), name).order(), name};
  }
  static Status KeepGoing(uint64_t, uint64_t) { return {}; }
  std::string checkpoint() const { return folder_ + "/checkpoint"; }
  std::string Copy(size_t which) const {
    return aof::JoinPath(checkpoint(), kDictionaryFiles.at(which));
  }
  static std::string ContentOf(const std::string& path) {
    std::ifstream file(path, std::ios::binary);
    return {std::istreambuf_iterator<char>(file), {}};
  }
  static void Damage(const std::string& path) {
    std::fstream(path, std::ios::binary | std::ios::in | std::ios::out).seekp(500) << "damage";
  }

  // ---- These work on the database, to choose how a table is written.
  void OpenDatabase() {
    database_ = TierDatabase::Open({.directory = folder_ + "/tier", .checkpoint = {}}).value();
  }
  void IngestTable(int rows, const MakeValue& make_value, bool hurried = false) {
    const std::string path = database_->NewLandingPath();
    RowTableWriter table(*database_, *database_->row_compression, *database_->codec, path);
    table.SetHurried(hurried);
    ASSERT_TRUE(table.Open());
    for (int i = 0; i < rows; ++i) {
      const std::string value = make_value();
      std::string row;
      AppendColdRow(row, {.type = type_, .size = value.size(), .payload_bytes = value.size()},
                    value);
      ++next_key_;
      ASSERT_TRUE(table.Put(EncodeColdKey({1, next_key_, fmt::format("key:{}", next_key_)}), row));
    }
    ASSERT_TRUE(table.Finish());
    ASSERT_TRUE(database_->Ingest({FileToIngest(database_->family(kRows), path)}));
  }
  // Each call is an hour later than the one before.
  bool WantsCompactionWhenIdle() {
    hours_ += std::chrono::hours(1);
    return database_->row_compression->Maintain(std::chrono::steady_clock::now() + hours_);
  }
  // The result has the method of each table's blocks.
  std::set<std::string> BlockCompressions() const {
    rocksdb::TablePropertiesCollection tables;
    EXPECT_TRUE(database_->db->GetPropertiesOfAllTables(database_->family(kRows), &tables).ok());
    std::set<std::string> names;
    for (const auto& [path, properties] : tables) names.insert(properties->compression_name);
    return names;
  }
  int CountRowsWithoutZstd() const {
    int count = 0;
    const auto row = database_->Iterate(kRows, nullptr);
    for (row->SeekToFirst(); row->Valid(); row->Next()) {
      const std::string_view stored = ToView(row->value());
      count += IsPackedRow(stored) && ParsePackedRow(stored)->method == RowMethod::kZstd ? 0 : 1;
    }
    return count;
  }

  // ---- These work on the tier.
  void OpenTier(const std::string& from = {}) {
    tier_.reset();
    tier_ = LiveTier::Open({.directory = folder_ + "/tier", .checkpoint = from}).value();
  }
  void Land(SpaceId space, const MakeValue& make_value) {
    std::map<std::string, std::string>& values = values_[space];
    for (int i = 0; i < 600; ++i) values[fmt::format("key:{}", i)] = make_value();
    std::vector<ColdWrite> writes;
    for (const auto& [name, value] : values)
      writes.push_back(
          {.key = KeyIn(space, name), .header = {.size = value.size()}, .payload = value});
    ASSERT_TRUE(tier_->Land(writes));
    ASSERT_TRUE(tier_->Flush());
  }
  // The spaces of `values_` are the databases.
  void TakeCheckpoint() {
    CheckpointMetadata metadata{.id = 1, .next_space = 10, .databases = {}, .files = {}};
    for (const auto& [space, values] : values_)
      metadata.databases.push_back({space, space, {{.keys = values.size()}}});
    ASSERT_TRUE(LinkCheckpoint(*tier_, files_, checkpoint()));
    ASSERT_TRUE(SealCheckpoint(files_, checkpoint(), metadata));
  }
  void ExpectValues() {
    for (const auto& [space, values] : values_) {
      std::vector<ColdKey> keys;
      for (const auto& [name, value] : values) keys.push_back(KeyIn(space, name));
      const auto found = tier_->Read(keys, ReadDepth::kValue);
      ASSERT_TRUE(found) << found.error().message;
      for (size_t i = 0; i < keys.size(); ++i)
        ASSERT_EQ((*found)[i].value().payload, values.at(std::string(keys[i].name)));
    }
  }

  SeededRandom random_{1};
  const MakeValue order_ = [this] { return samples::Orders(random_); };
  const MakeValue log_line_ = [this] { return samples::LogLine(random_); };
  std::string folder_;
  aof::PosixFileSystem files_;
  std::unique_ptr<TierDatabase> database_;
  memtable::ValueType type_ = memtable::ValueType::kString;  // IngestTable writes this type.
  uint64_t next_key_ = 0;
  std::chrono::hours hours_{0};
  std::unique_ptr<LiveTier> tier_;
  std::map<SpaceId, std::map<std::string, std::string>> values_;
};

TEST_F(RowCompressionTest, ACompactionPacksTheRowsOfTinyTables) {
  OpenDatabase();
  for (int i = 0; i < 6; ++i) IngestTable(100, order_);
  EXPECT_EQ(CountRowsWithoutZstd(), 600);
  ASSERT_TRUE(database_->full_compaction->Run());
  EXPECT_LT(CountRowsWithoutZstd(), 300);  // These were the samples.
  ASSERT_TRUE(database_->full_compaction->Run());
  EXPECT_EQ(CountRowsWithoutZstd(), 0);
  EXPECT_THAT(BlockCompressions(), testing::ElementsAre("NoCompression"));
}

TEST_F(RowCompressionTest, HurriedRowsAreCompressedAgainOnceWhenIdle) {
  OpenDatabase();
  const auto before_writing = std::chrono::steady_clock::now();
  IngestTable(300, [this] { return samples::Orders(random_, 10); }, /*hurried=*/true);
  IngestTable(300, [this] { return samples::Hexadecimal(random_, 2500); }, /*hurried=*/true);
  const uint64_t hurried_bytes = database_->DiskBytes(kRows);
  EXPECT_FALSE(database_->row_compression->Maintain(before_writing));
  ASSERT_TRUE(WantsCompactionWhenIdle());
  ASSERT_TRUE(database_->full_compaction->Run());
  EXPECT_EQ(CountRowsWithoutZstd(), 0);
  EXPECT_LT(database_->DiskBytes(kRows), hurried_bytes * 2 / 3);
  EXPECT_TRUE(sim::Eventually([this] { return !WantsCompactionWhenIdle(); }));
}

TEST_F(RowCompressionTest, BlocksAreCompressedWhileShortRowsTakeMuchOfTheSpace) {
  OpenDatabase();
  IngestTable(15'000, [this] { return samples::Hexadecimal(random_, 32); });
  const uint64_t plain_bytes = database_->DiskBytes(kRows);
  ASSERT_TRUE(WantsCompactionWhenIdle());
  ASSERT_TRUE(database_->full_compaction->Run());
  EXPECT_THAT(BlockCompressions(), testing::ElementsAre("ZSTD"));
  EXPECT_LT(database_->DiskBytes(kRows), plain_bytes * 2 / 3);
  EXPECT_TRUE(sim::Eventually([this] { return !WantsCompactionWhenIdle(); }));
  IngestTable(1000, [this] { return samples::RandomBytes(random_, 2000); });
  EXPECT_FALSE(WantsCompactionWhenIdle());
  ASSERT_TRUE(database_->full_compaction->Run());
  EXPECT_THAT(BlockCompressions(), testing::ElementsAre("NoCompression"));
}

TEST_F(RowCompressionTest, BlocksAreNotCompressedIfMostDataLiesOutsideTheRows) {
  OpenDatabase();
  IngestTable(15'000, [this] { return samples::Hexadecimal(random_, 32); });
  database_->row_compression->SetBytesOutsideRows(50 * database_->DiskBytes(kRows));
  EXPECT_FALSE(WantsCompactionWhenIdle());
  database_->row_compression->SetBytesOutsideRows(database_->DiskBytes(kRows) / 2);
  EXPECT_TRUE(WantsCompactionWhenIdle());
}

TEST_F(RowCompressionTest, BlocksOfBloomFiltersAreCompressedOnlyWhileFewBitsAreSet) {
  const auto with_bits = [this](int bits) {
    return [this, bits] {
      std::string bytes(2500, '\0');
      for (int i = 0; i < bits; ++i) {
        char& byte = bytes[random_.Below(bytes.size())];
        byte = static_cast<char>(static_cast<uint8_t>(byte) | 1U << random_.Below(8));
      }
      return bytes;
    };
  };
  OpenDatabase();
  type_ = memtable::ValueType::kBloom;
  IngestTable(600, with_bits(3000));  // zstd would save more than a third.
  EXPECT_FALSE(WantsCompactionWhenIdle());
  IngestTable(600, with_bits(100));
  EXPECT_TRUE(WantsCompactionWhenIdle());
}

TEST_F(RowCompressionTest, OneDamagedCopyOfTheDictionariesLosesNothing) {
  OpenTier();
  Land(1, order_);
  TakeCheckpoint();
  const std::string sound = ContentOf(Copy(0));
  ASSERT_EQ(ContentOf(Copy(1)), sound);
  for (const size_t copy : {0, 1}) {
    for (const bool is_missing : {false, true}) {
      is_missing ? static_cast<void>(std::filesystem::remove(Copy(copy))) : Damage(Copy(copy));
      OpenTier(checkpoint());
      ExpectValues();
      EXPECT_TRUE(VerifyDataSet(files_, checkpoint(), KeepGoing));
      EXPECT_THAT(VerifyCheckpoint(files_, checkpoint(), KeepGoing).error().message,
                  testing::HasSubstr(kDictionaryFiles.at(copy)));
      const std::string target = fmt::format("{}/backup-{}-{}", folder_, copy, is_missing);
      // A backup verifies both of its copies.
      const auto backup = BeginBackup(files_, {{}, "log", "a.aof", "lock"}, target).value();
      EXPECT_TRUE(backup->Take(checkpoint(), 1, std::atomic<bool>(false)));
      std::ofstream(Copy(copy), std::ios::binary) << sound;
    }
  }
}

TEST_F(RowCompressionTest, TwoDamagedCopiesAreRefused) {
  OpenTier();
  Land(1, order_);
  TakeCheckpoint();
  tier_.reset();
  Damage(Copy(0));
  Damage(Copy(1));
  const Error error = ReadCheckpoint(files_, checkpoint()).error();
  EXPECT_EQ(error.code, ErrorCode::kCorruption);
  for (const std::string_view name : kDictionaryFiles)
    EXPECT_THAT(error.message, testing::HasSubstr(name));
  EXPECT_EQ(
      LiveTier::Open({.directory = folder_ + "/tier", .checkpoint = checkpoint()}).error().code,
      ErrorCode::kCorruption);
}

TEST_F(RowCompressionTest, ACheckpointHasNoDictionaryOfAFlushedDatabase) {
  OpenTier();
  Land(1, order_);
  Land(2, log_line_);
  TakeCheckpoint();
  EXPECT_TRUE(ContentOf(Copy(1)).contains("example.com"));
  values_.erase(1);  // The tier has not dropped the space yet.
  TakeCheckpoint();
  for (const size_t copy : {0, 1}) {
    EXPECT_FALSE(ContentOf(Copy(copy)).contains("example.com"));
    EXPECT_TRUE(ContentOf(Copy(copy)).contains("UPSTREAM"));
  }
  // The rows of that space are still in the tables.
  OpenTier(checkpoint());
  EXPECT_EQ(tier_->NextSpace(0).value(), 1);
  ASSERT_TRUE(tier_->Compact());
  ExpectValues();
  for (const SpaceId space : {1, 2}) ASSERT_TRUE(tier_->DropSpace(space));
  ASSERT_TRUE(tier_->Checkpoint(folder_ + "/dropped"));
  EXPECT_FALSE(std::filesystem::exists(aof::JoinPath(folder_ + "/dropped", kDictionaryFiles[0])));
}

TEST_F(RowCompressionTest, AStartLeavesOutTheDictionariesThatNoTableUses) {
  OpenTier();
  Land(1, order_);
  Land(2, log_line_);
  TakeCheckpoint();
  Land(1, [] { return "short"; });
  ASSERT_TRUE(tier_->Compact());
  TakeCheckpoint();
  EXPECT_EQ(ParseDictionaries(ContentOf(Copy(0))).value().size(), 2);
  OpenTier(checkpoint());
  TakeCheckpoint();
  EXPECT_EQ(ParseDictionaries(ContentOf(Copy(0))).value().size(), 1);
  ExpectValues();
}

}  // namespace
}  // namespace holdfast::snapshot
