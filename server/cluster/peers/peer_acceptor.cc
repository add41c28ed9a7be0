#include "server/cluster/peers/peer_acceptor.h"

#include <sys/socket.h>
#include <unistd.h>

#include <asio/posix/stream_descriptor.hpp>
#include <asio/post.hpp>
#include <cerrno>
#include <chrono>
#include <utility>

#include "server/cluster/peers/alarm.h"
#include "server/net/listener.h"

namespace holdfast::cluster {
namespace {

// After a failover, all clients of the followers open their twins at the same time.
constexpr int kPeerBacklog = 4096;
constexpr size_t kMostUnmarkedSockets = 512;
constexpr auto kMarkTimeout = std::chrono::seconds(5);

}  // namespace

struct PeerAcceptor::Unmarked {
  explicit Unmarked(asio::io_context& context) : descriptor(context), deadline(context) {}
  asio::posix::stream_descriptor descriptor;
  Alarm deadline;
  std::string peer_address;
};

PeerAcceptor::PeerAcceptor(asio::io_context& context, Logger& logger, Marked marked)
    : context_(context),
      marked_(std::move(marked)),
      listener_(std::make_shared<server::Listener>(
          context, logger, [this](int fd, server::ConnectionAddresses addresses) {
            OnSocket(fd, std::move(addresses.peer));
          })) {}

PeerAcceptor::~PeerAcceptor() {
  listener_->Close();
  // The listener must outlive those of its handlers that are already queued.
  asio::post(context_, [listener = std::move(listener_)] {});
}

Status PeerAcceptor::Listen(const std::vector<std::string>& bind, uint16_t port) {
  HF_TRY_STATUS(listener_->ListenTcp(
      {.names = bind, .port = port, .backlog = kPeerBacklog, .port_parameter = "cluster-port"}));
  if (listener_->ListensAnywhere()) return {};
  return MakeError(ErrorCode::kIoError,
                   "could not listen for other nodes: the machine has no address of bind; "
                   "check the parameter 'bind'");
}

void PeerAcceptor::OnSocket(int fd, std::string peer_address) {
  char mark = 0;
  if (::recv(fd, &mark, 1, 0) == 1) return marked_(mark, fd, std::move(peer_address));
  const auto socket = std::make_shared<Unmarked>(context_);
  asio::error_code error;
  socket->descriptor.assign(fd, error);
  if (error) {
    ::close(fd);
    return;
  }
  // The oldest socket makes room, so that idle ones cannot keep peers out.
  if (unmarked_.size() >= kMostUnmarkedSockets) unmarked_.erase(unmarked_.begin());
  const uint64_t number = next_number_++;
  unmarked_.emplace(number, socket);
  socket->peer_address = std::move(peer_address);
  socket->deadline.Set(kMarkTimeout, [this, number] { unmarked_.erase(number); });
  AwaitMark(number, socket);
}

void PeerAcceptor::AwaitMark(uint64_t number, const std::shared_ptr<Unmarked>& socket) {
  socket->descriptor.async_wait(
      asio::posix::stream_descriptor::wait_read,
      [this, number, weak = std::weak_ptr(socket)](asio::error_code error) {
        if (const auto waiting = weak.lock(); waiting && !error) OnReadable(number, waiting);
      });
}

void PeerAcceptor::OnReadable(uint64_t number, const std::shared_ptr<Unmarked>& socket) {
  char mark = 0;
  const ssize_t read = ::recv(socket->descriptor.native_handle(), &mark, 1, 0);
  if (read < 0 && (errno == EAGAIN || errno == EINTR)) return AwaitMark(number, socket);
  unmarked_.erase(number);
  if (read == 1) marked_(mark, socket->descriptor.release(), std::move(socket->peer_address));
}

}  // namespace holdfast::cluster
