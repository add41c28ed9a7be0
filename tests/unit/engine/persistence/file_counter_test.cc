// The sizes of a store's files, on a real directory.
#include "engine/persistence/disk/file_counter.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast {
namespace {

class FileCounterTest : public testing::Test {
 protected:
  using Sizes = std::vector<uint64_t>;

  void SetUp() override {
    std::filesystem::remove_all(folder_);
    std::filesystem::create_directories(folder_ / "tier");
    std::filesystem::create_directories(folder_ / "logs/a.1.checkpoint");
  }
  void TearDown() override { std::filesystem::remove_all(folder_); }

  void Append(const std::string& name, size_t bytes) {
    std::ofstream(folder_ / name, std::ios::app) << std::string(bytes, 'x');
  }
  void Link(const std::string& name) {
    std::filesystem::create_hard_link(folder_ / "tier" / name,
                                      folder_ / "logs/a.1.checkpoint" / name);
  }
  Sizes CountAfter(int ms) {
    now_ += std::chrono::milliseconds(ms);
    const std::string paths[] = {folder_ / "tier", folder_ / "none", folder_ / "logs"};
    return counter_.BytesInEach(paths, now_).value_or(Sizes());
  }

  const std::filesystem::path folder_ =
      std::filesystem::temp_directory_path() / ("holdfast-counter-" + std::to_string(getpid()));
  FileCounter counter_;
  FileCounter::Time now_;
};

TEST_F(FileCounterTest, ASharedFileCountsForTheFirstDirectoryThatHasIt) {
  Append("tier/000001.sst", 1000);
  Append("tier/other", 200);
  Append("logs/log", 50);
  Link("000001.sst");
  Link("other");
  EXPECT_EQ(CountAfter(0), (Sizes{1200, 0, 50}));
  EXPECT_EQ(CountAfter(1), (Sizes{1200, 0, 50}));
  std::filesystem::remove(folder_ / "tier/000001.sst");
  EXPECT_EQ(CountAfter(1), (Sizes{200, 0, 1050}));
}

TEST_F(FileCounterTest, FilesThatAreBeingWrittenAreAlwaysExact) {
  for (uint64_t step = 1; step <= 4; ++step) {
    Append("tier/000001.sst", 1000);
    Append("logs/log", 100);
    Append("logs/a.1.checkpoint/000002.sst", 10);
    EXPECT_EQ(CountAfter(50), (Sizes{step * 1000, 0, step * 110}));
  }
}

TEST_F(FileCounterTest, ACheckpointIsExactWhileItIsCompletedAndRemoved) {
  Append("logs/a.1.checkpoint/000001.sst", 1000);
  Append("logs/a.1.checkpoint/HOLDFAST", 1);
  EXPECT_EQ(CountAfter(0), (Sizes{0, 0, 1001}));
  Append("logs/a.1.checkpoint/SPARES", 10);
  EXPECT_EQ(CountAfter(50), (Sizes{0, 0, 1011}));
  EXPECT_EQ(CountAfter(50), (Sizes{0, 0, 1011}));
  Append("logs/a.1.checkpoint/SPARES", 10);
  EXPECT_EQ(CountAfter(50), (Sizes{0, 0, 1021}));
  std::filesystem::remove_all(folder_ / "logs/a.1.checkpoint");
  EXPECT_EQ(CountAfter(1), (Sizes{0, 0, 0}));
}

TEST_F(FileCounterTest, AChangeToAFinishedTableIsNoticedWithinASecond) {
  Append("logs/a.1.checkpoint/000001.sst", 1000);
  Append("logs/a.1.checkpoint/HOLDFAST", 1);
  EXPECT_EQ(CountAfter(0), (Sizes{0, 0, 1001}));
  Append("logs/a.1.checkpoint/000001.sst", 1000);
  EXPECT_EQ(CountAfter(1000), (Sizes{0, 0, 2001}));
}

TEST_F(FileCounterTest, UnchangedDirectoriesAreNotScannedButStayExact) {
  Append("tier/000001.sst", 1000);
  Append("tier/000002.sst", 100);
  Append("logs/log", 10);
  int questions = 0;
  const auto count_after = [&](int ms) {
    now_ += std::chrono::milliseconds(ms);
    const std::string paths[] = {folder_ / "tier", folder_ / "none", folder_ / "logs"};
    const auto is_finished = [&](std::string_view name) {
      ++questions;
      return name == "000001.sst";
    };
    return counter_.BytesInEach(paths, now_, {}, is_finished).value_or(Sizes());
  };
  for (int second = 0; second < 3; ++second) EXPECT_EQ(count_after(1000), (Sizes{1100, 0, 10}));
  questions = 0;
  Append("tier/000002.sst", 100);
  Append("logs/log", 10);
  EXPECT_EQ(count_after(5000), (Sizes{1200, 0, 20}));
  EXPECT_EQ(questions, 0);
  std::filesystem::create_directory(folder_ / "none");
  Append("none/file", 5);
  EXPECT_EQ(count_after(1), (Sizes{1200, 5, 20}));
}

}  // namespace
}  // namespace holdfast
