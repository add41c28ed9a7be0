// What the tests of Listen share: a store on a simulated disk, a blocking client, and loopback
// ports that no other process can take.
#pragma once

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>

#include "holdfast/check.h"
#include "holdfast/db.h"
#include "holdfast/listen.h"
#include "tests/sim/simulated_file_system.h"
#include "tests/unit/engine/engine_fixture.h"
#include "tests/unit/engine/recording_logger.h"

namespace holdfast::engine_test {

// A stop that must deliver replies gets this long, so that a slow machine cannot fail the test.
inline constexpr std::chrono::minutes kPatientStop{2};
// SocketClient::Read returns this when the listener has closed the connection.
inline constexpr char kDisconnected[] = "(disconnected)";

inline sockaddr_in LoopbackAddress(uint16_t port, const char* host = "127.0.0.1") {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  HF_CHECK(::inet_pton(AF_INET, host, &address.sin_addr) == 1);
  return address;
}

// Returns -1 if the connection is refused.
template <typename Address>
int ConnectSocket(int family, const Address& address) {
  const int fd = ::socket(family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  HF_CHECK(fd >= 0);
  if (::connect(fd, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0) return fd;
  ::close(fd);
  return -1;
}

inline int ConnectTcp(uint16_t port, const char* host = "127.0.0.1") {
  return ConnectSocket(AF_INET, LoopbackAddress(port, host));
}

inline int ConnectUnix(const std::string& path) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  path.copy(address.sun_path, sizeof(address.sun_path) - 1);
  return ConnectSocket(AF_UNIX, address);
}

// Returns the process's sockets, epoll sets, timers and event descriptors. Files are left out,
// because the store's background threads open some for a moment.
inline std::set<int> SocketsAndEvents() {
  std::set<int> descriptors;
  for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fd")) {
    std::error_code closed;
    const std::string target = std::filesystem::read_symlink(entry, closed);
    if (target.starts_with("socket:") || target.starts_with("anon_inode:"))
      descriptors.insert(std::stoi(entry.path().filename()));
  }
  return descriptors;
}

// A port that is bound but does not listen. The system gives it to no other process, whereas a
// listener can still open it by its number.
class ReservedPort {
 public:
  ReservedPort() : fd_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    HF_CHECK(fd_ >= 0);
    const int on = 1;
    sockaddr_in address = LoopbackAddress(0);
    socklen_t size = sizeof(address);
    HF_CHECK(::setsockopt(fd_, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) == 0);
    HF_CHECK(::bind(fd_, reinterpret_cast<sockaddr*>(&address), size) == 0);
    HF_CHECK(::getsockname(fd_, reinterpret_cast<sockaddr*>(&address), &size) == 0);
    number_ = ntohs(address.sin_port);
  }
  ~ReservedPort() { ::close(fd_); }
  ReservedPort(const ReservedPort&) = delete;
  ReservedPort& operator=(const ReservedPort&) = delete;

  uint16_t number() const { return number_; }
  std::string text() const { return std::to_string(number_); }
  // From now on a listener cannot open the port.
  void Occupy() const { HF_CHECK(::listen(fd_, 1) == 0); }

 private:
  const int fd_;
  uint16_t number_ = 0;
};

// Sends inline commands and reads RESP2 replies, in the form of engine_test::Text.
class SocketClient {
 public:
  // Takes ownership of `fd`. With -1 the client behaves as a disconnected one.
  explicit SocketClient(int fd) : fd_(fd) {
    const timeval limit{.tv_sec = 60, .tv_usec = 0};
    if (fd_ >= 0) HF_CHECK(::setsockopt(fd_, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit)) == 0);
  }
  ~SocketClient() {
    if (fd_ >= 0) ::close(fd_);
  }
  SocketClient(const SocketClient&) = delete;
  SocketClient& operator=(const SocketClient&) = delete;

  int fd() const { return fd_; }
  // A failure shows in the next Read.
  void Send(const std::string& lines) const {
    const std::string bytes = lines + "\r\n";
    if (fd_ >= 0) static_cast<void>(::send(fd_, bytes.data(), bytes.size(), MSG_NOSIGNAL));
  }
  std::string Read() {
    while (!input_.contains("\r\n")) {
      if (!Receive()) return failure_;
    }
    const std::string line = Take(input_.find("\r\n"));
    if (line[0] != '$' && line[0] != '*') return line.substr(1);
    if (line[1] == '-') return "nil";
    const size_t size = std::stoul(line.substr(1));
    if (line[0] == '*') {
      std::string elements;
      for (size_t i = 0; i < size; ++i) elements.append(i == 0 ? "" : ",").append(Read());
      return elements;
    }
    while (input_.size() < size + 2) {
      if (!Receive()) return failure_;
    }
    return Take(size);
  }
  std::string Run(const std::string& line) {
    Send(line);
    return Read();
  }

 private:
  bool Receive() {
    if (fd_ < 0) return false;
    char bytes[16 << 10];
    ssize_t size = 0;
    do {
      size = ::recv(fd_, bytes, sizeof(bytes), 0);
    } while (size < 0 && errno == EINTR);
    if (size < 0 && errno == EAGAIN) failure_ = "(timeout)";
    if (size > 0) input_.append(bytes, static_cast<size_t>(size));
    return size > 0;
  }
  std::string Take(size_t size) {
    std::string text = input_.substr(0, size);
    input_.erase(0, size + 2);
    return text;
  }

  const int fd_;
  std::string input_;
  std::string failure_ = kDisconnected;
};

class ListenFixture : public testing::Test {
 protected:
  ListenFixture() { std::filesystem::create_directories(folder_); }
  ~ListenFixture() override {
    listening_.reset();
    db_.reset();
    std::filesystem::remove_all(folder_);
  }

  void Open(Settings settings = {}) {
    OpenWith({.directory = "/data", .settings = std::move(settings), .file_system = &disk_});
  }
  void OpenWith(Options options) {
    db_.reset();
    options.logger = &logger_;
    options.settings.emplace_back("aof-ring-size", "1mb");
    db_ = Must(Db::Open(options));
    session_ = db_->NewSession();
  }
  void Start(const ListenOptions& options = {.port = 0, .stop_timeout = kPatientStop}) {
    listening_ = Must(Listen(*db_, options));
  }
  // Returns the message with which Listen fails.
  std::string Refusal(const ListenOptions& options) {
    const auto listening = Listen(*db_, options);
    return listening ? "(listens)" : listening.error().message;
  }
  int Dial() const { return ConnectTcp(listening_->port()); }
  std::string Run(std::string_view line) { return Execute(*session_, line); }
  bool InfoHas(const std::string& field) { return Run("INFO").contains("\n" + field + "\r"); }

  template <typename T>
  static T Must(Result<T> result) {
    EXPECT_TRUE(result) << result.error().message;
    HF_CHECK(result.has_value());
    return std::move(*result);
  }

  const std::string folder_ = testing::TempDir() + "listen." + std::to_string(getpid());
  const std::string socket_path_ = folder_ + "/socket";
  sim::SimulatedFileSystem disk_;
  RecordingLogger logger_;
  std::unique_ptr<Db> db_;
  std::unique_ptr<DbSession> session_;
  std::unique_ptr<Listening> listening_;
};

}  // namespace holdfast::engine_test
