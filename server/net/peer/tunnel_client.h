// The follower's side of tunnels. The EventLoop owns a TunnelClient, and only its thread uses it.
#pragma once

#include <asio/io_context.hpp>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "engine/commands/cluster_node.h"
#include "server/net/peer/peer_stream.h"
#include "server/net/peer/peer_tls_source.h"
#include "server/net/peer/tunnel.h"

namespace holdfast::server {

// Whether the leader accepts tunnels, and transactions in the middle of a batch. A leader of
// version 0.3.0 needs a connection for each twin.
inline bool AcceptsTunnels(const commands::LeaderView& leader) {
  return leader.newest_level >= commands::kSharedSettingsLevel;
}

std::shared_ptr<Tunnel> DialTunnel(asio::io_context& context,
                                   const std::shared_ptr<const tls::Context>& tls,
                                   const commands::NodeAddress& address);

// Opens a twin in the tunnel, and returns it as a stream that needs no Flush. The stream calls only
// on_data and on_closed. A pause withholds credit, so up to kTunnelWindowBytes more may arrive.
std::unique_ptr<PeerStream> OpenTunnelledStream(std::shared_ptr<Tunnel> tunnel,
                                                PeerStream::Callbacks callbacks);

// Keeps the tunnels in which one I/O thread opens its twins, one for each group. A tunnel that it
// no longer keeps ends with its last twin.
class TunnelClient {
 public:
  TunnelClient(asio::io_context& context, PeerTlsSource peer_tls)
      : context_(context), peer_tls_(std::move(peer_tls)) {}

  // Dials a tunnel if necessary. Returns null if this node has no TLS context for its peers.
  std::shared_ptr<Tunnel> TunnelTo(std::string_view group, const commands::LeaderView& leader);
  // Lets go of the tunnels that do not lead to the leader of their group.
  void CheckLeaders(const std::function<commands::LeaderView(std::string_view group)>& leader_of);
  void Flush() {
    for (const auto& [group, kept] : tunnels_) kept.tunnel->Flush();
  }

 private:
  struct Kept {
    bool IsWanted(const commands::LeaderView& leader) const;

    std::shared_ptr<Tunnel> tunnel;
    commands::LeaderView peer;  // The tunnel was dialled for this leader.
  };

  asio::io_context& context_;
  const PeerTlsSource peer_tls_;
  std::map<std::string, Kept, std::less<>> tunnels_;
};

}  // namespace holdfast::server
