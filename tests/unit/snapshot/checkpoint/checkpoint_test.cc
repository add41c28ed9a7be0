// Checkpoints on a real disk: what was in the tier is read back, whatever a disk changes is found
// and named, nothing in a checkpoint is changed by looking at it. And their metadata on a disk that
// loses power.
#include "snapshot/checkpoint/checkpoint.h"

#include <fmt/core.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <map>

#include "aof/format/crc32c.h"
#include "aof/posix_file_system.h"
#include "aof/read/log_recovery.h"
#include "holdfast/random.h"
#include "snapshot/checkpoint/checkpoint_reader.h"
#include "snapshot/checkpoint/spare_file.h"
#include "snapshot/checkpoint/strings_file.h"
#include "snapshot/format/byte_coding.h"
#include "snapshot/rocks/live_tier.h"
#include "tests/sim/simulated_file_system.h"
#include "tests/sim/test_size.h"
#include "tests/unit/snapshot/released_landing.h"

namespace holdfast::snapshot {
namespace {

namespace fs = std::filesystem;

constexpr aof::HashKey kHashKey = {1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16};
constexpr uint32_t kShards = 4;

class Folder {
 public:
  Folder() {
    std::string name = fs::temp_directory_path() / "holdfast-checkpoint-XXXXXX";
    path_ = ::mkdtemp(name.data());
  }
  ~Folder() { fs::remove_all(path_); }
  std::string operator/(const std::string& name) const { return path_ + "/" + name; }

 private:
  std::string path_;
};

struct Value {
  std::string payload;
  UnixMs expiry_ms = memtable::kNoExpiry;
  friend bool operator==(const Value&, const Value&) = default;
};
using Keys = std::map<std::string, Value>;
using DataSet = std::map<uint32_t, Keys>;  // by database

ColdKey KeyOf(SpaceId space, std::string_view name) {
  return {space, memtable::MakeKeyRef(SeedOf(kHashKey), name).order(), name};
}

std::string Bytes(SeededRandom& random, size_t size) {
  std::string bytes(size, '\0');
  for (char& byte : bytes) byte = static_cast<char>(random.Next() >> 56);
  return bytes;
}

// Database n is in space n + 3; space 1 is what a FLUSHDB left.
SpaceId SpaceOf(uint32_t database) { return database + 3; }

void LandKeys(LiveTier& tier, SpaceId space, const Keys& keys, bool as_released = true) {
  std::vector<ColdWrite> writes;
  for (const auto& [name, value] : keys) {
    ColdWrite& write = writes.emplace_back();
    write.key = KeyOf(space, name);
    write.header = {.expiry_ms = value.expiry_ms, .size = value.payload.size()};
    write.payload = value.payload;
  }
  ASSERT_TRUE(as_released ? ReleasedLanding::Land(tier, writes) : tier.Land(writes));
}

DataSet RandomData(SeededRandom& random) {
  DataSet data;
  for (const uint32_t database : {0U, 2U, 9U}) {
    Keys& keys = data[database];
    for (int i = 0; i < 400; ++i) {
      const size_t size = i % 40 == 7 ? 60'000 + random.Below(150'000) : random.Below(100);
      Value& value = keys[fmt::format("key:{}:{}", database, i)];
      value.payload = Bytes(random, size);
      // This one lies in `chunks`, and the other long strings are separate.
      if (database == 2 && i == 8) value.payload = std::string(kLargeStringBytes + 1, 'c');
      if (i % 3 == 0) value.expiry_ms = static_cast<UnixMs>(random.Below(1'000'000));
    }
  }
  return data;
}

CheckpointMetadata MetadataOf(const DataSet& data) {
  CheckpointMetadata metadata{.id = 0x0123456789abcdef,
                              .hash_key = kHashKey,
                              .cut_frame = 77,
                              .term = 3,
                              .cut_ms = 1'700'000'000'123,
                              .next_space = 40,
                              .shards = kShards,
                              .databases = {},
                              .files = {}};
  for (const auto& [number, keys] : data) {
    CheckpointDatabase& database = metadata.databases.emplace_back();
    database = {number, SpaceOf(number), std::vector<CheckpointCounts>(kShards)};
    for (const auto& [name, value] : keys) {
      CheckpointCounts& counts =
          database.shards[memtable::SlotOf(name) / (memtable::kSlotCount / kShards)];
      ++counts.keys;
      counts.expiring += value.expiry_ms == memtable::kNoExpiry ? 0 : 1;
    }
  }
  return metadata;
}

class Collector final : public aof::CheckpointVisitor {
 public:
  Status Row(const aof::CheckpointRow& row) override {
    EXPECT_EQ(row.type, "string");
    EXPECT_EQ(row.size, row.payload_bytes);
    last_ = &data[row.database][std::string(row.key)];
    last_->expiry_ms = row.expiry_ms.value_or(memtable::kNoExpiry);
    return {};
  }
  Status Piece(std::string_view piece) override {
    EXPECT_TRUE(!piece.empty() && piece.size() <= kChunkBytes);
    last_->payload += piece;
    return {};
  }
  DataSet data;

 private:
  Value* last_ = nullptr;
};

// Names, sizes, contents.
std::map<std::string, std::string> Contents(const std::string& path) {
  std::map<std::string, std::string> contents;
  for (const auto& entry : fs::directory_iterator(path)) {
    std::ifstream file(entry.path(), std::ios::binary);
    contents[entry.path().filename()] = std::string(std::istreambuf_iterator<char>(file), {});
  }
  return contents;
}

void Write(const std::string& path, const std::string& contents) {
  fs::remove(path);  // tables are links: the tier keeps its own
  std::ofstream(path, std::ios::binary) << contents;
}

class CheckpointTest : public testing::Test {
 protected:
  void SetUp() override {
    SeededRandom random(11);
    data_ = RandomData(random);
    tier_ = *LiveTier::Open({.directory = folder_ / "tier", .checkpoint = {}});
    LandKeys(*tier_, 1, {{"of a space that is gone", {"x"}}});
    for (const auto& [database, keys] : data_) LandKeys(*tier_, SpaceOf(database), keys);
    ASSERT_TRUE(LinkCheckpoint(*tier_, files_, path_));
    ASSERT_TRUE(SealCheckpoint(files_, path_, MetadataOf(data_)));
  }

  std::string ErrorOf() {
    const Status verified =
        VerifyCheckpoint(files_, path_, [](uint64_t, uint64_t) { return Status(); });
    if (verified) return "";
    EXPECT_EQ(verified.error().code, ErrorCode::kCorruption) << verified.error().message;
    EXPECT_NE(verified.error().message.find(path_), std::string::npos) << verified.error().message;
    return verified.error().message;
  }

  const Folder folder_;
  const std::string path_ = folder_ / "a.aof.1.checkpoint";
  aof::PosixFileSystem files_;
  DataSet data_;
  std::unique_ptr<LiveTier> tier_;
};

TEST_F(CheckpointTest, HoldsWhatTheTierHeldAndIsNotChangedByReading) {
  LandKeys(*tier_, SpaceOf(0), {{"later", {"y"}}});
  const auto before = Contents(path_);
  const auto metadata = ReadCheckpoint(files_, path_);
  ASSERT_TRUE(metadata) << metadata.error().message;
  CheckpointMetadata expected = MetadataOf(data_);
  expected.files = metadata->files;
  EXPECT_EQ(*metadata, expected);
  EXPECT_EQ(metadata->files.size() + 2, before.size());  // HOLDFAST and SPARES are not listed.
  for (const CheckpointFileEntry& entry : metadata->files)
    EXPECT_EQ(entry.bytes, before.at(entry.name).size());
  const auto reader = CheckpointReader::Open(files_, path_);
  ASSERT_TRUE(reader) << reader.error().message;
  EXPECT_EQ((*reader)->keys(), 1200);
  Collector found;
  uint64_t last_done = 0;
  const Status read = (*reader)->Read(found, [&](uint64_t done, uint64_t all) {
    EXPECT_TRUE(done >= last_done && done <= all);
    last_done = done;
    return Status();
  });
  ASSERT_TRUE(read) << read.error().message;
  EXPECT_GT(last_done, 0);
  EXPECT_EQ(found.data, data_);
  EXPECT_EQ(Contents(path_), before);
}

TEST_F(CheckpointTest, ServesATierThatGoesOn) {
  tier_.reset();
  const auto before = Contents(path_);
  {
    auto opened = LiveTier::Open({.directory = folder_ / "tier", .checkpoint = path_});
    ASSERT_TRUE(opened) << opened.error().message;
    // Long values get numbers that no older one has.
    SeededRandom random(3);
    for (int i = 0; i < 30; ++i) {
      Value& value = data_[0][fmt::format("new:{}", i)];
      value.payload = Bytes(random, 70'000 + random.Below(1000));
    }
    LandKeys(**opened, SpaceOf(0), data_[0]);
    ASSERT_TRUE((*opened)->DropSpace(SpaceOf(9)));
    data_.erase(9);  // a space that was dropped is no database's any more
    const std::string second = folder_ / "a.aof.2.checkpoint";
    ASSERT_TRUE(LinkCheckpoint(**opened, files_, second));
    ASSERT_TRUE(SealCheckpoint(files_, second, MetadataOf(data_)));
    const auto reader = CheckpointReader::Open(files_, second);
    ASSERT_TRUE(reader) << reader.error().message;
    Collector found;
    const Status read = (*reader)->Read(found, [](uint64_t, uint64_t) { return Status(); });
    ASSERT_TRUE(read) << read.error().message;
    EXPECT_EQ(found.data, data_);
  }
  EXPECT_EQ(Contents(path_), before);
  EXPECT_EQ(ErrorOf(), "");
}

TEST_F(CheckpointTest, AnyDamageIsFoundAndNamed) {
  const auto whole = Contents(path_);
  SeededRandom random(5);
  for (const auto& [name, contents] : whole) {
    const std::string file = path_ + "/" + name;
    for (int i = 0; i < TestRounds(40); ++i) {
      std::string damaged = contents;
      if (damaged.empty()) break;  // nothing that could change
      const size_t at = random.Below(damaged.size());
      damaged[at] ^= static_cast<char>(1 << random.Below(8));
      Write(file, damaged);
      EXPECT_NE(ErrorOf().find(name), std::string::npos)
          << name << " changed at " << at << " of " << damaged.size() << ": " << ErrorOf();
    }
    if (!contents.empty()) {
      Write(file, contents.substr(0, random.Below(contents.size())));
      EXPECT_NE(ErrorOf().find(name), std::string::npos) << ErrorOf();
    }
    Write(file, contents + '\0');
    EXPECT_NE(ErrorOf().find(name), std::string::npos) << ErrorOf();
    fs::remove(file);
    // A checkpoint that was received from another node has no such file either.
    EXPECT_EQ(ErrorOf().contains(name), name != "SPARES") << ErrorOf();
    Write(file, contents);
  }
  EXPECT_EQ(ErrorOf(), "");
}

TEST_F(CheckpointTest, WrongCountsAndPlacesAreFound) {
  CheckpointMetadata metadata = MetadataOf(data_);
  ++metadata.databases[1].shards[2].keys;
  ASSERT_TRUE(SealCheckpoint(files_, path_, metadata));
  EXPECT_NE(ErrorOf().find("shard 2 of 4 of database 2"), std::string::npos) << ErrorOf();
  metadata = MetadataOf(data_);
  --metadata.databases[0].shards[1].expiring;
  ASSERT_TRUE(SealCheckpoint(files_, path_, metadata));
  EXPECT_NE(ErrorOf().find("shard 1 of 4 of database 0"), std::string::npos) << ErrorOf();
  metadata = MetadataOf(data_);
  metadata.hash_key[0] ^= 1;
  ASSERT_TRUE(SealCheckpoint(files_, path_, metadata));
  EXPECT_NE(ErrorOf().find("under the wrong key hash"), std::string::npos) << ErrorOf();
}

TEST_F(CheckpointTest, BeginsByRemovingAnEarlierAttempt) {
  fs::create_directory(path_ + ".tmp");
  Write(path_ + ".tmp/000001.sst", "x");
  Write(path_ + "/rest", "x");
  ASSERT_TRUE(LinkCheckpoint(*tier_, files_, path_));
  EXPECT_FALSE(fs::exists(path_ + ".tmp"));
  EXPECT_FALSE(fs::exists(path_ + "/rest"));
  EXPECT_NE(ErrorOf().find("HOLDFAST is missing"), std::string::npos);
  Write(path_ + "/hot", "a file of someone else's");
  ASSERT_TRUE(SealCheckpoint(files_, path_, MetadataOf(data_)));
  EXPECT_EQ(ErrorOf(), "");
  Write(path_ + "/hot", "a file of someone else'S");
  EXPECT_NE(ErrorOf().find("hot"), std::string::npos);
}

class SeparateStringsFeatureTest : public testing::Test {
 protected:
  void LandStrings(int count, size_t bytes) {
    Keys keys;
    for (int i = 0; i < count; ++i)
      keys[fmt::format("key:{}:{}", bytes, i)].payload = Bytes(random_, bytes);
    LandKeys(*tier_, SpaceOf(0), keys, /*as_released=*/false);
    data_[0].merge(keys);
  }
  void Save(const std::string& path) {
    ASSERT_TRUE(LinkCheckpoint(*tier_, files_, path));
    ASSERT_TRUE(SealCheckpoint(files_, path, MetadataOf(data_)));
  }
  bool ListsFeature(const std::string& path) {
    EXPECT_TRUE(ReadCheckpoint(files_, path));
    const auto contents = Contents(path);
    const bool is_listed = contents.at("HOLDFAST").contains("separate-strings");
    EXPECT_EQ(contents.contains("STRINGS"), is_listed);
    return is_listed;
  }

  const Folder folder_;
  const std::string path_ = folder_ / "a.aof.1.checkpoint";
  aof::PosixFileSystem files_;
  SeededRandom random_{7};
  DataSet data_;
  std::unique_ptr<LiveTier> tier_ =
      *LiveTier::Open({.directory = folder_ / "tier", .checkpoint = {}});
};

// Version 0.6.0 would take a large string in a piece table for a damaged one.
TEST_F(SeparateStringsFeatureTest, LargeStringsHaveAFeatureOfTheirOwn) {
  for (const size_t bytes : {kLargeStringBytes, kLargeStringBytes + 1}) {
    LandStrings(1, bytes);
    Save(path_);
    EXPECT_TRUE(ListsFeature(path_));
    EXPECT_EQ(Contents(path_).at("HOLDFAST").contains("large-strings"), bytes > kLargeStringBytes);
  }
}

TEST_F(SeparateStringsFeatureTest, IsListedOnlyIfTheTierHasSuchStrings) {
  LandStrings(1, 100);
  Save(path_);
  EXPECT_FALSE(ListsFeature(path_));
  LandStrings(20, 8192);
  Save(path_);
  EXPECT_TRUE(ListsFeature(path_));
}

TEST_F(SeparateStringsFeatureTest, IsKeptByATierThatStartsFromTheCheckpoint) {
  LandStrings(20, 8192);
  Save(path_);
  tier_.reset();
  tier_ = *LiveTier::Open({.directory = folder_ / "tier", .checkpoint = path_});
  const std::string second = folder_ / "a.aof.2.checkpoint";
  Save(second);
  EXPECT_TRUE(ListsFeature(second));
}

TEST_F(SeparateStringsFeatureTest, IsKeptByRepairs) {
  LandStrings(20, 8192);
  Save(path_);
  for (const std::string_view lost : {kStringsFile, std::string_view("HOLDFAST")}) {
    ASSERT_TRUE(fs::remove(aof::JoinPath(path_, lost)));
    EXPECT_FALSE(ReadCheckpoint(files_, path_));
    ASSERT_TRUE(RestoreFiles(files_, path_, PlanRestoration(files_, path_).files));
    EXPECT_TRUE(ListsFeature(path_)) << lost;
  }
  ASSERT_TRUE(RemoveHotList(files_, path_));
  EXPECT_TRUE(ListsFeature(path_));
  ASSERT_TRUE(SealCheckpoint(files_, path_, MetadataOf(data_)));  // A salvage seals it again.
  EXPECT_TRUE(ListsFeature(path_));
}

TEST(CheckpointFormatTest, EveryChangedByteIsFound) {
  CheckpointMetadata metadata = MetadataOf({{0, {{"a", {"1"}}}}, {5, {}}});
  metadata.files = {{"000012.sst", 4711, 7}, {"CURRENT", 16, 0x12345678}};
  const std::string bytes = FormatCheckpoint(metadata);
  EXPECT_EQ(*ParseCheckpoint(bytes, "d"), metadata);
  for (size_t size = 0; size < bytes.size(); ++size)
    EXPECT_EQ(ParseCheckpoint(bytes.substr(0, size), "d").error().code, ErrorCode::kCorruption);
  for (size_t at = 0; at < bytes.size(); ++at) {
    std::string damaged = bytes;
    damaged[at] ^= 4;
    EXPECT_EQ(ParseCheckpoint(damaged, "d").error().code, ErrorCode::kCorruption);
  }
  EXPECT_FALSE(ParseCheckpoint(bytes + '\0', "d"));
}

// Returns the bytes of `metadata` with another version and another list of features.
std::string WithVersion(const CheckpointMetadata& metadata, uint32_t version,
                        const std::vector<std::string_view>& features = {}) {
  const std::string current = FormatCheckpoint(metadata);
  std::string bytes = "HOLDFAST";
  AppendFixed(bytes, version, sizeof(uint32_t));
  if (version >= 3) AppendVarint(bytes, features.size());
  for (const std::string_view feature : features) {
    AppendVarint(bytes, feature.size());
    bytes += feature;
  }
  const size_t rest = current.find(kCheckpointFeatures.back()) + kCheckpointFeatures.back().size();
  bytes += current.substr(rest, current.size() - rest - sizeof(uint32_t));
  AppendFixed(bytes, aof::Crc32c(0, bytes), sizeof(uint32_t));
  return bytes;
}

TEST(CheckpointFormatTest, Version3IsWrittenAndOlderVersionsAreStillRead) {
  const CheckpointMetadata metadata = MetadataOf({{0, {{"a", {"1"}}}}});
  EXPECT_EQ(FormatCheckpoint(metadata),
            WithVersion(metadata, 3, {"packed-rows", "piece-tables", "short-fences"}));
  for (const uint32_t version : {1, 2, 3}) {
    EXPECT_EQ(ParseCheckpoint(WithVersion(metadata, version), "d").value(), metadata);
    EXPECT_EQ(VersionOfCheckpoint(WithVersion(metadata, version)), version);
  }
  const auto invalid = ParseCheckpoint(WithVersion(metadata, 0), "d");
  const auto newer = ParseCheckpoint(WithVersion(metadata, 4), "d");
  ASSERT_FALSE(invalid || newer);
  EXPECT_EQ(invalid.error().code, ErrorCode::kCorruption);
  EXPECT_EQ(newer.error().code, ErrorCode::kUnsupported);
}

TEST(CheckpointFormatTest, UnknownFeaturesAreRefusedByName) {
  const CheckpointMetadata metadata = MetadataOf({});
  const auto error_with = [&](const std::vector<std::string_view>& features) {
    return ParseCheckpoint(WithVersion(metadata, 3, features), "d").error();
  };
  const Error unknown = error_with({"a-new-one", "packed-rows", "zebra"});
  EXPECT_EQ(unknown.code, ErrorCode::kUnsupported);
  EXPECT_TRUE(unknown.message.contains("features 'a-new-one', 'zebra', which")) << unknown.message;
  EXPECT_EQ(error_with({"two\nlines"}).code, ErrorCode::kCorruption);
  EXPECT_EQ(error_with({"short-fences", "packed-rows"}).code, ErrorCode::kCorruption);
}

TEST(CheckpointFormatTest, IsDurableOnceSealed) {
  sim::SimulatedFileSystem disk;
  ASSERT_TRUE(disk.CreateDirectory("d"));
  ASSERT_TRUE(disk.SyncDirectory(""));
  ASSERT_TRUE(disk.CreateDirectory("d/c"));
  for (const char* name : {"d/c/CURRENT", "d/c/1.sst"}) {
    const auto file = disk.Open(name, {.write = true, .create = true});
    const std::string_view part = "content";
    ASSERT_TRUE((*file)->WriteAt(0, {&part, 1}));
  }
  const CheckpointMetadata metadata = MetadataOf({{0, {}}});
  ASSERT_TRUE(SealCheckpoint(disk, "d/c", metadata));
  const CheckpointMetadata whole = *ReadCheckpoint(disk, "d/c");
  for (size_t n = 0; n <= disk.operations(); ++n) {
    for (uint64_t seed = 0; seed < 40; ++seed) {
      const auto after = disk.AfterPowerCut({.operation = n,
                                             .data = sim::PowerCut::Data::kRandomSectors,
                                             .names = sim::PowerCut::Names::kRandomSubset,
                                             .seed = seed});
      const auto found = ReadCheckpoint(*after, "d/c");
      // Before the end it may be there or not, but nothing else.
      EXPECT_TRUE(!found || *found == whole);
      EXPECT_TRUE(found || n < disk.operations()) << found.error().message;
    }
  }
  for (uint64_t nth = 1;; ++nth) {
    disk.FailAt({.calls = sim::kAllCalls, .nth = nth});
    const Status sealed = SealCheckpoint(disk, "d/c", metadata);
    disk.ClearFaults();
    if (sealed) break;
    ASSERT_LT(nth, 100);
  }
}

TEST(CheckpointFormatTest, RecoveryBeginsWhereTheManifestSays) {
  sim::SimulatedFileSystem disk;
  disk.SetContents("d/log/a.2.checkpoint/1.sst", "table");
  const CheckpointMetadata metadata = MetadataOf({{0, {}}});
  ASSERT_TRUE(SealCheckpoint(disk, "d/log/a.2.checkpoint", metadata));
  aof::Manifest manifest;
  manifest.hash_key = kHashKey;
  manifest.checkpoints = {{"a.1.checkpoint", 1, 5, 2}, {"a.2.checkpoint", 2, metadata.id, 3}};
  manifest.incremental = {{"a.2.incr.aof", 2, aof::LogFileType::kIncremental, 8},
                          {"a.3.incr.aof", 3, aof::LogFileType::kIncremental, 9}};
  ASSERT_TRUE(WriteManifest(disk, "d/log/a.manifest", manifest));
  aof::LogLocation location = *aof::LocateLog(disk, "d", "log", "a");
  const auto point = FindRecoveryPoint(disk, location);
  ASSERT_TRUE(point && *point);
  EXPECT_EQ((*point)->checkpoint, "d/log/a.2.checkpoint");
  EXPECT_EQ((*point)->metadata.databases, metadata.databases);
  EXPECT_EQ((*point)->first_frame, 78);
  ASSERT_EQ(location.sources.size(), 1);
  EXPECT_EQ(location.sources[0].path, "d/log/a.3.incr.aof");

  location.checkpoint->id ^= 1;
  EXPECT_EQ(FindRecoveryPoint(disk, location).error().code, ErrorCode::kCorruption);
  location.checkpoint->id ^= 1;
  location.manifest.hash_key->front() ^= 1;
  EXPECT_EQ(FindRecoveryPoint(disk, location).error().code, ErrorCode::kCorruption);
  location.checkpoint = location.manifest.checkpoints[0];
  EXPECT_EQ(FindRecoveryPoint(disk, location).error().code, ErrorCode::kCorruption);  // missing
  location.checkpoint.reset();
  EXPECT_FALSE(*FindRecoveryPoint(disk, location));
}

}  // namespace
}  // namespace holdfast::snapshot
