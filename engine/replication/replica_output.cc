#include "engine/replication/replica_output.h"

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <thread>
#include <utility>

#include "engine/commands/network.h"
#include "engine/core/core.h"
#include "holdfast/check.h"

namespace holdfast {
namespace {

std::unexpected<Error> ReplicaIsGone() {
  return MakeError(ErrorCode::kUnavailable, "the connection was closed");
}

}  // namespace

Result<size_t> ReplicaOutput::Write(const BlockRef& block, size_t start) {
  HF_CHECK(block && start < block->size);
  if (socket_ >= 0) return WriteToSocket(block, start);
  HF_CHECK(start == 0);
  return PassToConnection(block);
}

Result<size_t> ReplicaOutput::WriteToSocket(const BlockRef& block, size_t start) {
  // The socket outlives the connection, but nothing is sent after CLIENT KILL.
  bool connected = false;
  core_.clients().Visit(session_id_, [&connected](const commands::Session& session) {
    connected = !session.shared.Leaves();
  });
  if (!connected) return ReplicaIsGone();
  const std::string_view bytes = block->view().substr(start);
  const ssize_t sent = ::send(socket_, bytes.data(), bytes.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
  if (sent < 0) return errno == EAGAIN || errno == EINTR ? Result<size_t>(0) : ReplicaIsGone();
  core_.statistics().direct_output_bytes.fetch_add(static_cast<uint64_t>(sent),
                                                   std::memory_order_relaxed);
  return static_cast<size_t>(sent);
}

// The connection drops its reference to a large block when it has sent it. It copies a small block
// at once, and the copy counts against `maxmemory`, so few of those may wait.
Result<size_t> ReplicaOutput::PassToConnection(const BlockRef& block) {
  constexpr uint64_t kWindowBytes = 1 << 20;
  constexpr uint64_t kCopiedWindowBytes = 32 << 10;
  for (; !unsent_.empty() && !unsent_.front()->Shared(); unsent_.pop_front())
    unsent_bytes_ -= unsent_.front()->size;
  if (unsent_bytes_ >= kWindowBytes) return 0;
  bool passed = false;
  const bool connected = core_.clients().Visit(session_id_, [&](commands::Session& session) {
    commands::ClientConnection& connection = *session.connection;
    const uint64_t all = connection.OutputBytes();
    passed = all - std::min(all, connection.SharedOutputBytes()) < kCopiedWindowBytes;
    if (passed) connection.Push(block, 0);
  });
  if (!connected) return ReplicaIsGone();
  if (!passed) return 0;
  unsent_bytes_ += block->size;
  unsent_.push_back(block);
  pause_ = {};
  return block->size;
}

void ReplicaOutput::AwaitRoom() {
  constexpr std::chrono::microseconds kShortestPause{250};
  constexpr std::chrono::microseconds kLongestPause{20'000};
  if (socket_ >= 0) {
    pollfd room{.fd = socket_, .events = POLLOUT, .revents = 0};
    ::poll(&room, 1, static_cast<int>(commands::IoTimeout::kCheckInterval.count()));
    return;
  }
  pause_ = std::clamp(2 * pause_, kShortestPause, kLongestPause);
  std::this_thread::sleep_for(pause_);
}

void ReplicaOutput::Close() {
  if (socket_ >= 0) ::close(std::exchange(socket_, -1));
  unsent_.clear();
  unsent_bytes_ = 0;
}

}  // namespace holdfast
