// A manifest is rebuilt only from files that provably follow each other.
#include "aof/check/manifest_rebuild.h"

#include <fmt/core.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <string>

#include "tests/sim/simulated_file_system.h"
#include "tests/unit/aof/log_text.h"

namespace holdfast::aof {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

constexpr HashKey kRebuiltKey = {5, 6};

class CheckpointAtCut final : public CheckpointSource {
 public:
  CheckpointAtCut(uint64_t cut_frame, UnixMs cut_ms) : cut_frame_(cut_frame), cut_ms_(cut_ms) {}
  uint64_t id() const override { return 100 + cut_frame_; }
  const HashKey& hash_key() const override { return kRebuiltKey; }
  uint64_t cut_frame() const override { return cut_frame_; }
  UnixMs cut_ms() const override { return cut_ms_; }
  uint64_t keys() const override { return 0; }
  Status Read(CheckpointVisitor&, const Progress&) override { return {}; }

 private:
  uint64_t cut_frame_;
  UnixMs cut_ms_;
};

class ManifestRebuildTest : public testing::Test {
 protected:
  void PutLog(int sequence, uint64_t first_frame) {
    const auto id = static_cast<uint64_t>(sequence);
    Put(fmt::format("a.{}.incr.aof", sequence),
        FileHeaderLine(id) + FrameText(id, first_frame, Resp({"INCR", "n"})));
  }
  void PutBase(int sequence, uint64_t cut_frame) {
    Put(fmt::format("a.{}.base.aof", sequence), FileHeaderLine(9) + FrameText(9, cut_frame, ""));
  }
  void PutCheckpoint(int sequence, uint64_t cut_frame, UnixMs cut_ms = 1000) {
    Put(fmt::format("a.{}.checkpoint/HOLDFAST", sequence), "x");
    cuts_[fmt::format("/d/a.{}.checkpoint", sequence)] = {cut_frame, cut_ms};
  }
  void Put(const std::string& name, std::string_view text) {
    disk_.SetContents("/d/" + name, text);
  }

  // The files of the manifest, a checkpoint with the number of its first log file; or the error.
  std::string Rebuild() {
    const auto open = [this](FileSystem&,
                             const std::string& path) -> Result<std::unique_ptr<CheckpointSource>> {
      const auto found = cuts_.find(path);
      if (found == cuts_.end()) return MakeError(ErrorCode::kCorruption, path + " is unreadable");
      return std::make_unique<CheckpointAtCut>(found->second.first, found->second.second);
    };
    const auto rebuilt = RebuildManifest(disk_, "/d", "a", open);
    if (!rebuilt) return rebuilt.error().message;
    rebuilt_ = *rebuilt;
    const Manifest& manifest = rebuilt_.manifest;
    std::string text = manifest.base ? manifest.base->name + " " : "";
    for (const CheckpointEntry& entry : manifest.checkpoints)
      text += fmt::format("{}>{} ", entry.name, entry.log_sequence.value_or(0));
    for (const LogFileEntry& entry : manifest.incremental)
      text += fmt::format("{} ", entry.sequence);
    return text;
  }

  sim::SimulatedFileSystem disk_;
  std::map<std::string, std::pair<uint64_t, UnixMs>> cuts_;
  RebuiltManifest rebuilt_;
};

TEST_F(ManifestRebuildTest, EachCheckpointGetsTheLogBehindItsCut) {
  for (int i = 1; i <= 4; ++i) PutLog(i, static_cast<uint64_t>(i));
  PutCheckpoint(1, 1);
  PutCheckpoint(2, 2);
  EXPECT_EQ(Rebuild(), "a.1.checkpoint>2 a.2.checkpoint>3 2 3 4 ");
  EXPECT_EQ(rebuilt_.manifest.hash_key, kRebuiltKey);
  EXPECT_THAT(rebuilt_.left_out, ElementsAre("a.1.incr.aof"));
  EXPECT_THAT(rebuilt_.notes, ElementsAre());
}

TEST_F(ManifestRebuildTest, AGapInTheFileNumbersEndsTheLog) {
  PutBase(1, 4);
  PutLog(2, 5);
  PutLog(4, 6);  // of a log that was being turned on
  EXPECT_EQ(Rebuild(), "a.1.base.aof 2 ");
  EXPECT_THAT(rebuilt_.notes, ElementsAre(HasSubstr("a.4.incr.aof does not continue")));
  disk_.SetContents("/d/a.4.incr.aof.unlisted", "earlier");
  ASSERT_TRUE(InstallManifest(disk_, "/d/a.manifest", rebuilt_));
  EXPECT_THAT(disk_.Paths(),
              ElementsAre("/d/a.1.base.aof", "/d/a.2.incr.aof", "/d/a.4.incr.aof.unlisted",
                          "/d/a.4.incr.aof.unlisted-2", "/d/a.manifest"));
}

TEST_F(ManifestRebuildTest, SupersededFilesAreNotAppliedTwice) {
  PutBase(1, 0);
  PutLog(1, 1);
  PutBase(2, 1);
  PutLog(2, 2);
  EXPECT_EQ(Rebuild(), "a.2.base.aof 2 ");
}

TEST_F(ManifestRebuildTest, ACheckpointMadeWithoutALogDoesNotGetAnEarlierOne) {
  PutLog(1, 1);
  PutCheckpoint(1, 0, 60'000);
  EXPECT_EQ(Rebuild(), "a.1.checkpoint>0 ");
}

TEST_F(ManifestRebuildTest, AnIncompleteSnapshotIsLeftOut) {
  PutLog(1, 1);
  PutLog(2, 2);
  Put("a.1.checkpoint/000001.sst", "x");
  EXPECT_EQ(Rebuild(), "1 2 ");
  EXPECT_THAT(rebuilt_.left_out, ElementsAre("a.1.checkpoint"));
}

TEST_F(ManifestRebuildTest, ADamagedCheckpointNeedsAnOlderOne) {
  PutLog(1, 1);
  PutLog(2, 2);
  Put("a.2.checkpoint/HOLDFAST", "damaged");
  EXPECT_THAT(Rebuild(), HasSubstr("a.2.checkpoint is unreadable; restore a backup"));
  PutCheckpoint(1, 0);
  EXPECT_EQ(Rebuild(), "a.1.checkpoint>1 1 2 ");
}

TEST_F(ManifestRebuildTest, ALogWithoutItsBeginningIsRefused) {
  PutLog(2, 7);
  EXPECT_THAT(Rebuild(), HasSubstr("a.2.incr.aof is not the beginning of a log"));
}

TEST_F(ManifestRebuildTest, FilesOfRedisAreListedOnlyIfThereIsOneBase) {
  Put("a.3.base.rdb", "REDIS0010");
  Put("a.3.incr.aof", Resp({"INCR", "n"}));
  EXPECT_EQ(Rebuild(), "a.3.base.rdb 3 ");
  Put("a.2.base.rdb", "REDIS0010");
  EXPECT_THAT(Rebuild(), HasSubstr("several base files"));
}

}  // namespace
}  // namespace holdfast::aof
