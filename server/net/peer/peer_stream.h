// A nonblocking TLS connection between two nodes of a cluster, driven by an Asio context.
//
// The side that dials sends one byte in plain text first, which says what the connection is for.
// Both sides show a certificate. Only the thread that runs the context uses a stream. Its callbacks
// run there as Asio handlers, never inside a call to the stream, and they may destroy the stream.
// Destroying it closes the socket, and no callback runs after that.
#pragma once

#include <asio/io_context.hpp>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "server/tls/context.h"

namespace holdfast::server {

inline constexpr char kRaftMark = 'R';
inline constexpr char kTwinMark = 'T';
inline constexpr char kTunnelMark = 'M';
// The reason for closing begins with this if TLS has failed, rather than the network.
inline constexpr std::string_view kTlsFailure = "TLS failed: ";

class PeerStream {
 public:
  struct Callbacks {                                      // Any of them may be empty.
    std::function<void()> on_open;                        // The handshake is complete.
    std::function<void(std::string_view bytes)> on_data;  // The bytes are valid during the call.
    std::function<void()> on_drained;  // All output has been sent, after the socket had been full.
    // This is the last callback. Dialling and the handshake fail after a few seconds.
    std::function<void(const std::string& reason)> on_closed;
  };

  // A host name is resolved without blocking the thread. See HostLookup.
  static std::unique_ptr<PeerStream> Dial(asio::io_context& context,
                                          std::shared_ptr<const tls::Context> tls,
                                          const std::string& host, uint16_t port, char mark,
                                          Callbacks callbacks);
  // Takes ownership of a nonblocking socket whose mark has been read.
  static std::unique_ptr<PeerStream> Accept(asio::io_context& context,
                                            std::shared_ptr<const tls::Context> tls, int fd,
                                            Callbacks callbacks, char mark = kRaftMark);
  virtual ~PeerStream() = default;

  virtual bool open() const = 0;
  // The common name of the peer's certificate, once the stream is open.
  virtual std::string PeerName() const = 0;
  // These only queue the bytes. The second one keeps `owner` instead of copying them.
  virtual void Write(std::string_view bytes) = 0;
  virtual void WriteShared(std::string_view bytes, std::shared_ptr<const void> owner) = 0;
  // Sends what the socket takes now, and the rest later. Nothing is sent before the stream is open.
  virtual void Flush() = 0;
  virtual uint64_t QueuedBytes() const = 0;
  // A paused stream reads nothing, so it does not notice the end of the connection either.
  virtual void SetReadingPaused(bool paused) = 0;
};

}  // namespace holdfast::server
