#include "server/net/unix_socket_file.h"

#include <gtest/gtest.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <string>

#include "holdfast/check.h"

namespace holdfast::server {
namespace {

namespace fs = std::filesystem;

class UnixSocketFileTest : public testing::Test {
 protected:
  UnixSocketFileTest() { fs::create_directories(folder_); }
  ~UnixSocketFileTest() override { fs::remove_all(folder_); }
  // A socket that is bound to the path, and listens if `answers`.
  int Bind(bool answers) const {
    const int fd = ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    HF_CHECK(fd >= 0);
    sockaddr_un name{};
    name.sun_family = AF_UNIX;
    path_.copy(name.sun_path, sizeof(name.sun_path) - 1);
    EXPECT_EQ(::bind(fd, reinterpret_cast<const sockaddr*>(&name), sizeof(name)), 0);
    EXPECT_TRUE(!answers || ::listen(fd, 1) == 0);
    return fd;
  }
  std::string MakeRoom(const std::string& path) {
    const Status status = UnixSocketFile::MakeRoom(path);
    return status ? "OK" : status.error().message;
  }

  const fs::path folder_ =
      fs::temp_directory_path() / ("holdfast-unix-socket-" + std::to_string(::getpid()));
  const std::string path_ = folder_ / "socket";
};

TEST_F(UnixSocketFileTest, OnlyASocketThatNobodyAnswersAtMakesRoom) {
  EXPECT_EQ(MakeRoom(path_), "OK");
  const int server = Bind(true);
  EXPECT_EQ(MakeRoom(path_), "could not listen on " + path_ + ": another server answers there");
  EXPECT_TRUE(fs::exists(path_));
  ::close(server);
  EXPECT_EQ(MakeRoom(path_), "OK");
  EXPECT_FALSE(fs::exists(path_));
  std::ofstream(path_) << "precious";
  EXPECT_EQ(MakeRoom(path_),
            "could not listen on " + path_ + ": the file exists and is not a socket");
  EXPECT_EQ(fs::file_size(path_), 8u);
}

TEST_F(UnixSocketFileTest, APathThatIsTooLongIsAnError) {
  const std::string path(110, 'x');
  EXPECT_EQ(MakeRoom(path),
            "could not listen on " + path + ": unix socket path too long (110), must be under 108");
}

TEST_F(UnixSocketFileTest, RemovesWhatItMadeAndNothingElse) {
  ::close(Bind(true));
  UnixSocketFile ours(path_);
  UnixSocketFile replaced(path_);
  ours.Remove();
  EXPECT_FALSE(fs::exists(path_));
  ::close(Bind(true));
  replaced = UnixSocketFile(path_);
  fs::rename(path_, folder_ / "kept");
  std::ofstream(path_) << "precious";
  replaced.Remove();
  EXPECT_TRUE(fs::exists(path_));
}

}  // namespace
}  // namespace holdfast::server
