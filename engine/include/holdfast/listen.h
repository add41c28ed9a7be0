// Lets an embedded store serve Redis clients beside its host program's own calls. Link the target
// holdfast::server.
//
//   auto listening = holdfast::Listen(*db, {.port = 6379});
//   if (!listening) return Fail(listening.error().message);
//
// TLS, the unix socket, passwords and client limits are settings of the Db. Listening installs no
// signal handler and changes no limit of the process.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "holdfast/db.h"
#include "holdfast/result.h"

namespace holdfast {

struct ListenOptions {
  // The addresses for `port` and for the setting tls-port, written as for the parameter `bind`. If
  // the list is empty, no TCP port is opened.
  std::vector<std::string> addresses = {"127.0.0.1"};
  // With 0 the system chooses a free port, which Listening::port returns.
  uint16_t port = 6379;
  // The number of I/O threads. All listeners of a store together may have 128.
  int threads = 1;
  // This is called when a client of this listener has sent SHUTDOWN. Without it, SHUTDOWN is
  // refused. It runs on a thread of its own and holds no lock, so it may use the store and destroy
  // the Listening and the Db. It must not throw.
  std::function<void()> on_shutdown = {};
  // If this is true, `port` is not opened, so that TCP clients must use tls-port.
  bool tls_only = false;
  // If this is true, neither a TCP port nor the unix socket is opened. Only Connect makes clients.
  bool socket_pairs_only = false;
  // The longest time for which a stop waits for running commands and for unsent replies.
  std::chrono::milliseconds stop_timeout = std::chrono::seconds(2);
};

// A running listener. Any thread may call its methods. Db::Close fails with kBusy while it exists.
// If the Db is destroyed first, that stops the listener, and this object can be destroyed later.
//
// After fork() the listener belongs to the parent. In the child, destroying it has no effect.
class Listening {
 public:
  // Stops accepting clients and reading requests, sends the remaining replies, disconnects the
  // clients and joins the threads. It also waits for a running on_shutdown, unless that function is
  // the caller. A command handler or a Logger must not destroy a Listening.
  virtual ~Listening() = default;
  // Returns the port for plain TCP, or 0 if there is none. CONFIG SET can change it.
  virtual uint16_t port() const = 0;
  // Returns one end of a new socket pair, whose other end is served as a local client. The socket
  // is blocking and close-on-exec, and the caller must close it.
  virtual Result<int> Connect() = 0;
};

// `db` must come from Db::Open. A store can have several listeners, but only one of them can have
// TCP addresses; a second one fails with kBusy. The unix socket is opened by the first listener
// that does not have socket_pairs_only. After an error the store is unchanged.
Result<std::unique_ptr<Listening>> Listen(Db& db, const ListenOptions& options = {});

}  // namespace holdfast
