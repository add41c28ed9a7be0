#include "server/net/listener.h"

#include <fmt/core.h>
#include <grp.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <asio/posix/stream_descriptor.hpp>
#include <asio/steady_timer.hpp>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <functional>
#include <iterator>
#include <utility>
#include <vector>

#include "engine/support/host_lookup.h"
#include "engine/support/uninherited_socket.h"
#include "holdfast/check.h"

namespace holdfast::server {
namespace {

// As in redis-server a name stands for an IPv4 address: ::1 comes first for localhost, and clients
// try 127.0.0.1. A node listens again whenever it reopens its store, even if no name server
// answers.
Result<asio::ip::address> ResolveOwnName(const std::string& host) {
  constexpr std::chrono::seconds kLongestWait{60};
  if (host.empty()) return asio::ip::address_v4::any();
  const auto found = HostLookup(host, {.accepts_deleted_name = true}).Await(kLongestWait);
  if (!found) return MakeError(ErrorCode::kUnavailable, "the name was not resolved in time");
  if (!*found) return std::unexpected(found->error());
  for (const std::string& text : **found) {
    asio::error_code error;
    asio::ip::address_v4 address = asio::ip::make_address_v4(text, error);
    if (!error) return address;
  }
  return MakeError(ErrorCode::kUnavailable, "the name has no IPv4 address");
}

using Endpoint = asio::ip::tcp::endpoint;

constexpr int kAcceptedInARow = 64;  // then others of the thread get their turn
constexpr auto kPauseAfterError = std::chrono::milliseconds(100);

Status Refuse(const std::string& what, const std::string& why) {
  return MakeError(ErrorCode::kIoError, fmt::format("could not listen on {}: {}", what, why));
}

// Returns the end of an error message. `error` is an errno, or 0 if no system call has failed.
std::string AdviceToListen(const TcpAddresses& addresses, int error) {
  const std::string_view port = addresses.port_parameter;
  // A lack of descriptors has nothing to do with the addresses.
  if (port.empty() || error == EMFILE || error == ENFILE) return {};
  if (error == EADDRINUSE) {
    return fmt::format(
        "; the port is in use by another process: stop that process, or choose another port ('{}')",
        port);
  }
  if (error == EADDRNOTAVAIL) return "; 'bind' must list only addresses that this machine has";
  if (error == EACCES)
    return fmt::format("; ports below 1024 require root privileges: choose another port ('{}')",
                       port);
  return fmt::format("; check the parameters 'bind' and '{}'", port);
}

std::string Text(const Endpoint& endpoint) {
  const std::string address = endpoint.address().to_string();
  return fmt::format(fmt::runtime(endpoint.address().is_v6() ? "[{}]:{}" : "{}:{}"), address,
                     endpoint.port());
}

// -1, with errno as it was.
int CloseFailed(int fd) {
  const int error = errno;
  ::close(fd);
  errno = error;
  return -1;
}

int NewSocket(int family) {
  return OpenUninheritedSocket(
      [family] { return ::socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0); });
}

int AcceptSocket(int listening, sockaddr* peer, socklen_t* size) {
  const auto accept = [&] {
    return ::accept4(listening, peer, size, SOCK_NONBLOCK | SOCK_CLOEXEC);
  };
  return OpenUninheritedSocket(std::cref(accept));  // A reference needs no allocation.
}

// The listening socket, or -1 with errno.
int OpenTcp(const Endpoint& endpoint, int backlog) {
  const int fd = NewSocket(endpoint.protocol().family());
  if (fd < 0) return fd;
  const int on = 1;
  const bool is_v6 = endpoint.address().is_v6();
  const bool open = ::setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) == 0 &&
                    (!is_v6 || ::setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof(on)) == 0) &&
                    ::bind(fd, endpoint.data(), static_cast<socklen_t>(endpoint.size())) == 0 &&
                    ::listen(fd, backlog) == 0;
  return open ? fd : CloseFailed(fd);
}

constexpr gid_t kOfProcess = static_cast<gid_t>(-1);  // chown() leaves it as it is

Result<gid_t> GroupOf(const UnixAddress& address) {
  if (address.group.empty()) return kOfProcess;
  group found{};
  group* result = nullptr;
  std::vector<char> names(size_t{1} << 16);  // of its members
  ::getgrnam_r(address.group.c_str(), &found, names.data(), names.size(), &result);
  if (result != nullptr) return found.gr_gid;
  return std::unexpected(
      Refuse(address.path, fmt::format("there is no group '{}'", address.group)).error());
}

// Nobody can connect before listen(2): the permissions are right from the first client on.
int OpenUnix(const UnixAddress& address, gid_t group) {
  const int fd = NewSocket(AF_UNIX);
  if (fd < 0) return fd;
  sockaddr_un name{};
  name.sun_family = AF_UNIX;
  address.path.copy(name.sun_path, sizeof(name.sun_path) - 1);
  if (::bind(fd, reinterpret_cast<const sockaddr*>(&name), sizeof(name)) != 0)
    return CloseFailed(fd);
  const bool open =
      ::chown(address.path.c_str(), static_cast<uid_t>(-1), group) == 0 &&
      (address.permissions == 0 || ::chmod(address.path.c_str(), address.permissions) == 0) &&
      ::listen(fd, address.backlog) == 0;
  if (open) return fd;
  const int failed = CloseFailed(fd);
  const int error = errno;
  ::unlink(address.path.c_str());
  errno = error;
  return failed;
}

// As redis-server: the machine need not have every family, nor an address that is marked so.
bool MayBeMissing(int error, bool optional) {
  switch (error) {
    case EADDRNOTAVAIL:
      return optional;
    case EAFNOSUPPORT:
    case EPFNOSUPPORT:
    case EPROTONOSUPPORT:
    case ESOCKTNOSUPPORT:
    case ENOPROTOOPT:
      return true;
    default:
      return false;
  }
}

}  // namespace

bool InTheWay(const Endpoint& a, const Endpoint& b) {
  return a.port() == b.port() && a.protocol() == b.protocol() &&
         (a.address() == b.address() || a.address().is_unspecified() ||
          b.address().is_unspecified());
}

struct Listener::Socket {
  explicit Socket(asio::io_context& context) : descriptor(context), pause(context) {}
  void Close() {
    // A forked child may hold a copy of the socket, which would keep accepting connections.
    if (descriptor.is_open()) ::shutdown(descriptor.native_handle(), SHUT_RDWR);
    asio::error_code ignored;
    descriptor.close(ignored);
    pause.cancel();
  }
  asio::posix::stream_descriptor descriptor;
  asio::steady_timer pause;  // after an error
  Endpoint endpoint;         // of a TCP socket
  bool is_unix = false;
};

Result<std::vector<Listener::Wanted>> Listener::Resolve(const TcpAddresses& addresses,
                                                        uint16_t port) {
  std::vector<Wanted> wanted;
  if (port == 0) return wanted;
  for (const std::string& name : addresses.names) {
    const bool optional = name.starts_with('-');
    std::string host = optional ? name.substr(1) : name;
    if (host == "*") host = "0.0.0.0";
    if (host == "::*") host = "::";
    asio::error_code error;
    const asio::ip::address address = asio::ip::make_address(host, error);
    if (!error) {
      wanted.push_back({Endpoint(address, port), optional});
      continue;
    }
    const Result<asio::ip::address> found = ResolveOwnName(host);
    if (found) {
      wanted.push_back({Endpoint(*found, port), optional});
    } else if (!optional) {
      return MakeError(ErrorCode::kIoError,
                       fmt::format("could not listen on {}: {}{}", host, found.error().message,
                                   AdviceToListen(addresses, 0)));
    }
  }
  return wanted;
}

Status Listener::ListenTcp(const TcpAddresses& addresses) {
  std::vector<Wanted> missing = HF_TRY(Resolve(addresses, addresses.port));
  std::ranges::move(HF_TRY(Resolve(addresses, addresses.tls_port)), std::back_inserter(missing));
  std::ranges::move(HF_TRY(Resolve(addresses, addresses.plain_port)), std::back_inserter(missing));
  const std::lock_guard lock(mutex_);
  Sockets staying;
  Sockets leaving = tcp_;
  std::erase_if(missing, [&](const Wanted& wanted) {
    const auto same = std::ranges::find(leaving, wanted.endpoint,
                                        [](const auto& socket) { return socket->endpoint; });
    if (same == leaving.end()) return false;
    staying.push_back(*same);
    leaving.erase(same);
    return true;
  });
  Sockets opened;
  if (Status status = OpenMissing(missing, addresses, leaving, opened); !status) {
    for (const auto& socket : opened) socket->Close();
    OpenAgain(addresses.backlog);
    return status;
  }
  for (const auto& socket : leaving) socket->Close();
  for (const auto& socket : opened) Await(socket);
  tls_port_ = addresses.tls_port;
  plain_port_ = addresses.plain_port;
  // The plain port must not be a way around TLS.
  plain_port_uses_tls_ =
      addresses.plain_port_keeps_tls || (addresses.port == 0 && addresses.tls_port != 0);
  tcp_ = std::move(staying);
  tcp_.insert(tcp_.end(), opened.begin(), opened.end());
  return {};
}

// The port that is free on the first address may be taken on another, so there are several tries.
Status Listener::ListenOnFreePort(TcpAddresses addresses) {
  constexpr int kTries = 16;
  Status listening;
  for (int i = 0; i < kTries; ++i) {
    addresses.port = HF_TRY(OpenFreePort(addresses));
    listening = ListenTcp(addresses);
    if (listening) break;
    Close();
  }
  return listening;
}

// Listens on the first address that the machine has. The socket stays open, so that no other
// process can take the port.
Result<uint16_t> Listener::OpenFreePort(const TcpAddresses& addresses) {
  constexpr uint16_t kPlaceholder = 1;  // Resolve returns nothing for port 0.
  std::vector<Wanted> candidates = HF_TRY(Resolve(addresses, kPlaceholder));
  const std::lock_guard lock(mutex_);
  HF_CHECK(tcp_.empty() && unix_ == nullptr);
  for (Wanted& wanted : candidates) {
    wanted.endpoint.port(0);
    HF_TRY_STATUS(OpenMissing({wanted}, addresses, {}, tcp_));
    if (tcp_.empty()) continue;
    Socket& socket = *tcp_.front();
    auto size = static_cast<socklen_t>(socket.endpoint.capacity());
    HF_CHECK(::getsockname(socket.descriptor.native_handle(), socket.endpoint.data(), &size) == 0);
    Await(tcp_.front());
    return socket.endpoint.port();
  }
  return MakeError(ErrorCode::kIoError, "could not listen: the machine has none of the addresses" +
                                            AdviceToListen(addresses, 0));
}

uint16_t Listener::port() {
  const std::lock_guard lock(mutex_);
  for (const auto& socket : tcp_) {
    const uint16_t port = socket->endpoint.port();
    if (port != tls_port_ && port != plain_port_) return port;
  }
  return 0;
}

bool Listener::PlainPortUsesTls() {
  const std::lock_guard lock(mutex_);
  return plain_port_uses_tls_;
}

// Who leaves is closed before only if it is in the way.
Status Listener::OpenMissing(const std::vector<Wanted>& missing, const TcpAddresses& addresses,
                             const Sockets& leaving, Sockets& opened) {
  for (const Wanted& wanted : missing) {
    for (const auto& socket : leaving) {
      if (InTheWay(socket->endpoint, wanted.endpoint)) socket->Close();
    }
    auto socket = Adopt(OpenTcp(wanted.endpoint, addresses.backlog));
    const int error = errno;  // Text() resets it.
    if (socket == nullptr && MayBeMissing(error, wanted.optional)) continue;
    if (socket == nullptr)
      return Refuse(Text(wanted.endpoint), std::strerror(error) + AdviceToListen(addresses, error));
    socket->endpoint = wanted.endpoint;
    opened.push_back(std::move(socket));
  }
  return {};
}

// What was closed to make room for addresses that could not be had.
void Listener::OpenAgain(int backlog) {
  for (auto& socket : tcp_) {
    if (socket->descriptor.is_open()) continue;
    const Endpoint endpoint = socket->endpoint;
    auto again = Adopt(OpenTcp(endpoint, backlog));
    if (again == nullptr) {
      const int error = errno;
      logger_.Write(LogLevel::kWarning, fmt::format("no longer listening on {}: {}", Text(endpoint),
                                                    std::strerror(error)));
      continue;
    }
    again->endpoint = endpoint;
    socket = std::move(again);
    Await(socket);
  }
  std::erase_if(tcp_, [](const auto& socket) { return !socket->descriptor.is_open(); });
}

Status Listener::ListenUnix(const UnixAddress& address) {
  const gid_t group = HF_TRY(GroupOf(address));
  HF_TRY_STATUS(UnixSocketFile::MakeRoom(address.path));
  const std::lock_guard lock(mutex_);
  unix_ = Adopt(OpenUnix(address, group));
  if (unix_ == nullptr) return Refuse(address.path, std::strerror(errno));
  unix_file_ = UnixSocketFile(address.path);
  unix_->is_unix = true;
  Await(unix_);
  return {};
}

// Null, with errno, if there is no socket or nobody can wait for it.
std::shared_ptr<Listener::Socket> Listener::Adopt(int fd) {
  if (fd < 0) return nullptr;
  auto socket = std::make_shared<Socket>(context_);
  asio::error_code error;
  socket->descriptor.assign(fd, error);
  if (!error) return socket;
  ::close(fd);
  errno = error.value();
  return nullptr;
}

bool Listener::ListensAnywhere() {
  const std::lock_guard lock(mutex_);
  return !tcp_.empty() || unix_ != nullptr;
}

void Listener::DeferAccepting() {
  const std::lock_guard lock(mutex_);
  HF_CHECK(tcp_.empty() && unix_ == nullptr);
  deferred_ = true;
}

void Listener::StartAccepting() {
  const std::lock_guard lock(mutex_);
  if (!std::exchange(deferred_, false)) return;
  for (const auto& socket : tcp_) Await(socket);
  if (unix_ != nullptr) Await(unix_);
}

void Listener::Close() {
  const std::lock_guard lock(mutex_);
  for (const auto& socket : tcp_) socket->Close();
  tcp_.clear();
  if (unix_ == nullptr) return;
  unix_->Close();
  unix_.reset();
  unix_file_.Remove();
}

void Listener::Await(const std::shared_ptr<Socket>& socket) {
  if (deferred_) return;
  socket->descriptor.async_wait(asio::posix::stream_descriptor::wait_read,
                                [this, socket](asio::error_code error) {
                                  if (!error) OnReady(socket);
                                });
}

// A client that cannot be accepted stays in the queue: the next try would come at once.
void Listener::Pause(const std::shared_ptr<Socket>& socket, int error) {
  if (cannot_accept_.Due()) {
    logger_.Write(LogLevel::kWarning,
                  fmt::format("Accepting client connection: {}", std::strerror(error)));
  }
  socket->pause.expires_after(kPauseAfterError);
  socket->pause.async_wait([this, socket](asio::error_code cancelled) {
    if (!cancelled) OnReady(socket);
  });
}

void Listener::OnReady(const std::shared_ptr<Socket>& socket) {
  int error = EAGAIN;
  for (int i = 0; i < kAcceptedInARow; ++i) {
    Client client = AcceptFrom(*socket);
    error = client.error;
    if (client.fd < 0) break;
    accepted_(client.fd, std::move(client.addresses));
  }
  const std::lock_guard lock(mutex_);
  if (!socket->descriptor.is_open()) return;
  const bool passes = error == 0 || error == EAGAIN || error == EINTR || error == ECONNABORTED;
  if (passes) return Await(socket);
  Pause(socket, error);
}

Listener::Client Listener::AcceptFrom(Socket& socket) {
  const std::lock_guard lock(mutex_);
  if (!socket.descriptor.is_open()) return {.error = EAGAIN, .addresses = {}};
  const int listening = socket.descriptor.native_handle();
  if (socket.is_unix) {
    const int fd = AcceptSocket(listening, nullptr, nullptr);
    const std::string address = unix_file_.path() + ":0";
    return {fd, fd < 0 ? errno : 0, {.peer = address, .local = address, .unix_socket = true}};
  }
  Endpoint peer;
  auto size = static_cast<socklen_t>(peer.capacity());
  const int fd = AcceptSocket(listening, peer.data(), &size);
  if (fd < 0) return {.error = errno, .addresses = {}};
  peer.resize(size);
  const int on = 1;
  static_cast<void>(::setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)));
  Endpoint local;
  size = static_cast<socklen_t>(local.capacity());
  if (::getsockname(fd, local.data(), &size) == 0) local.resize(size);
  const bool plain = socket.endpoint.port() == plain_port_;
  const bool tls = socket.endpoint.port() == tls_port_ || (plain && plain_port_uses_tls_);
  return {fd, 0, {.peer = Text(peer), .local = Text(local), .tls = tls, .plain_port = plain}};
}

}  // namespace holdfast::server
