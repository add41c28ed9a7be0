#include "server/cluster/embed/node_socket.h"

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <climits>
#include <iterator>
#include <utility>

#include "aof/format/request_parser.h"

namespace holdfast::cluster {
namespace {

int PollTimeoutMs(WaitDeadline until) {
  if (!until) return -1;
  const auto left =
      std::chrono::ceil<std::chrono::milliseconds>(*until - std::chrono::steady_clock::now());
  return static_cast<int>(std::clamp<int64_t>(left.count(), 0, INT_MAX));
}

}  // namespace

NodeSocket::~NodeSocket() { ::close(fd_); }

void NodeSocket::Shutdown() const { ::shutdown(fd_, SHUT_RDWR); }

void NodeSocket::Queue(Arguments args) { aof::AppendRequest(output_, args); }

std::optional<Reply> NodeSocket::Receive(WaitDeadline until, int wake_fd) {
  while (!ended_) {
    Result<std::optional<Reply>> next = reader_.Next();
    if (next && *next) return *std::move(next);
    if (!next) {
      ended_ = true;
      break;
    }
    Send();
    if (!Await(until, wake_fd)) break;
    Read();
  }
  return std::nullopt;
}

std::optional<Reply> NodeSocket::Call(std::initializer_list<std::string_view> args,
                                      WaitDeadline until) {
  Queue({args.begin(), args.size()});
  return Receive(until);
}

// After an error the rest is dropped, but the replies that are on their way are still read.
void NodeSocket::Send() {
  constexpr size_t kKeptBytes = size_t{64} << 10;
  if (output_.empty()) return;
  const ssize_t sent = ::send(fd_, output_.data() + output_offset_, output_.size() - output_offset_,
                              MSG_DONTWAIT | MSG_NOSIGNAL);
  if (sent >= 0) {
    output_offset_ += static_cast<size_t>(sent);
    sent_bytes_ += static_cast<uint64_t>(sent);
    if (output_offset_ < output_.size()) return;
  } else if (errno == EAGAIN || errno == EINTR) {
    return;
  } else {
    ::shutdown(fd_, SHUT_WR);
  }
  output_.clear();
  output_offset_ = 0;
  if (output_.capacity() > kKeptBytes) output_.shrink_to_fit();
}

void NodeSocket::Read() {
  char bytes[16 << 10];
  const ssize_t count = ::recv(fd_, bytes, sizeof(bytes), MSG_DONTWAIT);
  if (count > 0) return reader_.Append({bytes, static_cast<size_t>(count)});
  ended_ = count == 0 || (errno != EAGAIN && errno != EINTR);
}

// Returns false if the wait was ended by the deadline or by `wake_fd`.
bool NodeSocket::Await(WaitDeadline until, int wake_fd) {
  pollfd watched[] = {{.fd = fd_, .events = POLLIN, .revents = 0},
                      {.fd = wake_fd, .events = POLLIN, .revents = 0}};
  if (!output_.empty()) watched[0].events |= POLLOUT;
  const int ready = ::poll(watched, std::size(watched), PollTimeoutMs(until));
  return ready < 0 || watched[0].revents != 0;
}

}  // namespace holdfast::cluster
