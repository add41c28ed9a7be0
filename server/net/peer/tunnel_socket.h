// The leader's end of one twin in a tunnel, which a Connection uses in place of a socket. It holds
// at most kTunnelWindowBytes in each direction. The Connection owns it, and its I/O thread uses it.
// Destroying it closes the twin after the output that it has taken.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "server/net/peer/tunnel_listener.h"

namespace holdfast::server {

class Tunnel;

class TunnelSocket final : private TunnelListener {
 public:
  enum class Event : uint8_t { kReadable, kWritable, kEnded };
  // It is called from an Asio handler. After kEnded it may destroy the socket.
  using Handler = std::function<void(Event event)>;

  // Accepts the twin that the peer has just opened.
  TunnelSocket(std::shared_ptr<Tunnel> tunnel, uint64_t twin, int tunnel_fd);
  ~TunnelSocket() override;
  TunnelSocket(const TunnelSocket&) = delete;
  TunnelSocket& operator=(const TunnelSocket&) = delete;

  // This must be called before the present Asio handler returns.
  void SetHandler(Handler handler) { handler_ = std::move(handler); }
  // The descriptor is only for display. Any thread may call this.
  int tunnel_fd() const { return tunnel_fd_; }
  bool HasInput() const { return !input_.empty(); }
  size_t HeldBytes() const { return input_.capacity(); }
  // These behave like recv and sendmsg on a nonblocking socket, but fail only with EAGAIN.
  std::ptrdiff_t Read(char* room, size_t size);
  std::ptrdiff_t Write(std::span<const std::string_view> parts);

 private:
  void OnData(std::string_view bytes) override;
  void OnCredit() override { handler_(Event::kWritable); }
  void OnEnded(const std::string& reason) override;

  const std::shared_ptr<Tunnel> tunnel_;
  const uint64_t twin_;
  const int tunnel_fd_;
  Handler handler_;
  std::string input_;
  size_t read_ = 0;  // So much of the input has been read.
};

}  // namespace holdfast::server
