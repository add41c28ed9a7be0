#include "server/net/listener.h"

#include <fcntl.h>
#include <grp.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <array>
#include <asio/executor_work_guard.hpp>
#include <asio/ip/address.hpp>
#include <asio/steady_timer.hpp>
#include <cerrno>
#include <chrono>
#include <filesystem>
#include <string>
#include <vector>

namespace holdfast::server {
namespace {

namespace fs = std::filesystem;
using Endpoint = asio::ip::tcp::endpoint;

constexpr const char* kFirst = "127.0.0.1";
constexpr const char* kSecond = "127.0.0.2";
constexpr const char* kNotHere = "192.0.2.1";  // of documentation: no machine has it

class ListenerLog final : public Logger {
 public:
  void Write(LogLevel, std::string_view line) override { lines.emplace_back(line); }
  std::vector<std::string> lines;
};

int NewSocket(int family) { return ::socket(family, SOCK_STREAM | SOCK_CLOEXEC, 0); }

class ListenerTest : public testing::Test {
 protected:
  // A port that is free on both addresses: the kernel gives out another one each time.
  ListenerTest() : port_(FreePort()) {}
  ~ListenerTest() override {
    for (const int fd : open_) ::close(fd);
    listener_.Close();
    context_.poll();
  }

  static uint16_t FreePort() {
    const int probe = NewSocket(AF_INET);
    Endpoint endpoint(asio::ip::make_address(kFirst), 0);
    EXPECT_EQ(::bind(probe, endpoint.data(), static_cast<socklen_t>(endpoint.size())), 0);
    auto size = static_cast<socklen_t>(endpoint.capacity());
    EXPECT_EQ(::getsockname(probe, endpoint.data(), &size), 0);
    ::close(probe);
    return endpoint.port();
  }
  std::string Listen(std::vector<std::string> names, uint16_t port) {
    const Status status = listener_.ListenTcp({.names = std::move(names), .port = port});
    return status ? "OK" : status.error().message;
  }
  // 0, or errno.
  int Connect(const char* host, uint16_t port) {
    const int fd = NewSocket(AF_INET);
    open_.push_back(fd);
    return ConnectWith(fd, host, port);
  }
  static int ConnectWith(int fd, const char* host, uint16_t port) {
    const Endpoint endpoint(asio::ip::make_address(host), port);
    return ::connect(fd, endpoint.data(), static_cast<socklen_t>(endpoint.size())) == 0 ? 0 : errno;
  }

  const uint16_t port_;
  asio::io_context context_{1};
  ListenerLog log_;
  std::vector<ConnectionAddresses> accepted_;
  std::vector<int> open_;
  Listener listener_{context_, log_, [this](int fd, ConnectionAddresses addresses) {
                       open_.push_back(fd);
                       accepted_.push_back(std::move(addresses));
                     }};
};

TEST_F(ListenerTest, WhatIsTakenOutIsClosedAndWhatStaysIsLeftAlone) {
  ASSERT_EQ(Listen({kFirst, kSecond}, port_), "OK");
  ASSERT_EQ(Connect(kFirst, port_), 0);  // in the queue while the addresses change
  ASSERT_EQ(Connect(kSecond, port_), 0);
  ASSERT_EQ(Listen({kFirst}, port_), "OK");
  EXPECT_EQ(Connect(kSecond, port_), ECONNREFUSED);
  EXPECT_EQ(Connect(kFirst, port_), 0);
  context_.poll();
  ASSERT_EQ(accepted_.size(), 2u);
  EXPECT_EQ(accepted_[0].local, std::string(kFirst) + ":" + std::to_string(port_));
  EXPECT_TRUE(accepted_[0].peer.starts_with("127.0.0.1:"));
  ASSERT_EQ(Listen({}, port_), "OK");
  EXPECT_FALSE(listener_.ListensAnywhere());
  EXPECT_EQ(Connect(kFirst, port_), ECONNREFUSED);
}

TEST_F(ListenerTest, DeferredClientsWaitAndAreThenAccepted) {
  listener_.DeferAccepting();
  ASSERT_EQ(Listen({kFirst}, port_), "OK");
  ASSERT_EQ(Connect(kFirst, port_), 0);
  const auto busy = asio::make_work_guard(context_);
  context_.poll();
  EXPECT_TRUE(accepted_.empty());
  listener_.StartAccepting();
  listener_.StartAccepting();
  context_.poll();
  EXPECT_EQ(accepted_.size(), 1u);
}

TEST_F(ListenerTest, TheAdviceNamesTheParameterOfThePort) {
  Listener other(context_, log_, [](int fd, const ConnectionAddresses&) { ::close(fd); });
  ASSERT_EQ(Listen({kFirst}, port_), "OK");
  const Status taken =
      other.ListenTcp({.names = {kFirst}, .port = port_, .port_parameter = "metrics-port"});
  ASSERT_FALSE(taken);
  EXPECT_TRUE(taken.error().message.ends_with("choose another port ('metrics-port')"));
}

TEST_F(ListenerTest, AnAddressThatCannotBeHadChangesNothing) {
  ASSERT_EQ(Listen({kFirst}, port_), "OK");
  EXPECT_EQ(Listen({kSecond, kNotHere}, port_),
            "could not listen on 192.0.2.1:" + std::to_string(port_) +
                ": Cannot assign requested address");
  EXPECT_EQ(Connect(kSecond, port_), ECONNREFUSED);
  EXPECT_EQ(Connect(kFirst, port_), 0);
  Listener other(context_, log_, [](int fd, const ConnectionAddresses&) { ::close(fd); });
  const uint16_t taken = FreePort();
  ASSERT_TRUE(other.ListenTcp({.names = {kFirst}, .port = taken}));
  EXPECT_TRUE(Listen({kFirst}, taken).ends_with("Address already in use"));
  EXPECT_EQ(Connect(kFirst, port_), 0);
  EXPECT_EQ(Listen({std::string("-") + kNotHere, kFirst}, port_), "OK");
  context_.poll();
  EXPECT_EQ(accepted_.size(), 2u);
  EXPECT_TRUE(log_.lines.empty());
}

TEST_F(ListenerTest, ANameStandsForAnIPv4Address) {
  ASSERT_EQ(Listen({"localhost"}, port_), "OK");
  EXPECT_EQ(Connect(kFirst, port_), 0);
}

TEST_F(ListenerTest, AnyAddressIsInTheWayOfEachOfItsFamily) {
  const auto at = [](const char* address, uint16_t port) {
    return Endpoint(asio::ip::make_address(address), port);
  };
  EXPECT_TRUE(InTheWay(at("0.0.0.0", 1), at("127.0.0.1", 1)));
  EXPECT_TRUE(InTheWay(at("127.0.0.1", 1), at("0.0.0.0", 1)));
  EXPECT_TRUE(InTheWay(at("::", 1), at("::1", 1)));
  EXPECT_FALSE(InTheWay(at("::", 1), at("127.0.0.1", 1)));
  EXPECT_FALSE(InTheWay(at("0.0.0.0", 1), at("127.0.0.1", 2)));
  EXPECT_FALSE(InTheWay(at("127.0.0.2", 1), at("127.0.0.1", 1)));
}

TEST_F(ListenerTest, TheUnixSocketStaysWhileTcpAddressesChange) {
  const fs::path path =
      fs::temp_directory_path() / ("holdfast-listener-" + std::to_string(::getpid()));
  ASSERT_TRUE(listener_.ListenUnix({.path = path, .permissions = 0600}));
  EXPECT_EQ(fs::status(path).permissions(), fs::perms::owner_read | fs::perms::owner_write);
  ASSERT_EQ(Listen({kFirst}, port_), "OK");
  ASSERT_EQ(Listen({}, port_), "OK");
  EXPECT_TRUE(listener_.ListensAnywhere());
  sockaddr_un name{};
  name.sun_family = AF_UNIX;
  path.string().copy(name.sun_path, sizeof(name.sun_path) - 1);
  open_.push_back(NewSocket(AF_UNIX));
  EXPECT_EQ(::connect(open_.back(), reinterpret_cast<const sockaddr*>(&name), sizeof(name)), 0);
  context_.poll();
  ASSERT_EQ(accepted_.size(), 1u);
  EXPECT_EQ(accepted_[0].peer, path.string() + ":0");
  listener_.Close();
  EXPECT_FALSE(fs::exists(path));
}

// So that a web server's user may connect, who is in that group.
TEST_F(ListenerTest, TheUnixSocketHasTheGroupThatIsWanted) {
  const std::string path =
      fs::temp_directory_path() / ("holdfast-listener-" + std::to_string(::getpid()));
  const Status refused = listener_.ListenUnix({.path = path, .group = "no such group"});
  ASSERT_FALSE(refused);
  EXPECT_TRUE(refused.error().message.ends_with("there is no group 'no such group'"));
  EXPECT_FALSE(fs::exists(path));
  const group* wanted = ::getgrgid(::getegid());
  if (::geteuid() == 0) wanted = ::getgrnam("daemon");  // who is root may give it to any
  if (wanted == nullptr) return;                        // it has no name
  const gid_t id = wanted->gr_gid;
  ASSERT_TRUE(listener_.ListenUnix({.path = path, .group = wanted->gr_name}));
  struct stat made{};
  ASSERT_EQ(::stat(path.c_str(), &made), 0);
  EXPECT_EQ(made.st_gid, id);
  listener_.Close();
}

TEST_F(ListenerTest, WithoutAFreeFileItSaysSoOnceAndTriesAgainLater) {
  ASSERT_EQ(Listen({kFirst}, port_), "OK");
  const int client = NewSocket(AF_INET);
  if (client < 0) FAIL() << "cannot make a socket";
  open_.push_back(client);
  // UBSan needs free descriptors when it first checks a virtual call, so these are made beforehand.
  asio::steady_timer timer(context_, std::chrono::seconds(0));
  timer.async_wait([](asio::error_code) {});
  context_.poll();
  Logger& logger = log_;
  logger.Write(LogLevel::kDebug, "");
  log_.lines.clear();
  rlimit before{};
  ASSERT_EQ(::getrlimit(RLIMIT_NOFILE, &before), 0);
  const int next = ::dup(client);
  if (next < 0) FAIL() << "cannot duplicate the socket";
  ::close(next);
  const rlimit full{.rlim_cur = static_cast<rlim_t>(next), .rlim_max = before.rlim_max};
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &full), 0);
  const int connected = ConnectWith(client, kFirst, port_);
  size_t handled = 0;
  for (int i = 0; i < 1000; ++i) handled += context_.poll();
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &before), 0);
  ASSERT_EQ(connected, 0);
  EXPECT_LT(handled, 100u);
  ASSERT_EQ(log_.lines.size(), 1u);
  EXPECT_EQ(log_.lines[0], "Accepting client connection: Too many open files");
  while (accepted_.empty()) context_.run_one();
}

}  // namespace
}  // namespace holdfast::server
