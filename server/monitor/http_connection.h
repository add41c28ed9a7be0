// One client of the monitoring port. It reads a request, passes it to the handler and sends the
// response, each within a deadline, and never blocks. Any error closes the connection.
//
// The HttpServer and the connection's pending waits share its ownership. Only the monitor's HTTP
// thread uses it.
#pragma once

#include <asio/posix/stream_descriptor.hpp>
#include <asio/steady_timer.hpp>
#include <chrono>
#include <memory>
#include <string>

#include "server/monitor/http_handler.h"
#include "server/tls/channel.h"

namespace holdfast::monitor {

class HttpConnection : public std::enable_shared_from_this<HttpConnection> {
 public:
  // The socket is nonblocking. `channel` is null without TLS. The handler outlives the thread.
  HttpConnection(asio::posix::stream_descriptor socket,
                 std::unique_ptr<server::tls::Channel> channel, Peer peer, const Handler& handler);

  void Start();
  void Close();
  bool closed() const { return state_ == State::kClosed; }
  // When the client connected, or when its latest complete request arrived.
  std::chrono::steady_clock::time_point active_at() const { return active_at_; }

 private:
  enum class State { kIdle, kReading, kHandling, kWriting, kDraining, kClosed };

  void Enter(State state, std::chrono::seconds time_limit);
  void OnDeadline();
  void Await(asio::posix::stream_descriptor::wait_type event);
  void Advance();
  bool FinishHandshake();
  void Read();
  bool HandleInput();
  void Respond(const Response& response, bool is_head, bool keep_alive);
  void Write();
  void Drain();

  asio::posix::stream_descriptor socket_;
  std::unique_ptr<server::tls::Channel> channel_;  // Its destructor still writes to the socket.
  asio::steady_timer deadline_;
  Peer peer_;
  const Handler& handler_;
  State state_ = State::kIdle;
  std::chrono::steady_clock::time_point active_at_ = std::chrono::steady_clock::now();
  std::string input_;
  std::string output_;
  size_t sent_bytes_ = 0;
  bool keep_alive_ = false;
};

}  // namespace holdfast::monitor
