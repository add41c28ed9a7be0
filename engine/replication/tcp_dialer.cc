#include "engine/replication/tcp_dialer.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <optional>
#include <string>
#include <system_error>

#include "engine/support/host_lookup.h"
#include "engine/support/uninherited_socket.h"

namespace holdfast {
namespace {

using AddressList = std::shared_ptr<addrinfo>;

std::unexpected<Error> SocketError(int error) {
  return MakeError(ErrorCode::kUnavailable, std::generic_category().message(error));
}

// Calls `ready` with a time to wait until it returns true or the timeout has run out.
template <typename Ready>
Status WaitWithin(const commands::IoTimeout& io_timeout, const Ready& ready) {
  const auto deadline = std::chrono::steady_clock::now() + io_timeout.timeout;
  while (!ready(std::min(io_timeout.timeout, commands::IoTimeout::kCheckInterval))) {
    if (!io_timeout.keep_going()) return MakeError(ErrorCode::kUnavailable, "cancelled");
    if (std::chrono::steady_clock::now() >= deadline) return SocketError(ETIMEDOUT);
  }
  return {};
}

bool IsNumericHost(const std::string& host) {
  in6_addr parsed{};
  return ::inet_pton(AF_INET, host.c_str(), &parsed) == 1 ||
         ::inet_pton(AF_INET6, host.c_str(), &parsed) == 1;
}

Result<AddressList> ParseAddress(const std::string& host, uint16_t port) {
  addrinfo hints{};
  hints.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const int error = ::getaddrinfo(host.c_str(), std::to_string(port).c_str(), &hints, &found);
  if (error != 0) return MakeError(ErrorCode::kUnavailable, ::gai_strerror(error));
  return AddressList(found, ::freeaddrinfo);
}

// The old address of a deleted name is not used. Another server may have it by now, and would then
// replace the data of a replica or receive the keys of MIGRATE.
Result<HostLookup::Addresses> ResolveHost(const std::string& host,
                                          const commands::IoTimeout& io_timeout) {
  constexpr std::chrono::milliseconds kLongestWaitForKnownHost{2000};
  if (IsNumericHost(host)) return HostLookup::Addresses{host};
  const HostLookup lookup(
      host, {.fallback_after = std::min(io_timeout.timeout / 2, kLongestWaitForKnownHost)});
  std::optional<Result<HostLookup::Addresses>> result;
  HF_TRY_STATUS(WaitWithin(io_timeout, [&](std::chrono::milliseconds wait) {
    result = lookup.Await(wait);
    return result.has_value();
  }));
  return std::move(result).value_or(SocketError(ETIMEDOUT));
}

Status ConnectSocket(const Socket& socket, const addrinfo& address,
                     const commands::IoTimeout& io_timeout) {
  if (socket.fd() < 0) return SocketError(errno);
  const int on = 1;
  ::setsockopt(socket.fd(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
  ::setsockopt(socket.fd(), SOL_SOCKET, SO_KEEPALIVE, &on, sizeof(on));
  if (::connect(socket.fd(), address.ai_addr, address.ai_addrlen) == 0) return {};
  if (errno != EINPROGRESS) return SocketError(errno);
  HF_TRY_STATUS(socket.Await(Socket::Event::kWritable, io_timeout));
  int error = 0;
  socklen_t size = sizeof(error);
  if (::getsockopt(socket.fd(), SOL_SOCKET, SO_ERROR, &error, &size) != 0) error = errno;
  if (error != 0) return SocketError(error);
  return {};
}

class TcpLink final : public commands::Link {
 public:
  explicit TcpLink(Socket socket) : socket_(std::move(socket)) {}

  Result<size_t> Read(std::span<char> room, std::chrono::milliseconds wait) override {
    if (wait.count() > 0 && !socket_.Poll(Socket::Event::kReadable, wait)) return 0;
    const ssize_t read = ::recv(socket_.fd(), room.data(), room.size(), 0);
    if (read > 0) return static_cast<size_t>(read);
    if (read == 0) return MakeError(ErrorCode::kUnavailable, "the connection was closed");
    if (errno == EAGAIN || errno == EINTR) return 0;
    return SocketError(errno);
  }

  Status Write(std::string_view bytes, const commands::IoTimeout& io_timeout) override {
    while (!bytes.empty()) {
      const ssize_t sent = ::send(socket_.fd(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
      if (sent >= 0) {
        bytes.remove_prefix(static_cast<size_t>(sent));
      } else if (errno == EAGAIN || errno == EINTR) {
        HF_TRY_STATUS(socket_.Await(Socket::Event::kWritable, io_timeout));
      } else {
        return SocketError(errno);
      }
    }
    return {};
  }

  int FileDescriptor() const override { return socket_.fd(); }

 private:
  Socket socket_;
};

}  // namespace

Result<Socket> Socket::Connect(const commands::Endpoint& endpoint,
                               const commands::IoTimeout& io_timeout) {
  const HostLookup::Addresses hosts = HF_TRY(ResolveHost(endpoint.host, io_timeout));
  Error last{ErrorCode::kUnavailable, "the host has no address"};
  for (const std::string& host : hosts) {
    const AddressList address = HF_TRY(ParseAddress(host, endpoint.port));
    Socket socket(OpenUninheritedSocket([&address] {
      return ::socket(address->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    }));
    const Status connected = ConnectSocket(socket, *address, io_timeout);
    if (connected) return socket;
    last = connected.error();
  }
  return std::unexpected(std::move(last));
}

// A child that the host program has forked may hold a copy of the socket, and then a mere close
// would go unnoticed by the other side.
Socket::~Socket() {
  if (fd_ < 0) return;
  ::shutdown(fd_, SHUT_WR);
  ::close(fd_);
}

bool Socket::Poll(Event event, std::chrono::milliseconds wait) const {
  pollfd entry{.fd = fd_, .events = POLLIN, .revents = 0};
  if (event == Event::kWritable) entry.events = POLLOUT;
  return ::poll(&entry, 1, static_cast<int>(wait.count())) > 0;
}

Status Socket::Await(Event event, const commands::IoTimeout& io_timeout) const {
  return WaitWithin(io_timeout, [&](std::chrono::milliseconds wait) { return Poll(event, wait); });
}

Result<std::unique_ptr<commands::Link>> TcpDialer::Dial(const commands::Endpoint& endpoint,
                                                        bool tls,
                                                        const commands::IoTimeout& io_timeout) {
  if (tls) {
    return MakeError(ErrorCode::kUnsupported,
                     "an embedded store cannot open TLS connections: use holdfast-server");
  }
  if (!config_.Text("tls-expected-peer-name").empty()) {
    return MakeError(ErrorCode::kInvalidArgument,
                     "tls-expected-peer-name cannot be verified without TLS: set tls-replication "
                     "to yes (tls-cluster for MIGRATE, a rediss:// URL for an import), or remove "
                     "the name");
  }
  return std::make_unique<TcpLink>(HF_TRY(Socket::Connect(endpoint, io_timeout)));
}

}  // namespace holdfast
