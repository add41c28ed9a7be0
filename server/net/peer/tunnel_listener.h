// A Tunnel reports a proxy connection's events to its owner through this interface. Asio handlers
// call it, never inside a call to the tunnel. Each method may close any proxy connection.
#pragma once

#include <string>
#include <string_view>

namespace holdfast::server {

class TunnelListener {
 public:
  virtual ~TunnelListener() = default;
  // The bytes are valid during the call. The peer sends more only after Tunnel::Consume.
  virtual void OnData(std::string_view bytes) = 0;
  // Tunnel::Room has grown.
  virtual void OnCredit() = 0;
  // The peer has closed the twin, or the tunnel has broken. This is the last call.
  virtual void OnEnded(const std::string& reason) = 0;
};

}  // namespace holdfast::server
