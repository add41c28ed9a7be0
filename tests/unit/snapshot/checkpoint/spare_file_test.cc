// Any one small file of a checkpoint can be restored from its second copy.
#include "snapshot/checkpoint/spare_file.h"

#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <string>

#include "snapshot/checkpoint/checkpoint.h"
#include "tests/sim/simulated_file_system.h"

namespace holdfast::snapshot {
namespace {

class SpareFileTest : public testing::Test {
 protected:
  using Files = std::map<std::string, std::string>;
  static constexpr char kSealed[] = "d/c";

  void SetUp() override {
    const auto disk = DiskWith({{"d/c/1.sst", "table"},
                                {"d/c/CURRENT", "MANIFEST-5\n"},
                                {"d/c/FUNCTIONS", "code"},
                                {"d/c/HOTLIST", "hint"},
                                {"d/c/MANIFEST-5", "tables"}});
    ASSERT_TRUE(SealCheckpoint(*disk, kSealed, {}));
    sound_ = FilesOf(*disk);
  }

  static std::unique_ptr<sim::SimulatedFileSystem> DiskWith(const Files& files) {
    auto disk = std::make_unique<sim::SimulatedFileSystem>();
    for (const auto& [path, contents] : files) disk->SetContents(path, contents);
    return disk;
  }

  static Files FilesOf(const sim::SimulatedFileSystem& disk) {
    Files files;
    for (const std::string& path : disk.Paths()) files[path] = disk.Contents(path).value_or("");
    return files;
  }

  static Status Restore(FileSystem& disk) {
    return RestoreFiles(disk, kSealed, PlanRestoration(disk, kSealed).files);
  }

  void ExpectRestored(const Files& damaged) {
    const auto disk = DiskWith(damaged);
    EXPECT_TRUE(PlanRestoration(*disk, kSealed).complete);
    EXPECT_TRUE(Restore(*disk));
    EXPECT_EQ(FilesOf(*disk), sound_);
  }

  Files sound_;
};

TEST_F(SpareFileTest, AnyChangeOfOneFileIsUndone) {
  EXPECT_TRUE(PlanRestoration(*DiskWith(sound_), kSealed).files.empty());
  for (const std::string name : {"CURRENT", "FUNCTIONS", "HOLDFAST", "MANIFEST-5", "SPARES"}) {
    SCOPED_TRACE(name);
    const std::string path = "d/c/" + name;
    const std::string& contents = sound_.at(path);
    Files damaged = sound_;
    for (size_t at = 0; at < contents.size(); ++at) {
      damaged[path] = contents;
      damaged[path][at] ^= 16;
      ExpectRestored(damaged);
      damaged[path] = contents.substr(0, at);
      ExpectRestored(damaged);
    }
    damaged[path] = contents + '\0';
    ExpectRestored(damaged);
    damaged.erase(path);
    ExpectRestored(damaged);
  }
}

TEST_F(SpareFileTest, ADamagedCopyIsNeverUsed) {
  Files damaged = sound_;
  damaged["d/c/CURRENT"][0] ^= 1;
  damaged["d/c/SPARES"][damaged["d/c/SPARES"].rfind("MANIFEST-5\n")] ^= 2;
  const Restoration plan = PlanRestoration(*DiskWith(damaged), kSealed);
  EXPECT_FALSE(plan.complete);
  EXPECT_TRUE(plan.files.empty());
  // The copies of the other files are still usable.
  damaged["d/c/CURRENT"] = sound_["d/c/CURRENT"];
  damaged.erase("d/c/FUNCTIONS");
  ExpectRestored(damaged);
}

TEST_F(SpareFileTest, ARestorationSurvivesAPowerCut) {
  Files damaged = sound_;
  damaged.erase("d/c/HOLDFAST");
  damaged["d/c/FUNCTIONS"] = "cods";
  const auto disk = DiskWith(damaged);
  ASSERT_TRUE(Restore(*disk));
  for (size_t n = 0; n <= disk->operations(); ++n) {
    const auto after = disk->AfterPowerCut({.operation = n,
                                            .data = sim::PowerCut::Data::kRandomSectors,
                                            .names = sim::PowerCut::Names::kRandomSubset,
                                            .seed = n});
    if (n < disk->operations()) {
      ASSERT_TRUE(Restore(*after));
    }
    EXPECT_TRUE(ReadCheckpoint(*after, kSealed)) << n;
  }
}

TEST_F(SpareFileTest, ACheckpointIsSoundWithoutItsHotList) {
  const auto disk = DiskWith(sound_);
  ASSERT_TRUE(RemoveHotList(*disk, kSealed));
  EXPECT_FALSE(HasHotList(ReadCheckpoint(*disk, kSealed).value()));
  EXPECT_FALSE(disk->Contents("d/c/HOTLIST"));
  EXPECT_TRUE(PlanRestoration(*disk, kSealed).files.empty());
}

}  // namespace
}  // namespace holdfast::snapshot
