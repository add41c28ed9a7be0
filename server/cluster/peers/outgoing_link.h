// A link that this node dials. It exchanges hellos, and then only sends. Whenever it fails, it
// dials again after a backoff. The thread that runs the context uses it.
//
// A link that expects no particular node is an inquiry. It sends the cluster id 0, so that it does
// not replace a real link at the other end, and it rests once it has the answer.
#pragma once

#include <asio/io_context.hpp>
#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "server/cluster/peers/alarm.h"
#include "server/cluster/peers/mesh.h"
#include "server/cluster/peers/wire.h"
#include "server/net/peer/peer_stream.h"

namespace holdfast::cluster {

class OutgoingLink {
 public:
  // These calls come from handlers, and each may destroy the link.
  class Owner {
   public:
    virtual ~Owner() = default;
    virtual void OnAnswered(OutgoingLink& link, const Hello& peer) = 0;
    virtual void OnDrained(OutgoingLink& /*link*/) {}
    virtual void OnFailed(OutgoingLink& link, const std::string& reason) = 0;
  };

  // It starts to dial at once. If `expected` is 0, the link is an inquiry.
  OutgoingLink(asio::io_context& context, const MeshOptions& options, Owner& owner,
               NodeAddress address, NodeId expected);

  // Skips the backoff, and gives up a dial that seems to be stuck or goes to another address.
  // A link that is open stays, and the address is used for the next dial.
  void DialNow(const NodeAddress& address);
  // Repeats an inquiry that has been answered.
  void InquireAgain();
  void Send(const Message& message);
  void Flush();

  bool connected() const { return state_ == State::kConnected; }
  uint64_t QueuedBytes() const { return connected() ? stream_->QueuedBytes() : early_.size(); }
  const NodeAddress& address() const { return address_; }
  NodeId expected() const { return expected_; }
  // Why the last dial was refused by either side, or failed in TLS. It is empty otherwise.
  const std::string& refusal() const { return refusal_; }

 private:
  enum class State { kBackingOff, kDialling, kConnected, kResting };
  static constexpr std::chrono::milliseconds kLeastBackoff{5};

  void Dial();
  void SendHello();
  void OnData(std::string_view bytes);
  std::string CheckAnswer(const Greeting& answer) const;
  void OnAccepted(const Hello& peer);
  void Fail(const std::string& reason, bool refused);

  asio::io_context& context_;
  const MeshOptions& options_;
  Owner& owner_;
  NodeAddress address_;
  const NodeId expected_;
  State state_ = State::kBackingOff;
  std::chrono::steady_clock::time_point state_since_;
  std::unique_ptr<server::PeerStream> stream_;
  WireDecoder decoder_;
  Alarm alarm_;  // It ends the backoff, or the wait for the answer.
  std::chrono::milliseconds backoff_ = kLeastBackoff;
  std::string early_;  // These messages wait for the end of the dial.
  std::string refusal_;
};

}  // namespace holdfast::cluster
