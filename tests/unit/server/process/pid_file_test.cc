#include "server/process/pid_file.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>

namespace holdfast::server {
namespace {

class PidFileTest : public testing::Test {
 protected:
  ~PidFileTest() override { std::filesystem::remove(path_); }
  void Put(const std::string& text) const { std::ofstream(path_) << text; }
  std::string Text() const {
    std::ifstream file(path_);
    return {std::istreambuf_iterator<char>(file), {}};
  }

  const std::string path_ = testing::TempDir() + "holdfast-pid-" + std::to_string(::getpid());
};

TEST_F(PidFileTest, NothingButAProcessIdIsWrittenOver) {
  const std::string own = std::to_string(::getpid()) + "\n";
  for (const std::string before : {"", "12345\n"}) {
    Put(before);
    EXPECT_TRUE(WritePidFile(path_));
    EXPECT_EQ(Text(), own);
  }
  Put("REDIS0011 precious");
  EXPECT_FALSE(WritePidFile(path_));
  EXPECT_EQ(Text(), "REDIS0011 precious");
  EXPECT_FALSE(WritePidFile("/nonexistent/pid"));
}

TEST_F(PidFileTest, OnlyItsOwnIsRemoved) {
  for (const std::string other : {"12345\n", "precious"}) {
    Put(other);
    RemovePidFile(path_);
    EXPECT_EQ(Text(), other);
  }
  Put("");
  EXPECT_TRUE(WritePidFile(path_));
  RemovePidFile(path_);
  EXPECT_FALSE(std::filesystem::exists(path_));
}

}  // namespace
}  // namespace holdfast::server
