// A link that a peer has dialled. It answers the peer's hello, and then only receives.
// The thread that runs the context uses it.
#pragma once

#include <asio/io_context.hpp>
#include <chrono>
#include <memory>
#include <string>
#include <string_view>

#include "server/cluster/peers/alarm.h"
#include "server/cluster/peers/mesh.h"
#include "server/cluster/peers/wire.h"
#include "server/net/peer/peer_stream.h"

namespace holdfast::cluster {

class IncomingLink {
 public:
  // Each of these calls may destroy the link.
  class Owner {
   public:
    virtual ~Owner() = default;
    virtual void OnGreeted(IncomingLink& link, const Hello& peer) = 0;
    // This is the last call. `problem` is empty if the link has ended in an ordinary way.
    virtual void OnEnded(IncomingLink& link, const std::string& problem) = 0;
  };

  // It takes ownership of the socket. Messages go to the callbacks of `options`.
  IncomingLink(asio::io_context& context, const MeshOptions& options, Owner& owner, int fd,
               std::string remote_address);

  NodeId peer() const { return peer_; }  // It is 0 until the hello has been accepted.
  const std::string& remote_address() const { return remote_address_; }

 private:
  void OnData(std::string_view bytes);
  void OnGreeting(const Greeting& greeting);
  void OnInvalidInput(const Error& error);
  void Answer(const Greeting& greeting);
  void ReportPartialMessage();
  void End(const std::string& problem);

  const MeshOptions& options_;
  Owner& owner_;
  const std::string remote_address_;
  std::unique_ptr<server::PeerStream> stream_;
  WireDecoder decoder_;
  Alarm deadline_;
  NodeId peer_ = 0;
  std::chrono::steady_clock::time_point next_partial_report_;
  // A weak pointer to this tells whether a callback has ended or destroyed the link.
  std::shared_ptr<bool> alive_ = std::make_shared<bool>();
};

}  // namespace holdfast::cluster
