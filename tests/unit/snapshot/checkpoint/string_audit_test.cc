// A check reads the separate strings in the order of their files. It must still find a row that
// does not match its string, although all checksums are right.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <string>
#include <vector>

#include "aof/posix_file_system.h"
#include "snapshot/checkpoint/checkpoint.h"
#include "snapshot/checkpoint/checkpoint_reader.h"
#include "snapshot/rocks/live_tier.h"

namespace holdfast::snapshot {
namespace {

class StringAuditTest : public testing::Test {
 protected:
  static constexpr uint64_t kStringBytes = 70'000;

  void SetUp() override {
    folder_ = std::filesystem::temp_directory_path() / "holdfast-audit-XXXXXX";
    ASSERT_NE(::mkdtemp(folder_.data()), nullptr);
    tier_ = LiveTier::Open({.directory = folder_ + "/tier", .checkpoint = {}}).value();
    const std::string value(kStringBytes, 'v');
    for (const char* name : {"first", "second"}) Put(name, {.size = kStringBytes}, value);
    const ColdKey key = KeyNamed("first");
    header_ = tier_->Read({&key, 1}, ReadDepth::kHeader).value().front().value().header;
    ASSERT_NE(header_.value_id, 0U);
  }
  void TearDown() override {
    tier_.reset();
    std::filesystem::remove_all(folder_);
  }

  static ColdKey KeyNamed(std::string_view name) {
    return {0, memtable::MakeKeyRef(SeedOf({}), name).order(), name};
  }
  void Put(std::string_view name, const ColdHeader& header, std::string_view payload = {}) {
    std::vector<ColdWrite> writes(1);
    writes[0].key = KeyNamed(name);
    writes[0].header = header;
    writes[0].payload = payload;
    ASSERT_TRUE(tier_->Land(writes));
  }
  // Returns an empty text if the checkpoint is sound.
  std::string ErrorOfCheck(uint64_t keys) {
    CheckpointMetadata metadata;
    metadata.id = 1;
    metadata.next_space = 1;
    metadata.databases.push_back({0, 0, {CheckpointCounts{.keys = keys}}});
    const std::string path = folder_ + "/a.aof.1.checkpoint";
    EXPECT_TRUE(LinkCheckpoint(*tier_, files_, path));
    EXPECT_TRUE(SealCheckpoint(files_, path, metadata));
    const Status verified =
        VerifyCheckpoint(files_, path, [](uint64_t, uint64_t) { return Status(); });
    return verified ? "" : verified.error().message;
  }

  aof::PosixFileSystem files_;
  std::string folder_;
  std::unique_ptr<LiveTier> tier_;
  ColdHeader header_;  // This is the header of the key "first".
};

TEST_F(StringAuditTest, AcceptsSharedAndDeadStrings) {
  Put("copy", header_);
  Put("second", {.size = 1}, "x");
  EXPECT_EQ(ErrorOfCheck(3), "");
}

TEST_F(StringAuditTest, NamesTheKeyOfAWrongLength) {
  header_.size = header_.payload_bytes = kStringBytes - 1;
  Put("first", header_);
  EXPECT_THAT(ErrorOfCheck(2), testing::HasSubstr("key of 5 bytes"));
}

TEST_F(StringAuditTest, NamesTheKeyOfAMissingString) {
  header_.value_id += 1000;
  Put("missing", header_);
  EXPECT_THAT(ErrorOfCheck(3), testing::HasSubstr("key of 7 bytes"));
}

}  // namespace
}  // namespace holdfast::snapshot
