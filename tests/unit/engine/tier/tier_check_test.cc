// What aof-check says of data directories that stores have left: of the log between checkpoints
// above all.
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "aof/check/checker.h"
#include "aof/format/manifest.h"
#include "aof/posix_file_system.h"
#include "snapshot/checkpoint/checkpoint_reader.h"
#include "tests/unit/engine/persistence/log_switch.h"
#include "tests/unit/engine/tier_fixture.h"

namespace holdfast::engine_test {
namespace {

namespace fs = std::filesystem;

class Console final : public aof::CheckConsole {
 public:
  void Print(std::string_view line) override { (out += line) += '\n'; }
  void PrintError(std::string_view line) override { (out += line) += '\n'; }
  void Progress(uint64_t, uint64_t) override {}
  bool Confirm(const std::string&) override { return true; }
  std::string out;
};

class TierCheckTest : public TierFixture<aof::PosixFileSystem> {
 protected:
  fs::path LogFolder() const { return folder_ / "appendonlydir"; }
  aof::Manifest OnDisk() {
    return aof::ReadManifest(files_, (LogFolder() / "appendonly.aof.manifest").string())
        .value_or(aof::Manifest{});
  }
  // aof-check on the data directory.
  int Check(std::vector<std::string_view> args = {}) {
    console_.out.clear();
    const std::string path = folder_.string();
    args.emplace_back(path);
    return aof::RunAofCheck(files_, args, console_, {}, snapshot::Checkpoints());
  }
  // Cuts a table of a checkpoint short. Others share it by hard links, so it is copied first.
  void Damage(const std::string& checkpoint) {
    for (const auto& entry : fs::directory_iterator(LogFolder() / checkpoint)) {
      if (entry.path().extension() != ".sst") continue;
      const fs::path copy = entry.path().string() + ".copy";
      fs::copy_file(entry.path(), copy);
      fs::resize_file(copy, fs::file_size(copy) / 2);
      fs::rename(copy, entry.path());
      return;
    }
    FAIL() << "no table in " << checkpoint;
  }

  Console console_;
};

TEST_F(TierCheckTest, NoLogLeadsOverATimeWithoutOne) {
  Open({{"snapshot-keep", "3"}});
  Run("SET logged 1");
  ASSERT_EQ(Run("SAVE"), "OK");
  ASSERT_TRUE(TurnOff(*db_, *session_));
  Run("SET off 1");
  ASSERT_TRUE(TurnOn(*session_));
  const std::vector<aof::CheckpointEntry> made = OnDisk().checkpoints;
  ASSERT_EQ(made.size(), 2);
  EXPECT_FALSE(made[0].log_sequence);
  Close();
  EXPECT_EQ(Check(), aof::kCheckSound) << console_.out;
  for (const aof::CheckpointEntry& entry : OnDisk().checkpoints)
    if (entry.sequence > made[0].sequence) Damage(entry.name);
  // To go back to the first would lose what was written while the log was off.
  const aof::Manifest before = OnDisk();
  EXPECT_EQ(Check(), aof::kCheckDamaged);
  EXPECT_FALSE(console_.out.contains("nothing is lost")) << console_.out;
  EXPECT_EQ(Check({"--fix", "--yes"}), aof::kCheckDamaged) << console_.out;
  EXPECT_EQ(OnDisk(), before);
}

// The numbers of its frames start again.
TEST_F(TierCheckTest, ALogThatAStoreGotLaterFollowsItsOwnCheckpoint) {
  Open({{"snapshot-keep", "3"}});
  Run("SET logged 1");
  ASSERT_EQ(Run("SAVE"), "OK");
  Close();
  Open({{"snapshot-keep", "3"}, {"appendonly", "no"}});
  Run("SET off 1");
  ASSERT_TRUE(TurnOn(*session_));
  Run("SET on 1");
  Close();
  EXPECT_GE(OnDisk().checkpoints.size(), 2);
  EXPECT_EQ(Check(), aof::kCheckSound) << console_.out;
}

TEST_F(TierCheckTest, ALogIsTurnedOnWhereACutLeftNoFile) {
  Open({{"snapshot-keep", "2"}});
  Run("SET first 1");
  ASSERT_EQ(Run("SAVE"), "OK");
  Run("SET second 1");
  ASSERT_EQ(Run("SAVE"), "OK");
  Close();
  const fs::path newest = LogFolder() / OnDisk().incremental.back().name;
  std::fstream(newest, std::ios::in | std::ios::out | std::ios::binary) << "XXXX";
  EXPECT_EQ(Check({"--fix", "--yes"}), aof::kCheckSound) << console_.out;
  EXPECT_FALSE(fs::exists(newest));
  Open({{"snapshot-keep", "2"}, {"appendonly", "no"}});
  ASSERT_TRUE(TurnOn(*session_));
  Run("SET third 1");
  AsIfKilled();
  EXPECT_EQ(Run("MGET first second third"), "1,1,1");
  Close();
  EXPECT_EQ(Check(), aof::kCheckSound) << console_.out;
}

// The process was killed before it removed the log that its first checkpoint replaced.
TEST_F(TierCheckTest, ALogThatACheckpointReplacedIsNotKept) {
  Open();
  Run("SET logged 1");
  Close();
  const fs::path log = LogFolder() / OnDisk().incremental.back().name;
  const fs::path copy = folder_ / "copy";
  fs::copy_file(log, copy);
  Open({{"appendonly", "no"}});
  ASSERT_EQ(Run("SAVE"), "OK");
  Close();
  ASSERT_FALSE(fs::exists(log));
  fs::rename(copy, log);
  Open({{"appendonly", "no"}});
  EXPECT_FALSE(fs::exists(log));
  EXPECT_FALSE(fs::exists(log.string() + ".unlisted"));
  EXPECT_EQ(Run("GET logged"), "1");
  Close();
}

}  // namespace
}  // namespace holdfast::engine_test
