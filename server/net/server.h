// The server: a store, its I/O threads and listeners, from start to an orderly stop. main() owns
// one, and so does each listener of an embedded store. It changes nothing that belongs to the whole
// process, such as limits or signal handlers.
#pragma once

#include <asio/io_context.hpp>
#include <asio/steady_timer.hpp>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "engine/config/config.h"
#include "holdfast/logger.h"
#include "holdfast/result.h"
#include "server/net/client_memory.h"
#include "server/net/host_program.h"
#include "server/net/io_thread.h"
#include "server/net/listener.h"
#include "server/net/reminder.h"
#include "server/net/tls_door.h"

namespace holdfast::server {

class LeaderProbe;
class SpareThread;

// What the owner of the process decides for a server.
struct ServerOptions {
  size_t io_threads = 1;
  // Returns true if a new client's socket is one of the descriptors that are kept for the store.
  std::function<bool(int fd)> is_spare_file = [](int) { return false; };
  // Until `bind` is changed, clients of all other addresses get an error that names the remedy.
  bool explains_default_bind = false;
  HostProgram* host = nullptr;  // This is null unless the store is embedded.
  bool tcp = true;              // Whether it listens on `port` and `tls-port`.
  bool any_port = false;        // Whether the system chooses the value of `port`.
  bool unix_socket = true;      // Whether it listens on `unixsocket`.
  // In a cluster, this returns the current TLS context for connections between nodes. Any thread
  // may call it. It is empty in a standalone server.
  std::function<std::shared_ptr<const tls::Context>()> peer_tls = nullptr;
  // In a cluster, this receives the reason why commands cannot be forwarded to the leader, or an
  // empty text once that has ended. It must not block.
  std::function<void(const std::string& problem)> on_forwarding_problem = nullptr;
  // The servers that are made from copies of these options share this.
  std::shared_ptr<KeptTlsRules> kept_tls = std::make_shared<KeptTlsRules>();
};

class Server {
 public:
  // All of these outlive the server. In main(), the server outlives the store's Close, because the
  // shutdown handler may call Stop until then.
  Server(Store& store, config::Config& config, Logger& logger, ServerOptions options);
  ~Server();
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  // The context of the thread that calls Run.
  asio::io_context& context() { return threads_[0]->context(); }

  // Called before Listen. Clients are left waiting until ReleaseClients, but at most for `longest`,
  // so that a store that loads quickly answers none of them with LOADING.
  void HoldClients(std::chrono::milliseconds longest);
  // Any thread.
  void ReleaseClients();
  // Opens the listening sockets. Nothing is served yet.
  Status Listen();
  // The first part of Run, for a caller that handles a failed start separately. It throws if the
  // system has no threads or files left.
  void StartThreads();
  // Serves on the calling thread and io-threads - 1 others until Stop. Whoever asked for that with
  // SHUTDOWN keeps the connection until the server is destroyed, and learns by its end that all is
  // done.
  void Run();
  // Any thread; also from a signal handler's context of Asio.
  void Stop();
  // Any thread. Nobody can connect any more, and the unix socket's file is gone.
  void StopListening();

  // An embedded store uses the next two methods instead of Run and Stop.
  // Serves on threads of its own. It throws as StartThreads does.
  void StartInBackground();
  // Closes the listening sockets, sends the remaining replies for at most `timeout`, disconnects
  // the clients and joins the threads.
  void Drain(std::chrono::milliseconds timeout);
  // After Drain, returns the sockets of the clients that sent SHUTDOWN, which the caller must
  // close. Otherwise they are closed with the server.
  std::vector<int> TakeShutdownSockets();

  // Any thread may call the remaining methods.
  bool ListensAnywhere() { return listener_->ListensAnywhere(); }
  uint16_t port() { return listener_->port(); }
  // Serves one end of a new socket pair as a local client, and returns the other end. With
  // `full_rights` the client has no user and may do everything, like an embedded session.
  Result<int> Connect(bool full_rights = false);
  // Takes ownership of a nonblocking socket from the peer port whose mark has been read. Once it
  // has shown a certificate of the cluster, it is served as a client (kTwinMark) or as a tunnel of
  // clients (kTunnelMark).
  void AdoptTwin(char mark, int fd, std::string peer_address);

 private:
  Status ListenTcp();
  bool HasMaxClients() const;
  void FollowConfig();
  Status RefuseIfFailed(std::string_view refusal, const Status& applied);
  Status ListenAgain(std::string_view refusal);
  void Accept(int fd, ConnectionAddresses addresses);
  bool RefusedAtTheDoor(int fd, const ConnectionAddresses& addresses);
  IoThread& LeastLoaded();
  TcpAddresses Addresses() const;
  Status ListenOnConfiguredAddresses();
  void KeepModeOfPlainPort();

  Store& store_;
  config::Config& config_;
  Logger& logger_;
  const ServerOptions options_;
  std::atomic<bool> serves_only_loopback_{false};
  ClientMemory client_memory_;
  const std::shared_ptr<TwinOutcomes> twin_outcomes_ = std::make_shared<TwinOutcomes>();
  std::vector<std::unique_ptr<IoThread>> threads_;
  std::unique_ptr<SpareThread> spare_;  // It is null if all threads always serve local clients.
  std::unique_ptr<LeaderProbe> leader_probe_;  // It exists only in a cluster.
  std::unique_ptr<TlsDoor> tls_;
  std::unique_ptr<Listener> listener_;
  std::optional<asio::steady_timer> hold_timer_;
  Reminder few_files_left_;
  std::vector<config::Subscription> subscriptions_;
  bool started_ = false;
  std::vector<std::thread> running_;
};

}  // namespace holdfast::server
