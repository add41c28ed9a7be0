// A fixture that opens a TierDatabase in a temporary folder, on a disk that can be made to fail. It
// owns the database and removes the folder. Only the test's thread may open or restart the
// database, and a failure to open it ends the test.
#pragma once

#include <fmt/core.h>
#include <gtest/gtest.h>
#include <rocksdb/utilities/checkpoint.h>

#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <string>
#include <utility>

#include "snapshot/rocks/rocks_database.h"
#include "tests/unit/snapshot/faulty_disk.h"

namespace holdfast::snapshot {

class TierDatabaseFixture : public testing::Test {
 protected:
  // A subclass may set the other options in its constructor.
  void SetUp() override {
    ASSERT_NE(::mkdtemp(folder_.data()), nullptr);
    options_.directory = folder_ + "/tier";
    options_.disk = disk_;
    Open();
  }
  void TearDown() override {
    disk_->Heal();
    database_.reset();
    std::filesystem::remove_all(folder_);
  }

  void Open() {
    database_.reset();
    auto opened = TierDatabase::Open(options_);
    if (!opened) std::fputs(opened.error().message.c_str(), stderr);
    database_ = std::move(opened).value();
  }
  std::string Checkpoint() {
    std::string path = fmt::format("{}/checkpoint-{}", folder_, ++checkpoints_);
    rocksdb::Checkpoint* made = nullptr;
    EXPECT_TRUE(rocksdb::Checkpoint::Create(database_->db, &made).ok());
    EXPECT_TRUE(
        std::unique_ptr<rocksdb::Checkpoint>(made)->CreateCheckpoint(path, UINT64_MAX).ok());
    EXPECT_TRUE(database_->codec->WriteDictionaries(*database_->env, path));
    return path;
  }
  void Restart() {
    options_.checkpoint = Checkpoint();
    Open();
  }

  std::string folder_ = std::filesystem::temp_directory_path() / "holdfast-tables-XXXXXX";
  std::shared_ptr<FaultyDisk> disk_ = std::make_shared<FaultyDisk>();
  LiveTierOptions options_;
  std::unique_ptr<TierDatabase> database_;
  int checkpoints_ = 0;
};

}  // namespace holdfast::snapshot
