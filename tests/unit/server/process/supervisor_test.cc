#include "server/process/supervisor.h"

#include <gtest/gtest.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <cstdlib>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast::server {
namespace {

class Lines final : public Logger {
 public:
  void Write(LogLevel, std::string_view line) override { lines.emplace_back(line); }
  std::vector<std::string> lines;
};

// systemd's end: a datagram socket whose name has no file.
class SupervisorTest : public testing::Test {
 protected:
  SupervisorTest() : socket_(::socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK, 0)) {
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    std::copy(name_.begin() + 1, name_.end(), address.sun_path + 1);
    const auto length = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + name_.size());
    EXPECT_EQ(::bind(socket_, reinterpret_cast<const sockaddr*>(&address), length), 0);
  }
  ~SupervisorTest() override {
    ::close(socket_);
    ::unsetenv("NOTIFY_SOCKET");
  }
  std::string Told() {
    char text[256];
    const ssize_t size = ::recv(socket_, text, sizeof(text), 0);
    return {text, static_cast<size_t>(std::max<ssize_t>(size, 0))};
  }
  void Set(std::string_view by) {
    const std::string words[] = {std::string(by)};
    ASSERT_TRUE(config_.SetAtStart("supervised", words));
  }

  const std::string name_ = "@holdfast-supervisor-" + std::to_string(getpid());
  const int socket_;
  config::Config config_;
  Lines log_;
};

TEST_F(SupervisorTest, TellsSystemdWhenItServesAndWhenItStops) {
  ::setenv("NOTIFY_SOCKET", name_.c_str(), 1);
  for (const char* by : {"systemd", "auto"}) {
    Set(by);
    Supervisor supervisor(config_, log_);
    EXPECT_TRUE(supervisor.present());
    EXPECT_EQ(Told(), "STATUS=Holdfast is loading...\n");
    supervisor.Ready();
    EXPECT_EQ(Told(), "STATUS=Ready to accept connections\nREADY=1\n");
    supervisor.Stopping();
    EXPECT_EQ(Told(), "STOPPING=1\n");
  }
}

TEST_F(SupervisorTest, IsAbsentUnlessItIsWantedAndThere) {
  for (const char* by : {"no", "auto", "systemd", "upstart"}) {
    Set(by);
    Supervisor supervisor(config_, log_);
    EXPECT_FALSE(supervisor.present()) << by;
    supervisor.Ready();
  }
  ASSERT_EQ(log_.lines.size(), 2U);
  EXPECT_EQ(log_.lines[0], "systemd supervision error: NOTIFY_SOCKET not found!");
  EXPECT_EQ(log_.lines[1], "upstart supervision requested, but UPSTART_JOB not found!");
  ::setenv("NOTIFY_SOCKET", "/nowhere/at/all", 1);
  Set("systemd");
  EXPECT_FALSE(Supervisor(config_, log_).present());
  EXPECT_TRUE(log_.lines.back().contains("/nowhere/at/all"));
  ::setenv("NOTIFY_SOCKET", name_.c_str(), 1);
  Set("no");
  EXPECT_FALSE(Supervisor(config_, log_).present());
  EXPECT_EQ(Told(), "");
}

}  // namespace
}  // namespace holdfast::server
