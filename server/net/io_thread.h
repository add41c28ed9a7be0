// One I/O thread, as other threads see it: they give it sockets and stop it. The work is done by an
// EventLoop, which exists only while Run executes.
//
// The Server owns it, and joins the thread before it destroys it.
#pragma once

#include <asio/io_context.hpp>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "server/net/client_memory.h"
#include "server/net/connection.h"
#include "server/net/connection_counts.h"
#include "server/net/forward/twin_outcomes.h"
#include "server/net/host_program.h"
#include "server/net/peer/peer_tls_source.h"
#include "server/net/poller.h"
#include "server/net/thread_mailbox.h"
#include "server/tls/channel.h"

namespace holdfast {
class Store;
}

namespace holdfast::server {

class EventLoop;
class SpareThread;

class IoThread {
 public:
  // This opens all descriptors that the thread needs, so that a shortage fails the start
  // with std::system_error. `host` is null unless the store is embedded.
  IoThread(Store& store, ClientMemory& client_memory, HostProgram* host = nullptr,
           PeerTlsSource peer_tls = nullptr,
           std::shared_ptr<TwinOutcomes> twin_outcomes = std::make_shared<TwinOutcomes>());
  ~IoThread();
  IoThread(const IoThread&) = delete;
  IoThread& operator=(const IoThread&) = delete;

  // This may be called before Run. `number` is that of this thread.
  void UseSpareThread(SpareThread& spare, size_t number) {
    spare_ = &spare;
    number_ = number;
  }
  // Makes the calling thread the I/O thread until Stop is called. It may be called once.
  void Run();
  // This may be called once Run has returned. The caller must close the sockets.
  std::vector<int> TakeShutdownSockets() { return std::exchange(shutdown_sockets_, {}); }

  // Any thread may call the remaining methods.
  void Stop();
  // Makes Run return once all replies have been sent, or at `deadline`. It may be called once.
  void Drain(std::chrono::steady_clock::time_point deadline);
  asio::io_context& context() { return context_; }
  // These two take ownership of a nonblocking socket.
  void Adopt(int fd, ConnectionAddresses addresses,
             std::unique_ptr<tls::Channel> channel = nullptr);
  void AdoptTunnel(int fd, std::string peer_address, std::shared_ptr<const tls::Context> tls);
  // The counts include adopted sockets that the thread has not seen yet. Twins are not clients.
  ConnectionCounts& counts() { return counts_; }
  size_t clients() const { return counts_.clients.load(std::memory_order_relaxed); }
  size_t connections() const { return clients() + counts_.twins.load(std::memory_order_relaxed); }
  size_t tunnels() const { return counts_.tunnels.load(std::memory_order_relaxed); }

 private:
  Store& store_;
  ClientMemory& client_memory_;
  HostProgram* const host_;
  const PeerTlsSource peer_tls_;
  const std::shared_ptr<TwinOutcomes> twin_outcomes_;
  asio::io_context context_{1};
  const std::shared_ptr<ThreadMailbox> mailbox_;
  Poller poller_;
  ConnectionCounts counts_;
  SpareThread* spare_ = nullptr;
  size_t number_ = 0;
  std::unique_ptr<EventLoop> loop_;
  // The sockets of clients that sent SHUTDOWN. They are closed last, so that whatever follows
  // `redis-cli shutdown` finds the port and the data directory free.
  std::vector<int> shutdown_sockets_;
};

}  // namespace holdfast::server
