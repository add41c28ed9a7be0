// Which tables a snapshot syncs.
#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <set>
#include <string>

#include "snapshot/checkpoint/checkpoint.h"
#include "tests/unit/engine/persistence/hooked_disk.h"

namespace holdfast::engine_test {
namespace {

class CheckpointSyncTest : public testing::Test {
 protected:
  using Names = std::multiset<std::string>;

  void SetUp() override { ASSERT_NE(::mkdtemp(folder_.data()), nullptr); }
  void TearDown() override { std::filesystem::remove_all(folder_); }

  template <typename Work>
  Names TablesSyncedBy(const Work& work) {
    Names synced;
    disk_.set_hook([&](sim::Call call, const std::string& path) {
      if (call == sim::kSync && path.ends_with(".sst")) {
        synced.insert(std::filesystem::path(path).filename());
        checkpoint_ = std::filesystem::path(path).parent_path();
      }
      return Status();
    });
    work();
    disk_.set_hook(nullptr);
    return synced;
  }
  Names SaveKey(DrivenStore& store, const std::string& key) {
    EXPECT_TRUE(Eventually([&] { return !store.IsLoading(); }));
    EXPECT_EQ(store.Run("SET " + key + " value"), "OK");
    return TablesSyncedBy([&] { EXPECT_EQ(store.Run("SAVE"), "OK"); });
  }
  Names AllTables() const {
    Names names;
    for (const auto& entry : std::filesystem::directory_iterator(checkpoint_)) {
      if (entry.path().extension() == ".sst") names.insert(entry.path().filename());
    }
    return names;
  }

  std::string folder_ = std::filesystem::temp_directory_path() / "holdfast-synced-XXXXXX";
  std::string checkpoint_;  // The last synced table lies here.
  HookedDisk disk_;
};

TEST_F(CheckpointSyncTest, EachTableIsSyncedOnceAndAgainAfterAStart) {
  {
    DrivenStore store(disk_, folder_, {});
    Names synced = SaveKey(store, "first");
    synced.merge(SaveKey(store, "second"));
    ASSERT_EQ(synced.size(), 2U);
    EXPECT_EQ(synced, AllTables());
  }
  DrivenStore store(disk_, folder_, {});
  const Names synced = SaveKey(store, "third");
  EXPECT_EQ(synced.size(), 3U);
  EXPECT_EQ(synced, AllTables());
}

TEST_F(CheckpointSyncTest, ACopyOfADurableTableIsSynced) {
  DrivenStore store(disk_, folder_, {});
  const Names tables = SaveKey(store, "key");
  ASSERT_FALSE(tables.empty());
  const std::string durable = checkpoint_;
  const std::string copy = folder_ + "/copy";
  HookedDisk::Copy(durable, copy);
  const auto sync = [&] { EXPECT_TRUE(snapshot::SyncCheckpoint(disk_, copy, durable).value()); };
  EXPECT_EQ(TablesSyncedBy(sync), tables);
}

TEST_F(CheckpointSyncTest, OnlyAFailedSyncMakesTheTablesUntrusted) {
  const auto sync = [this] { return snapshot::SyncCheckpoint(disk_, folder_); };
  std::filesystem::create_symlink("missing", folder_ + "/1.sst");
  EXPECT_FALSE(sync().has_value()) << "a failed open says nothing about the tables";

  std::ofstream(folder_ + "/missing") << "table";
  disk_.set_hook([](sim::Call, const std::string&) -> Status {
    return MakeError(ErrorCode::kIoError, "the sync failed");
  });
  const Result<Status> synced = sync();
  ASSERT_TRUE(synced.has_value()) << synced.error().message;
  ASSERT_FALSE(synced->has_value());
  EXPECT_EQ(synced->error().message, "the sync failed");
}

}  // namespace
}  // namespace holdfast::engine_test
