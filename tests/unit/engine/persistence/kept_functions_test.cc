// Libraries of functions over restarts: from the log, its base, a checkpoint, a backup, a dump of
// Redis's.
#include <fmt/core.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <string>

#include "aof/posix_file_system.h"
#include "snapshot/checkpoint/checkpoint_reader.h"
#include "tests/unit/engine/engine_fixture.h"
#include "tests/unit/engine/tier_fixture.h"
#include "tests/unit/snapshot/rdb/rdb_text.h"

namespace holdfast::engine_test {
namespace {

// A library whose function `name` says `value`.
std::string Code(std::string_view name, std::string_view value) {
  return fmt::format("#!lua name={0}\nredis.register_function('{0}', function() return '{1}' end)",
                     name, value);
}

std::string Load(DbSession& session, std::string_view name, std::string_view value) {
  return Text(Execute(session, Command{"FUNCTION", "LOAD", "REPLACE", Code(name, value)}));
}

TEST(KeptFunctions, AreInTheLogAndInItsBase) {
  sim::SimulatedFileSystem disk;
  const Settings settings = {{"appendfsync", "always"}, {"eviction-action", "drop"}};
  {
    const auto db = MustOpen(disk, settings);
    const auto session = db->NewSession();
    EXPECT_EQ(Load(*session, "a", "1"), "a");
    EXPECT_EQ(Load(*session, "gone", "1"), "gone");
    EXPECT_TRUE(Rewrite(*session));
    EXPECT_EQ(Load(*session, "a", "2"), "a");
    EXPECT_EQ(Load(*session, "b", "1"), "b");
    EXPECT_EQ(Execute(*session, "FUNCTION DELETE gone"), "OK");
  }
  for (int start = 0; start < 2; ++start) {
    const auto db = MustOpen(disk, settings);
    const auto session = db->NewSession();
    EXPECT_EQ(Execute(*session, "FCALL a 0") + Execute(*session, "FCALL b 0"), "21");
    EXPECT_EQ(Execute(*session, "FCALL gone 0"), "ERR Function not found");
    EXPECT_TRUE(Rewrite(*session));  // of what was replayed
    EXPECT_EQ(Execute(*session, "DEBUG RELOAD"), "OK");
    EXPECT_EQ(Execute(*session, "FCALL a 0"), "2");
  }
}

TEST(KeptFunctions, ComeWithAnImport) {
  sim::SimulatedFileSystem disk;
  disk.SetContents(
      "/old/dump.rdb",
      snapshot::RdbText().Byte(245).Text(Code("a", "1")).Select(0).String("k", "v").End());
  EXPECT_EQ(Execute(*MustOpen(disk, {{"import", "/old/dump.rdb"}})->NewSession(), "FCALL a 0"),
            "1");
  EXPECT_EQ(Execute(*MustOpen(disk)->NewSession(), "FCALL a 0"), "1");
}

TEST(KeptFunctions, StopAnImportIfTheyCannotBeLoaded) {
  sim::SimulatedFileSystem disk;
  disk.SetContents("/old/dump.rdb", snapshot::RdbText().Byte(245).Text("#!lua name=a\nx x").End());
  const auto db = Db::Open(OptionsOn(disk, {{"import", "/old/dump.rdb"}}));
  ASSERT_FALSE(db);
  EXPECT_TRUE(db.error().message.contains("Error compiling function")) << db.error().message;
}

class KeptFunctionsOnDisk : public TierFixture<aof::PosixFileSystem> {
 protected:
  std::string LoadHere(std::string_view name, std::string_view value) {
    return Load(*session_, name, value);
  }
};

TEST_F(KeptFunctionsOnDisk, AreInCheckpoints) {
  Open();
  EXPECT_EQ(LoadHere("a", "1"), "a");
  ASSERT_EQ(Run("SAVE"), "OK");
  EXPECT_EQ(LoadHere("b", "1"), "b");
  AsIfKilled();
  EXPECT_EQ(Run("FCALL a 0") + Run("FCALL b 0"), "11");
  ASSERT_EQ(Run("FUNCTION FLUSH"), "OK");
  AsIfKilled();
  EXPECT_EQ(Run("FUNCTION LIST"), "");
  EXPECT_EQ(LoadHere("a", "2"), "a");
  Close();
  Open();
  EXPECT_EQ(Run("FCALL a 0"), "2");
}

TEST_F(KeptFunctionsOnDisk, AreKeptWithoutALog) {
  Open({{"appendonly", "no"}});
  EXPECT_EQ(LoadHere("a", "1"), "a");
  ASSERT_EQ(Run("SAVE"), "OK");
  Close();
  Open({{"appendonly", "no"}});
  EXPECT_EQ(Run("FCALL a 0"), "1");
  // Turned on later, the log goes on from there.
  EXPECT_EQ(LoadHere("b", "1"), "b");
  ASSERT_EQ(Run("CONFIG SET appendonly yes"), "OK");
  ASSERT_TRUE(Eventually([&] { return NothingRewrites(*session_); }));
  AsIfKilled();
  EXPECT_EQ(Run("FCALL a 0") + Run("FCALL b 0"), "11");
}

TEST_F(KeptFunctionsOnDisk, AreInBackupsAndWhatIsReadOfThem) {
  const std::filesystem::path backup(folder_.string() + "-backup");
  std::filesystem::remove_all(backup);
  Open();
  EXPECT_EQ(LoadHere("a", "1"), "a");
  ASSERT_EQ(Run("SET k v"), "OK");
  ASSERT_EQ(Run("BACKUP TO " + backup.string()), "OK");
  Close();
  std::filesystem::remove_all(folder_);
  std::filesystem::rename(backup, folder_);
  Open();
  EXPECT_EQ(Run("FCALL a 0") + Run("GET k"), "1v");
}

}  // namespace
}  // namespace holdfast::engine_test
