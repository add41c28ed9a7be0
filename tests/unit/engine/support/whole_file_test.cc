#include "engine/support/whole_file.h"

#include <gtest/gtest.h>

#include <string>

#include "tests/sim/simulated_file_system.h"

namespace holdfast {
namespace {

Status ReplaceVote(FileSystem& files, std::string_view bytes) {
  return ReplaceFile(files, {.directory = "/d", .temporary = "/d/vote.tmp", .target = "/d/vote"},
                     bytes);
}

TEST(WholeFileTest, OverwritesALongerFile) {
  sim::SimulatedFileSystem disk;
  disk.SetContents("/d/vote", "a longer text");
  ASSERT_TRUE(WriteWholeFile(disk, "/d/vote", "short"));
  EXPECT_EQ(disk.Contents("/d/vote"), "short");
  ASSERT_TRUE(WriteWholeFile(disk, "/d/vote", ""));
  EXPECT_EQ(disk.Contents("/d/vote"), "");
}

TEST(WholeFileTest, AReplacementIsAtomicAndDurable) {
  using Names = sim::PowerCut::Names;
  sim::SimulatedFileSystem disk;
  ASSERT_TRUE(disk.CreateDirectory("/d") && disk.SyncDirectory("/") && ReplaceVote(disk, "old"));
  const size_t first = disk.operations();
  ASSERT_TRUE(ReplaceVote(disk, "new text"));
  const size_t last = disk.operations();
  for (size_t n = first; n <= last; ++n) {
    for (const Names names : {Names::kDropUnsynced, Names::kKeepAll}) {
      const auto found = disk.AfterPowerCut({.operation = n, .names = names})->Contents("/d/vote");
      EXPECT_TRUE(found == "new text" || (found == "old" && n < last)) << n;
    }
  }
}

TEST(WholeFileTest, AFailedReplacementLeavesOnlyTheOldFile) {
  sim::SimulatedFileSystem disk;
  disk.SetContents("/d/vote", "old");
  disk.FailAt({.calls = sim::kSync});
  EXPECT_FALSE(ReplaceVote(disk, "new"));
  EXPECT_EQ(disk.Contents("/d/vote"), "old");
  EXPECT_FALSE(disk.Contents("/d/vote.tmp"));
}

}  // namespace
}  // namespace holdfast
