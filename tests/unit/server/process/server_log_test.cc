#include "server/process/server_log.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <algorithm>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>

namespace holdfast::server {
namespace {

namespace fs = std::filesystem;

class ServerLogTest : public testing::Test {
 protected:
  ServerLogTest() { fs::create_directories(folder_); }
  ~ServerLogTest() override { fs::remove_all(folder_); }
  static std::string Read(const fs::path& path) {
    std::ifstream file(path);
    return {std::istreambuf_iterator<char>(file), {}};
  }

  const fs::path folder_ =
      fs::temp_directory_path() / ("holdfast-server-log-" + std::to_string(getpid()));
  const fs::path path_ = folder_ / "server.log";
  const fs::path old_ = folder_ / "server.log.1";
  ServerLog log_;
};

TEST_F(ServerLogTest, GoesOnInANewFileWhenTheOldOneWasMovedAway) {
  ASSERT_TRUE(log_.Open(path_.string()));
  log_.Write(LogLevel::kNotice, "first");
  fs::rename(path_, old_);
  log_.Write(LogLevel::kNotice, "second");
  std::ofstream(folder_ / "created");  // logrotate's `create`
  fs::rename(folder_ / "created", path_);
  log_.Write(LogLevel::kNotice, "third");
  EXPECT_TRUE(Read(old_).contains("first"));
  EXPECT_FALSE(Read(old_).contains("second"));
  EXPECT_TRUE(Read(path_).contains("third"));
  EXPECT_FALSE(Read(path_).contains("second"));
}

TEST_F(ServerLogTest, KeepsTheOldFileWhileThereCanBeNoNewOne) {
  ASSERT_TRUE(log_.Open(path_.string()));
  const fs::path moved = folder_.string() + "-moved";
  fs::rename(folder_, moved);
  log_.Write(LogLevel::kNotice, "line");
  fs::rename(moved, folder_);
  EXPECT_TRUE(Read(path_).contains("line"));
}

TEST_F(ServerLogTest, KeepsEachMessageOnOneLine) {
  ASSERT_TRUE(log_.Open(path_.string()));
  log_.Write(LogLevel::kNotice, "a\n1:M made up\x1b");
  log_.WriteFromSignalHandler("b\r\n" + std::string(5000, 'c'));
  const std::string text = Read(path_);
  EXPECT_TRUE(text.contains(" * a\\n1:M made up\\x1b\n")) << text;
  EXPECT_TRUE(text.contains(" # b\\r\\nccc") && text.ends_with("c\n")) << text;
  EXPECT_EQ(std::ranges::count(text, '\n'), 2);
}

TEST_F(ServerLogTest, BeginsALineWithTheProcessAndTheLocalTime) {
  const auto prefix_now = [] {
    timespec now{};
    clock_gettime(CLOCK_REALTIME, &now);
    tm parts{};
    char text[32];
    const size_t size =
        std::strftime(text, sizeof(text), "%d %b %Y %H:%M:", localtime_r(&now.tv_sec, &parts));
    return std::to_string(getpid()) + ":M " + std::string(text, size);
  };
  ASSERT_TRUE(log_.Open(path_.string()));
  const std::string before = prefix_now();
  log_.Write(LogLevel::kNotice, "line");
  const std::string after = prefix_now();
  EXPECT_TRUE(Read(path_).starts_with(before) || Read(path_).starts_with(after)) << Read(path_);
}

TEST_F(ServerLogTest, IsNotWrittenBehindDataOfAStore) {
  for (const std::string data :
       {"REDIS0011 and so on", "#HF:v=1,id=1\n", "*1\r\n$4\r\nPING\r\n", "file a seq 1 type b\n"}) {
    std::ofstream(path_) << data;
    EXPECT_FALSE(log_.Open(path_.string())) << data;
    EXPECT_EQ(Read(path_), data);
  }
  std::ofstream(path_) << "7:M 22 Nov 2026 15:15:15.123 * Ready\n";
  EXPECT_TRUE(log_.Open(path_.string()));
}

}  // namespace
}  // namespace holdfast::server
