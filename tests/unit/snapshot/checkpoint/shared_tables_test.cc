// A checkpoint takes the entries of unchanged tables from the previous one.
#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>

#include "aof/posix_file_system.h"
#include "snapshot/checkpoint/checkpoint.h"

namespace holdfast::snapshot {
namespace {

class SharedTablesTest : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_NE(::mkdtemp(folder_.data()), nullptr);
    old_ = folder_ + "/old";
    new_ = folder_ + "/new";
    for (const std::string& path : {old_, new_}) std::filesystem::create_directory(path);
    for (const char* name : {"/000001.sst", "/000003.sst", "/000005.sst"})
      std::ofstream(old_ + name) << name;
    ASSERT_TRUE(SealCheckpoint(files_, old_, {}));
    for (const char* name : {"/000001.sst", "/000005.sst"})
      std::filesystem::create_hard_link(old_ + name, new_ + name);
    std::ofstream(new_ + "/000002.sst") << "new";
    std::ofstream(new_ + "/000003.sst") << "a repaired copy";
  }
  void TearDown() override { std::filesystem::remove_all(folder_); }
  Status Seal() {
    return SealCheckpoint(files_, new_, {}, /*tables_are_synced=*/true, nullptr, old_);
  }

  std::string folder_ = std::filesystem::temp_directory_path() / "holdfast-shared-XXXXXX";
  std::string old_;
  std::string new_;
  aof::PosixFileSystem files_;
};

TEST_F(SharedTablesTest, AnotherFileWithTheSameNameIsRead) {
  ASSERT_TRUE(Seal());
  EXPECT_EQ(ReadCheckpoint(files_, new_).value().files.size(), 4U);
}

TEST_F(SharedTablesTest, ASharedTableIsNotReadSoItsDamageGetsNoValidChecksum) {
  std::ofstream(new_ + "/000005.sst", std::ios::in) << 'x';
  ASSERT_TRUE(Seal());
  const Result<CheckpointMetadata> read = ReadCheckpoint(files_, new_);
  ASSERT_FALSE(read);
  EXPECT_TRUE(read.error().message.contains("000005.sst"));
}

TEST_F(SharedTablesTest, AllTablesAreReadIfThePreviousListIsDamaged) {
  std::ofstream(old_ + '/' + std::string(kCheckpointFile)) << "damage";
  ASSERT_TRUE(Seal());
  EXPECT_EQ(ReadCheckpoint(files_, new_).value().files.size(), 4U);
}

}  // namespace
}  // namespace holdfast::snapshot
