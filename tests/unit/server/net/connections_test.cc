// A server inside the test's process, and clients of it on a unix socket.
#include <gtest/gtest.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#include <filesystem>
#include <memory>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "engine/keyspace/locked_shards.h"
#include "engine/store.h"
#include "engine/system_clock.h"
#include "holdfast/check.h"
#include "server/net/protected_mode.h"
#include "server/net/server.h"
#include "tests/sim/simulated_file_system.h"

namespace holdfast::server {
namespace {

namespace fs = std::filesystem;

class Silence final : public Logger {
 public:
  void Write(LogLevel, std::string_view) override {}
};

class Client {
 public:
  explicit Client(const std::string& path) : fd_(::socket(AF_UNIX, SOCK_STREAM, 0)) {
    sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
    HF_CHECK(fd_ >= 0);
    HF_CHECK(path.size() < sizeof(address.sun_path));
    path.copy(address.sun_path, path.size());
    HF_CHECK(::connect(fd_, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0);
    // A bound for a server that does not answer, not for a slow machine.
    const timeval patience{.tv_sec = 60, .tv_usec = 0};
    HF_CHECK(::setsockopt(fd_, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience)) == 0);
  }
  ~Client() { ::close(fd_); }
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  void Send(std::string_view line) const {
    HF_CHECK(::send(fd_, line.data(), line.size(), 0) == static_cast<ssize_t>(line.size()));
  }
  // Until the server has taken what was sent.
  void AwaitRead() const {
    for (int unread = 1; unread != 0; std::this_thread::yield())
      HF_CHECK(::ioctl(fd_, TIOCOUTQ, &unread) == 0);
  }
  std::string Receive() const {
    char text[100];
    const ssize_t count = ::recv(fd_, text, sizeof(text), 0);
    return count > 0 ? std::string(text, static_cast<size_t>(count)) : "no answer";
  }
  std::string Ask(std::string_view line) const {
    Send(line);
    return Receive();
  }

 private:
  const int fd_;
};

class ConnectionsTest : public testing::Test {
 protected:
  ConnectionsTest() {
    fs::create_directories(folder_);
    const std::pair<std::string, std::string> settings[] = {
        {"port", "0"},
        {"unixsocket", socket()},
        {"appendonly", "no"},
        {"save", ""},
        {"eviction-action", "drop"},
        {"dir", folder_.string()},
        {"io-threads", std::to_string(kThreads)}};
    for (const auto& [name, value] : settings) {
      const std::string words[] = {value};
      HF_CHECK(config_.SetAtStart(name, words));
    }
    store_ = *Store::Open({.config = &config_,
                           .clock = &clock_,
                           .random = &random_,
                           .file_system = &disk_,
                           .in_memory = true});
    server_ =
        std::make_unique<Server>(*store_, config_, silence_, ServerOptions{.io_threads = kThreads});
    HF_CHECK(server_->Listen());
    running_ = std::thread([this] { server_->Run(); });
  }
  ~ConnectionsTest() override {
    server_->Stop();
    running_.join();
    HF_CHECK(store_->Close());
    server_.reset();
    store_.reset();
    fs::remove_all(folder_);
  }
  std::string socket() const { return (folder_ / "socket").string(); }

  static constexpr size_t kThreads = 4;
  const fs::path folder_ =
      fs::temp_directory_path() / ("holdfast-connections-" + std::to_string(getpid()));
  config::Config config_;
  SystemClock clock_;
  SystemRandom random_;
  sim::SimulatedFileSystem disk_;
  Silence silence_;
  std::unique_ptr<Store> store_;
  std::unique_ptr<Server> server_;
  std::thread running_;
};

// As many clients as there are I/O threads: each can be held up, and the others are served.
TEST_F(ConnectionsTest, AreDealtToAllIoThreads) {
  std::vector<std::unique_ptr<Client>> clients;
  for (size_t i = 0; i < kThreads; ++i) {
    clients.push_back(std::make_unique<Client>(socket()));
    ASSERT_EQ(clients.back()->Ask("PING\r\n"), "+PONG\r\n");
  }
  for (const auto& held_up : clients) {
    keyspace::LockedShards lock(store_->keyspace());
    lock.LockOne(*store_->keyspace().Handle(0, "key").shard);
    held_up->Send("GET key\r\n");
    held_up->AwaitRead();
    for (const auto& other : clients) {
      if (other == held_up) continue;
      ASSERT_EQ(other->Ask("PING\r\n"), "+PONG\r\n");
    }
    lock.Release();
    EXPECT_EQ(held_up->Receive(), "$-1\r\n");
  }
}

TEST_F(ConnectionsTest, AreOfThisMachineWhileNobodyNeedsAPassword) {
  const auto is_protected = [&](const char* peer) {
    return IsProtectedFrom({.peer = peer, .local = "10.0.0.1:6379"}, *store_);
  };
  EXPECT_TRUE(is_protected("10.0.0.2:50000"));
  EXPECT_TRUE(is_protected("[2001:db8::1]:50000"));
  EXPECT_FALSE(is_protected("127.0.0.1:50000"));
  EXPECT_FALSE(is_protected("[::1]:50000"));
  const config::Setting password[] = {{"requirepass", "secret"}};
  ASSERT_TRUE(config_.Set(password));
  EXPECT_FALSE(is_protected("10.0.0.2:50000"));
}

}  // namespace
}  // namespace holdfast::server
