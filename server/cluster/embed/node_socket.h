// A client's end of a socket pair to its own node. It sends and receives at the same time, so a
// long pipeline cannot deadlock. One thread uses it at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "engine/embed/session_mailbox.h"
#include "holdfast/reply.h"
#include "server/cluster/embed/reply_reader.h"

namespace holdfast::cluster {

using Arguments = std::span<const std::string_view>;

class NodeSocket {
 public:
  // It takes ownership of `fd`.
  explicit NodeSocket(int fd) : fd_(fd) {}
  ~NodeSocket();
  NodeSocket(const NodeSocket&) = delete;
  NodeSocket& operator=(const NodeSocket&) = delete;

  // Adds a request to those that Receive sends.
  void Queue(Arguments args);
  // Returns the next reply or push. It returns nothing if the connection has ended, the deadline
  // has passed, or `wake_fd` is readable. That may be -1.
  std::optional<Reply> Receive(WaitDeadline until, int wake_fd = -1);
  // Sends one request and waits for its reply.
  std::optional<Reply> Call(std::initializer_list<std::string_view> args, WaitDeadline until);
  // Ends the connection, even if a forked child has a copy of the descriptor.
  void Shutdown() const;

  int fd() const { return fd_; }
  // Whether Receive has returned everything that will ever arrive.
  bool ended() const { return ended_; }
  uint64_t sent_bytes() const { return sent_bytes_; }

 private:
  void Send();
  void Read();
  bool Await(WaitDeadline until, int wake_fd);

  const int fd_;
  ReplyReader reader_;
  std::string output_;
  size_t output_offset_ = 0;
  uint64_t sent_bytes_ = 0;
  bool ended_ = false;
};

}  // namespace holdfast::cluster
