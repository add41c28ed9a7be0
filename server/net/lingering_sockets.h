// Keeps TCP sockets open until their peers have acknowledged all output. If a socket is closed
// while it has unread input, the kernel resets the connection and discards the replies that it has
// not sent yet. The EventLoop owns this class, and uses it only while it drains.
#pragma once

#include <vector>

namespace holdfast::server {

class LingeringSockets {
 public:
  LingeringSockets() = default;
  ~LingeringSockets();
  LingeringSockets(const LingeringSockets&) = delete;
  LingeringSockets& operator=(const LingeringSockets&) = delete;

  // Keeps a duplicate of `fd` if it is a TCP socket with unacknowledged output.
  void KeepIfSending(int fd);
  void CloseFinished();
  bool empty() const { return sockets_.empty(); }

 private:
  std::vector<int> sockets_;
};

}  // namespace holdfast::server
