// The leader's side of tunnels: it owns those that one I/O thread has accepted, and passes each new
// twin on. The EventLoop owns it, and only its thread uses it. A failed handshake is logged.
#pragma once

#include <asio/io_context.hpp>
#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "engine/store.h"
#include "server/net/lingering_sockets.h"
#include "server/net/peer/tunnel.h"
#include "server/net/peer/tunnel_socket.h"
#include "server/net/reminder.h"
#include "server/tls/context.h"

namespace holdfast::server {

class TunnelServer {
 public:
  using OnTwin =
      std::function<void(std::unique_ptr<TunnelSocket> socket, const std::string& peer_address)>;

  // `count` is decremented for each tunnel that ends.
  TunnelServer(Store& store, asio::io_context& context, std::atomic<size_t>& count, OnTwin on_twin)
      : store_(store), context_(context), count_(count), on_twin_(std::move(on_twin)) {}
  TunnelServer(const TunnelServer&) = delete;
  TunnelServer& operator=(const TunnelServer&) = delete;

  // Takes ownership of a nonblocking socket whose kTunnelMark has been read.
  void Accept(int fd, const std::string& peer_address,
              const std::shared_ptr<const tls::Context>& tls);
  void Flush() {
    for (const Accepted& accepted : tunnels_) accepted.tunnel->Flush();
  }
  // Closes the tunnels that have sent all their output. It may be called once no twin is left.
  void CloseFinished(LingeringSockets& lingering);
  bool empty() const { return tunnels_.empty(); }

 private:
  struct Accepted {
    std::shared_ptr<Tunnel> tunnel;
    int fd = -1;  // The tunnel owns it.
  };

  void LimitHandshakes();
  void OnClosed(const Tunnel& tunnel, const std::string& peer_address, const std::string& reason);
  void Erase(const Tunnel& tunnel);

  Store& store_;
  asio::io_context& context_;
  std::atomic<size_t>& count_;
  const OnTwin on_twin_;
  std::vector<Accepted> tunnels_;  // The oldest one comes first.
  Reminder failure_log_;
};

}  // namespace holdfast::server
