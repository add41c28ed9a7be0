#include "server/net/peer/tunnel_server.h"

#include <algorithm>
#include <cstdint>

#include "holdfast/check.h"
#include "server/net/peer/peer_stream.h"

namespace holdfast::server {

void TunnelServer::Accept(int fd, const std::string& peer_address,
                          const std::shared_ptr<const tls::Context>& tls) {
  LimitHandshakes();
  const auto connect = [&](PeerStream::Callbacks callbacks) {
    return PeerStream::Accept(context_, tls, fd, std::move(callbacks), kTunnelMark);
  };
  Tunnel::Callbacks callbacks{
      .on_twin =
          [this, fd, peer_address](Tunnel& tunnel, uint64_t twin) {
            on_twin_(std::make_unique<TunnelSocket>(tunnel.shared_from_this(), twin, fd),
                     peer_address);
          },
      .on_closed = [this, peer_address](
                       Tunnel& tunnel,
                       const std::string& reason) { OnClosed(tunnel, peer_address, reason); }};
  tunnels_.push_back(
      {.tunnel = std::make_shared<Tunnel>(context_, connect, std::move(callbacks)), .fd = fd});
}

// The oldest handshake makes room, so that idle ones cannot keep peers out.
void TunnelServer::LimitHandshakes() {
  constexpr std::ptrdiff_t kMostTunnelHandshakes = 256;
  const auto in_handshake = [](const Accepted& accepted) { return !accepted.tunnel->has_opened(); };
  if (std::ranges::count_if(tunnels_, in_handshake) >= kMostTunnelHandshakes)
    Erase(*std::ranges::find_if(tunnels_, in_handshake)->tunnel);
}

void TunnelServer::CloseFinished(LingeringSockets& lingering) {
  for (const Accepted& accepted : std::vector(tunnels_)) {
    if (accepted.tunnel->has_opened() && accepted.tunnel->HasOutput()) continue;
    if (accepted.tunnel->has_opened()) lingering.KeepIfSending(accepted.fd);
    Erase(*accepted.tunnel);
  }
}

// A follower closes tunnels routinely, so their mere end is not worth a line.
void TunnelServer::OnClosed(const Tunnel& tunnel, const std::string& peer_address,
                            const std::string& reason) {
  const bool failed =
      tunnel.has_opened() ? reason == kInvalidTunnelFrame : reason.starts_with(kTlsFailure);
  if (failed && failure_log_.Due()) {
    store_.core().Report(LogLevel::kWarning,
                         "Closed a cluster connection from " + peer_address + ": " + reason);
  }
  Erase(tunnel);
}

void TunnelServer::Erase(const Tunnel& tunnel) {
  const auto place = std::ranges::find(
      tunnels_, &tunnel, [](const Accepted& accepted) { return accepted.tunnel.get(); });
  HF_CHECK(place != tunnels_.end());
  tunnels_.erase(place);
  HF_CHECK(count_.fetch_sub(1, std::memory_order_relaxed) > 0);
}

}  // namespace holdfast::server
