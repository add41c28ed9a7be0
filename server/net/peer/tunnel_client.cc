#include "server/net/peer/tunnel_client.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace holdfast::server {
namespace {

class TunnelledStream final : public PeerStream, private TunnelListener {
 public:
  TunnelledStream(std::shared_ptr<Tunnel> tunnel, Callbacks callbacks)
      : tunnel_(std::move(tunnel)),
        callbacks_(std::make_shared<const Callbacks>(std::move(callbacks))),
        twin_(tunnel_->Open(*this)) {}
  ~TunnelledStream() override { tunnel_->Close(twin_); }
  TunnelledStream(const TunnelledStream&) = delete;
  TunnelledStream& operator=(const TunnelledStream&) = delete;

  bool open() const override { return tunnel_->has_opened() && !ended_; }
  std::string PeerName() const override { return tunnel_->PeerName(); }
  void Write(std::string_view bytes) override { tunnel_->Write(twin_, bytes); }
  void WriteShared(std::string_view bytes, std::shared_ptr<const void> owner) override {
    tunnel_->WriteShared(twin_, bytes, std::move(owner));
  }
  // The tunnel sends the output of all its twins together.
  void Flush() override {}
  uint64_t QueuedBytes() const override { return tunnel_->QueuedBytes(twin_); }
  void SetReadingPaused(bool paused) override {
    paused_ = paused;
    GiveCredit();
  }

 private:
  void GiveCredit() {
    if (!paused_) tunnel_->Consume(twin_, std::exchange(received_, 0));
  }

  // A callback may destroy this stream, so these methods share the callbacks during the call.
  void OnData(std::string_view bytes) override {
    received_ += bytes.size();
    GiveCredit();
    const std::shared_ptr<const Callbacks> callbacks = callbacks_;
    if (callbacks->on_data) callbacks->on_data(bytes);
  }
  void OnCredit() override {}
  void OnEnded(const std::string& reason) override {
    ended_ = true;
    const std::shared_ptr<const Callbacks> callbacks = callbacks_;
    if (callbacks->on_closed) callbacks->on_closed(reason);
  }

  const std::shared_ptr<Tunnel> tunnel_;
  const std::shared_ptr<const Callbacks> callbacks_;
  const uint64_t twin_;
  size_t received_ = 0;  // No credit has been given for these bytes.
  bool paused_ = false;
  bool ended_ = false;
};

}  // namespace

std::shared_ptr<Tunnel> DialTunnel(asio::io_context& context,
                                   const std::shared_ptr<const tls::Context>& tls,
                                   const commands::NodeAddress& address) {
  const auto connect = [&](PeerStream::Callbacks callbacks) {
    return PeerStream::Dial(context, tls, address.host, address.peer_port, kTunnelMark,
                            std::move(callbacks));
  };
  return std::make_shared<Tunnel>(context, connect, Tunnel::Callbacks{});
}

std::unique_ptr<PeerStream> OpenTunnelledStream(std::shared_ptr<Tunnel> tunnel,
                                                PeerStream::Callbacks callbacks) {
  return std::make_unique<TunnelledStream>(std::move(tunnel), std::move(callbacks));
}

std::shared_ptr<Tunnel> TunnelClient::TunnelTo(std::string_view group,
                                               const commands::LeaderView& leader) {
  if (const auto kept = tunnels_.find(group); kept != tunnels_.end()) {
    if (kept->second.IsWanted(leader)) return kept->second.tunnel;
    tunnels_.erase(kept);
  }
  const std::shared_ptr<const tls::Context> tls = peer_tls_ ? peer_tls_() : nullptr;
  if (tls == nullptr) return nullptr;
  std::shared_ptr<Tunnel> tunnel = DialTunnel(context_, tls, leader.address);
  tunnels_.emplace(group, Kept{.tunnel = tunnel, .peer = leader});
  return tunnel;
}

void TunnelClient::CheckLeaders(
    const std::function<commands::LeaderView(std::string_view group)>& leader_of) {
  std::erase_if(tunnels_,
                [&](const auto& kept) { return !kept.second.IsWanted(leader_of(kept.first)); });
}

// While no leader is known, the tunnel stays as long as it has twins. If the network is cut, they
// are soon given up. A new tunnel then recovers faster than TCP's retransmissions would.
bool TunnelClient::Kept::IsWanted(const commands::LeaderView& leader) const {
  if (!tunnel->TakesNewTwins()) return false;
  return leader.id == 0 ? tunnel.use_count() > 1
                        : leader.id == peer.id && leader.address == peer.address;
}

}  // namespace holdfast::server
