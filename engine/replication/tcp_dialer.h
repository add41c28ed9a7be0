// Outgoing TCP connections. The server puts TLS on top of a Socket (server/net/tls_dialer.h).
#pragma once

#include <chrono>
#include <memory>
#include <utility>

#include "engine/commands/network.h"
#include "engine/config/config.h"
#include "holdfast/result.h"

namespace holdfast {

// A connected, nonblocking socket that one thread at a time uses.
class Socket {
 public:
  enum class Event : uint8_t { kReadable, kWritable };

  // Tries each address of the host in turn.
  static Result<Socket> Connect(const commands::Endpoint& endpoint,
                                const commands::IoTimeout& io_timeout);
  Socket(Socket&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
  Socket& operator=(Socket&&) = delete;
  Socket(const Socket&) = delete;
  Socket& operator=(const Socket&) = delete;
  ~Socket();

  int fd() const { return fd_; }
  // Returns false if the event has not happened within `wait`.
  bool Poll(Event event, std::chrono::milliseconds wait) const;
  Status Await(Event event, const commands::IoTimeout& io_timeout) const;

 private:
  explicit Socket(int fd) : fd_(fd) {}

  int fd_;
};

// The dialer of an embedded store. It refuses TLS, because the library does not link libssl.
// It also refuses to connect while tls-expected-peer-name is set, because it cannot verify that.
class TcpDialer final : public commands::Dialer {
 public:
  explicit TcpDialer(const config::Config& config) : config_(config) {}

  Result<std::unique_ptr<commands::Link>> Dial(const commands::Endpoint& endpoint, bool tls,
                                               const commands::IoTimeout& io_timeout) override;

 private:
  const config::Config& config_;
};

}  // namespace holdfast
