// A backup, an import and DEBUG RELOAD leave the old data or the new data wherever they are
// interrupted, and the jobs that need a checkpoint do not refuse each other.
#include <fmt/core.h>
#include <gtest/gtest.h>

#include <atomic>
#include <functional>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "aof/check/scratch_directory.h"
#include "engine/core/change_feed.h"
#include "engine/core/primary_position.h"
#include "engine/persistence/store_persistence.h"
#include "snapshot/rdb/rdb_reader.h"
#include "tests/unit/engine/persistence/hooked_disk.h"
#include "tests/unit/snapshot/rdb/rdb_text.h"

namespace holdfast::engine_test {
namespace {

class WholeCopyTest : public testing::Test {
 protected:
  std::string In(std::string_view name) const { return fmt::format("{}/{}", folder_.path(), name); }
  static Settings Spilling() { return {{"eviction-action", "spill"}, {"appendonly", "no"}}; }
  std::string ValuesIn(const std::string& directory) {
    return DrivenStore(disk_, directory, Spilling()).Run("MGET a b");
  }

  const aof::ScratchDirectory folder_ = aof::ScratchDirectory::Make().value();
  HookedDisk disk_;
};

TEST_F(WholeCopyTest, AKillAtEachStepOfABackupLeavesTheOldOneOrTheNewOne) {
  std::vector<std::string> copies;
  {
    DrivenStore store(disk_, In("data"), Spilling());
    store.Run("MSET a old b old");
    ASSERT_EQ(store.Run("BACKUP TO " + In("backup")), "OK");
    store.Run("MSET a new b new");
    disk_.CopyAtEachStep(In("backup"), In("copy"), copies);
    ASSERT_EQ(store.Run("BACKUP TO " + In("backup")), "OK");
    disk_.set_hook(nullptr);
  }
  std::set<std::string> found;
  for (const std::string& copy : copies) found.insert(ValuesIn(copy));
  EXPECT_EQ(found, (std::set<std::string>{"old,old", "new,new"}));
}

TEST_F(WholeCopyTest, AKillAtEachStepOfARestoreLeavesWhatTheNextStartCompletes) {
  {
    DrivenStore store(disk_, In("data"), Spilling());
    store.Run("MSET a 1 b 2");
    ASSERT_EQ(store.Run("BACKUP TO " + In("backup")), "OK");
  }
  Settings settings = Spilling();
  settings.insert(settings.end(), {{"import", In("backup")}, {"import-when-empty", "yes"}});
  std::vector<std::string> copies;
  disk_.CopyAtEachStep(In("restored"), In("copy"), copies);
  DrivenStore(disk_, In("restored"), settings).Run("PING");
  disk_.set_hook(nullptr);
  EXPECT_GT(copies.size(), 4u);
  for (const std::string& copy : copies)
    EXPECT_EQ(DrivenStore(disk_, copy, settings).Run("MGET a b"), "1,2") << copy;
  EXPECT_EQ(ValuesIn(In("backup")), "1,2");
}

TEST_F(WholeCopyTest, IncompleteDataDoesNotReplaceABackup) {
  DrivenStore store(disk_, In("data"), Spilling());
  store.Run("MSET a old b old");
  ASSERT_EQ(store.Run("BACKUP TO " + In("backup")), "OK");
  store.Run("DEL b");
  // A full synchronization begins after the command has been admitted.
  store.store().core().position().Set({.incomplete = true});
  const Status made = store.store().log().BackUp(In("backup"), /*partial=*/false);
  ASSERT_FALSE(made);
  EXPECT_TRUE(made.error().message.starts_with("ERR the data is incomplete"));
  EXPECT_FALSE(store.store().log().Log().backup.last_ok);
  EXPECT_EQ(ValuesIn(In("backup")), "old,old");
}

// This holds up an RDB image or a backup when it opens a file of its checkpoint.
class HeldJobDisk final : public aof::PosixFileSystem {
 public:
  Result<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) override {
    if (path.contains(".checkpoint/") && std::this_thread::get_id() == held_thread.load()) {
      held = true;
      EXPECT_TRUE(Eventually([this] { return held_thread.load() == std::thread::id(); }, 60));
    }
    return PosixFileSystem::Open(path, mode);
  }

  // Runs `other` while `job` is reading its checkpoint.
  void Overlap(const std::function<void()>& job, const std::function<void()>& other) {
    std::thread thread([&] {
      held_thread = std::this_thread::get_id();
      job();
    });
    EXPECT_TRUE(Eventually([this] { return held.load(); }));
    other();
    held_thread = std::thread::id();
    thread.join();
    held = false;
  }

  std::atomic<std::thread::id> held_thread;
  std::atomic<bool> held{false};
};

void ExpectImageOfOneKey(DrivenStore& store) {
  const Result<RdbImage> image = store.store().log().WriteRdbImage({});
  ASSERT_TRUE(image) << image.error().message;
  const auto reader = snapshot::RdbReader::Open(*image->file, image->bytes).value();
  snapshot::RdbEntry entry;
  EXPECT_TRUE(reader->Next(entry).value());
  EXPECT_EQ(entry.key, "a");
}

TEST_F(WholeCopyTest, ABackupAnImageAndANewLogOverlap) {
  HeldJobDisk disk;
  {
    DrivenStore store(disk, In("data"), Spilling());
    store.Run("SET a 1");
    const auto image = [&] { ExpectImageOfOneKey(store); };
    const auto backup = [&] {
      EXPECT_TRUE(store.store().log().BackUp(In("backup"), /*partial=*/false));
    };
    disk.Overlap(image, [&] {
      backup();
      EXPECT_EQ(store.Run("CONFIG SET appendonly yes"), "OK");
      EXPECT_TRUE(store.store().log().BackUp(In("later"), /*partial=*/false));
    });
    disk.Overlap(backup, [&] {
      image();
      EXPECT_EQ(store.Run("BACKUP TO " + In("later")), "ERR a backup is in progress");
    });
    store.Run("SET b 2");
    store.store().log().SkipFinalSave();
  }
  EXPECT_EQ(ValuesIn(In("backup")), "1,nil");
  EXPECT_EQ(ValuesIn(In("data")), "1,2");
}

TEST_F(WholeCopyTest, TheLogCanBeTurnedOnDuringASnapshot) {
  {
    DrivenStore store(disk_, In("data"), Spilling());
    store.Run("SET a 1");
    bool turned_on = false;
    disk_.set_hook([&](sim::Call call, const std::string& path) {
      if (call == sim::kRename && path.ends_with(".manifest") && !std::exchange(turned_on, true)) {
        EXPECT_TRUE(store.store().log().SetLogEnabled(true));
      }
      return Status();
    });
    ASSERT_EQ(store.Run("SAVE"), "OK");
    ASSERT_TRUE(Eventually([&] { return store.store().log().Log().complete; }));
    disk_.set_hook(nullptr);
    store.Run("SET b 2");
    store.store().log().SkipFinalSave();
  }
  EXPECT_EQ(ValuesIn(In("data")), "1,2");
}

TEST(WholeCopy, AFailedReloadNeverServesOrSavesAPart) {
  const Settings settings = {{"eviction-action", "drop"}};
  int unchanged = 0;
  int stopped = 0;
  for (uint64_t nth = 1;; ++nth) {
    sim::SimulatedFileSystem disk;
    {
      DrivenStore store(disk, "/data", settings);
      store.Run("SET a 1");
      ASSERT_EQ(store.Run("SAVE"), "OK");
      store.store().core().feed().Attach(1, 0);  // A primary notes its position when it stops.
      store.Run("SET b 2");
      disk.FailAt({.calls = sim::kRead, .nth = nth});
      const std::string reply = store.Run("DEBUG RELOAD");
      disk.ClearFaults();
      if (reply == "OK") break;
      if (store.IsLoading()) {
        ++stopped;
        EXPECT_TRUE(store.Run("SAVE").starts_with("LOADING"));
      } else {
        ++unchanged;
        EXPECT_EQ(store.Run("MGET a b"), "1,2") << nth;
      }
    }
    EXPECT_EQ(DrivenStore(disk, "/data", settings).Run("MGET a b"), "1,2") << nth;
  }
  EXPECT_GT(unchanged, 0);
  EXPECT_GT(stopped, 0);
}

TEST(WholeCopy, AnImportWarnsOfTheModuleRecordsThatItSkips) {
  sim::SimulatedFileSystem disk;
  snapshot::RdbText rdb;
  for (const uint64_t id : {0, 1 << 10, 0}) rdb.Byte(247).Length(id).Length(2).Length(1).Length(0);
  disk.SetContents("/data/dump.rdb", rdb.String("a", "1").End());
  DrivenStore store(disk, "/data", {{"eviction-action", "drop"}});
  EXPECT_EQ(store.Run("GET a"), "1");
  EXPECT_TRUE(store.logger().Has("is skipped: AAAAAAAAA, AAAAAAAAB\n")) << store.logger().lines();
}

}  // namespace
}  // namespace holdfast::engine_test
