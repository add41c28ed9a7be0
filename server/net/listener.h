// Listening sockets: TCP addresses and a unix socket. Accepts on the thread that runs the context
// and hands each client's socket, nonblocking, to a function there. Owned by the Server.
//
// Any thread may change the TCP addresses while clients come: once that has returned, exactly the
// new ones are open, or those of before if one of them cannot be had. An error is one line that
// names the address.
#pragma once

#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/logger.h"
#include "holdfast/result.h"
#include "server/net/connection.h"
#include "server/net/reminder.h"
#include "server/net/unix_socket_file.h"

namespace holdfast::server {

struct TcpAddresses {
  std::vector<std::string> names;  // or addresses; "-" before one: may be missing; "*": any
  uint16_t port = 0;               // 0: none
  uint16_t tls_port = 0;           // the same, of clients that are marked so
  int backlog = 511;
  uint16_t plain_port = 0;  // This is `cluster-plain-port`, or 0.
  // Without this flag, the plain port uses TLS only if there is a `tls_port` and no `port`.
  bool plain_port_keeps_tls = false;
  // This parameter sets `port`. Unless it is empty, an error ends with advice for the operator.
  std::string_view port_parameter = {};
};

struct UnixAddress {
  std::string path;
  uint32_t permissions = 0;  // 0: as the umask has them
  std::string group = {};    // its name; empty: the process's
  int backlog = 511;
};

// While there is a listening socket at the one, none can be bound to the other.
bool InTheWay(const asio::ip::tcp::endpoint& a, const asio::ip::tcp::endpoint& b);

class Listener {
 public:
  using Accepted = std::function<void(int fd, ConnectionAddresses addresses)>;

  Listener(asio::io_context& context, Logger& logger, Accepted accepted)
      : context_(context), logger_(logger), accepted_(std::move(accepted)) {}
  ~Listener() { Close(); }
  Listener(const Listener&) = delete;
  Listener& operator=(const Listener&) = delete;

  Status ListenTcp(const TcpAddresses& addresses);
  // Like ListenTcp, but the system chooses a port that is free on all the addresses. It must be
  // called before any socket is open.
  Status ListenOnFreePort(TcpAddresses addresses);
  // Returns the port for plain TCP, or 0 if there is none.
  uint16_t port();
  bool PlainPortUsesTls();
  // Once. It stays until Close.
  Status ListenUnix(const UnixAddress& address);
  bool ListensAnywhere();
  // Called before listening. Clients can connect and send, but stay in the kernel's queue until
  // StartAccepting, which any thread may call, also repeatedly. Close disconnects them.
  void DeferAccepting();
  void StartAccepting();
  void Close();

 private:
  using Endpoint = asio::ip::tcp::endpoint;
  struct Socket;
  using Sockets = std::vector<std::shared_ptr<Socket>>;
  struct Wanted {
    Endpoint endpoint;
    bool optional = false;
  };
  struct Client {
    int fd = -1;  // -1: `error` says why there is none
    int error = 0;
    ConnectionAddresses addresses;
  };

  static Result<std::vector<Wanted>> Resolve(const TcpAddresses& addresses, uint16_t port);
  Result<uint16_t> OpenFreePort(const TcpAddresses& addresses);
  // These are called under the lock.
  Status OpenMissing(const std::vector<Wanted>& missing, const TcpAddresses& addresses,
                     const Sockets& leaving, Sockets& opened);
  void OpenAgain(int backlog);
  std::shared_ptr<Socket> Adopt(int fd);
  void Await(const std::shared_ptr<Socket>& socket);
  void Pause(const std::shared_ptr<Socket>& socket, int error);

  void OnReady(const std::shared_ptr<Socket>& socket);
  Client AcceptFrom(Socket& socket);

  asio::io_context& context_;
  Logger& logger_;
  const Accepted accepted_;
  std::mutex mutex_;  // guards the rest, and every use of a Socket
  bool deferred_ = false;
  Sockets tcp_;
  uint16_t tls_port_ = 0;  // of these
  uint16_t plain_port_ = 0;
  bool plain_port_uses_tls_ = false;
  std::shared_ptr<Socket> unix_;
  UnixSocketFile unix_file_;
  Reminder cannot_accept_;
};

}  // namespace holdfast::server
