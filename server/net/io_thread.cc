#include "server/net/io_thread.h"

#include <unistd.h>

#include <asio/post.hpp>
#include <utility>

#include "holdfast/check.h"
#include "holdfast/thread_name.h"
#include "server/net/event_loop.h"

namespace holdfast::server {
namespace {

// Closes a socket that was handed to a thread which stopped before it could take it.
class SocketInTransit {
 public:
  explicit SocketInTransit(int fd) : fd_(fd) {}
  SocketInTransit(SocketInTransit&& other) noexcept : fd_(other.Take()) {}
  SocketInTransit& operator=(SocketInTransit&&) = delete;
  ~SocketInTransit() {
    if (fd_ >= 0) ::close(fd_);
  }
  int Take() { return std::exchange(fd_, -1); }

 private:
  int fd_;
};

}  // namespace

IoThread::IoThread(Store& store, ClientMemory& client_memory, HostProgram* host,
                   PeerTlsSource peer_tls, std::shared_ptr<TwinOutcomes> twin_outcomes)
    : store_(store),
      client_memory_(client_memory),
      host_(host),
      peer_tls_(std::move(peer_tls)),
      twin_outcomes_(std::move(twin_outcomes)),
      mailbox_(std::make_shared<ThreadMailbox>()),
      poller_(context_, mailbox_->fd()) {}

IoThread::~IoThread() {
  for (const int fd : shutdown_sockets_) ::close(fd);
}

void IoThread::Run() {
  HF_CHECK(loop_ == nullptr);
  NameThisThread("io");
  loop_ = std::make_unique<EventLoop>(store_, client_memory_, context_, poller_, mailbox_, counts_,
                                      host_, peer_tls_, *twin_outcomes_);
  if (spare_ != nullptr) loop_->UseSpareThread(*spare_, number_);
  while (context_.run_one() != 0) loop_->RunBlockingWork();
  shutdown_sockets_ = loop_->CloseAll();
  loop_.reset();
}

void IoThread::Stop() { context_.stop(); }

void IoThread::Drain(std::chrono::steady_clock::time_point deadline) {
  asio::post(context_, [this, deadline] { loop_->Drain(deadline); });
}

void IoThread::Adopt(int fd, ConnectionAddresses addresses, std::unique_ptr<tls::Channel> channel) {
  HF_CHECK(fd >= 0);
  ConnectionCounts& counts = addresses.movable ? spare_->counts() : counts_;
  counts.Of(addresses).fetch_add(1, std::memory_order_relaxed);
  asio::post(context_, [this, socket = SocketInTransit(fd), addresses = std::move(addresses),
                        channel = std::move(channel)]() mutable {
    loop_->Open(socket.Take(), std::move(addresses), std::move(channel));
  });
}

void IoThread::AdoptTunnel(int fd, std::string peer_address,
                           std::shared_ptr<const tls::Context> tls) {
  HF_CHECK(fd >= 0);
  counts_.tunnels.fetch_add(1, std::memory_order_relaxed);
  asio::post(context_, [this, socket = SocketInTransit(fd), address = std::move(peer_address),
                        own_tls = std::move(tls)]() mutable {
    loop_->OpenTunnel(socket.Take(), address, own_tls);
  });
}

}  // namespace holdfast::server
