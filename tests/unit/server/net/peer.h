// The client's end of a connection to an I/O thread.
#pragma once

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include <string>
#include <string_view>
#include <vector>

#include "server/net/io_thread.h"

namespace holdfast::engine_test {

// What it waits for comes, or the test fails after a long while.
class Peer {
 public:
  explicit Peer(server::IoThread& thread) {
    int ends[2];
    EXPECT_EQ(::socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
    EXPECT_EQ(::fcntl(ends[1], F_SETFL, O_NONBLOCK), 0);
    const timeval limit{.tv_sec = 30, .tv_usec = 0};
    EXPECT_EQ(::setsockopt(ends[0], SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit)), 0);
    fd_ = ends[0];
    thread.Adopt(ends[1], {.peer = "", .local = "", .unix_socket = true});
  }
  ~Peer() { ::close(fd_); }
  Peer(const Peer&) = delete;
  Peer& operator=(const Peer&) = delete;

  void Send(std::string_view bytes) {
    EXPECT_EQ(::send(fd_, bytes.data(), bytes.size(), 0), static_cast<ssize_t>(bytes.size()));
  }
  void SendLines(const std::vector<std::string>& lines) {
    std::string bytes;
    for (const std::string& line : lines) bytes += line + "\r\n";
    Send(bytes);
  }
  // As many bytes as are expected; fewer if they do not come.
  std::string Receive(size_t bytes) {
    std::string received(bytes, '\0');
    size_t size = 0;
    while (size < bytes) {
      const ssize_t got = ::recv(fd_, received.data() + size, bytes - size, 0);
      if (got <= 0) break;
      size += static_cast<size_t>(got);
    }
    received.resize(size);
    return received;
  }
  void Expect(const std::string& replies) { EXPECT_EQ(Receive(replies.size()), replies); }
  bool HasInput() const {
    char byte = 0;
    return ::recv(fd_, &byte, 1, MSG_PEEK | MSG_DONTWAIT) > 0;
  }
  bool HasEnded() const {
    char byte = 0;
    return ::recv(fd_, &byte, 1, MSG_PEEK | MSG_DONTWAIT) == 0;
  }

 private:
  int fd_;
};

}  // namespace holdfast::engine_test
