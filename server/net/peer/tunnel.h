// One end of a tunnel: a connection between two nodes that carries the bytes of many numbered
// twins. A twin sends only as much as it has credit for, so the tunnel is always read, and a twin
// that is not read delays no other. The twins that have output send one frame each in rotation.
//
// The owners of its twins share a tunnel, and only the thread that runs the context uses it. A
// frame that breaks the protocol ends the tunnel, which ends all of its twins.
#pragma once

#include <asio/io_context.hpp>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>

#include "server/net/peer/peer_output.h"
#include "server/net/peer/peer_stream.h"
#include "server/net/peer/tunnel_frames.h"
#include "server/net/peer/tunnel_listener.h"

namespace holdfast::server {

// A tunnel ends with this reason if its peer breaks the protocol.
inline constexpr std::string_view kInvalidTunnelFrame = "the peer has sent an invalid frame";

class Tunnel : public std::enable_shared_from_this<Tunnel> {
 public:
  using Connect = std::function<std::unique_ptr<PeerStream>(PeerStream::Callbacks)>;
  // Only the accepting end has these. They are called like the methods of a TunnelListener.
  struct Callbacks {
    // The peer has opened a twin. The callback must call Accept.
    std::function<void(Tunnel& tunnel, uint64_t twin)> on_twin = nullptr;
    // It follows the end of all twins.
    std::function<void(Tunnel& tunnel, const std::string& reason)> on_closed = nullptr;
  };

  // A tunnel must be owned by a shared_ptr. Destroying it closes the connection.
  Tunnel(asio::io_context& context, const Connect& connect, Callbacks callbacks);
  Tunnel(const Tunnel&) = delete;
  Tunnel& operator=(const Tunnel&) = delete;

  // Whether the TLS handshake has been completed.
  bool has_opened() const { return has_opened_; }
  std::string PeerName() const { return stream_ == nullptr ? std::string() : stream_->PeerName(); }
  bool TakesNewTwins() const { return stream_ != nullptr && !retired_; }
  // The present twins go on, but new ones should use another tunnel.
  void Retire() { retired_ = true; }
  bool HasOutput() const;
  // Sends what is due now. Otherwise that happens in a later handler of the context.
  void Flush();

  // The dialling end opens a twin, even before the handshake, and gets its number.
  uint64_t Open(TunnelListener& listener);
  void Accept(uint64_t twin, TunnelListener& listener);
  // The remaining methods do nothing for a twin that has ended.
  // The listener gets no further call. Only the accepting end still sends the twin's output.
  void Close(uint64_t twin);
  // These queue any amount. The second one keeps `owner` instead of copying the bytes.
  void Write(uint64_t twin, std::string_view bytes);
  void WriteShared(uint64_t twin, std::string_view bytes, std::shared_ptr<const void> owner);
  uint64_t QueuedBytes(uint64_t twin) const;
  // The twin's credit, less its queued bytes.
  uint64_t Room(uint64_t twin) const;
  // So many received bytes have been used, and the peer may send as many again.
  void Consume(uint64_t twin, size_t bytes);

 private:
  struct TwinState {
    TunnelListener* listener = nullptr;  // It is null after Close.
    PeerOutput output;
    uint64_t credit = kTunnelWindowBytes;
    uint64_t peer_credit = kTunnelWindowBytes;
    uint64_t consumed = 0;  // The peer has not been given credit for these bytes yet.
    bool known_to_peer = false;
    bool scheduled = false;  // It is listed in senders_.
  };

  bool dials() const { return callbacks_.on_twin == nullptr; }
  TwinState* Find(uint64_t twin);
  void Schedule(uint64_t twin, TwinState& state);
  void FlushSoon();
  void SendNextFrame(uint64_t twin);
  void Send(const TunnelFrame& frame);
  void OnData(std::string_view bytes);
  bool Handle(const TunnelFrame& frame);
  void End(uint64_t twin, const std::string& reason);
  void Fail(const std::string& reason);

  asio::io_context& context_;
  const Callbacks callbacks_;
  TunnelFrameParser parser_;
  std::unordered_map<uint64_t, TwinState> twins_;
  std::deque<uint64_t> senders_;  // These twins may have a frame to send.
  uint64_t newest_twin_ = 0;
  bool has_opened_ = false;
  bool retired_ = false;
  bool flush_posted_ = false;
  std::unique_ptr<PeerStream> stream_;  // It is null once the tunnel has broken.
};

}  // namespace holdfast::server
