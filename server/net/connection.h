// One client's TCP or unix socket: bytes in, requests, replies, bytes out. It does no waiting of
// its own: its EventLoop tells it when the socket is readable or writable and when the log covers
// what its replies show.
//
// Owned by a ConnectionSet; used by its I/O thread only, except for the interfaces that it
// implements, which any thread may call: they put letters into the thread's mailbox, and Close also
// shuts a plain socket down. Errors of the socket close the connection; errors of the protocol are
// answered first.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "engine/execution/request_pipeline.h"
#include "engine/pubsub/subscriber.h"
#include "engine/resp/resp_reply.h"
#include "engine/session/session.h"
#include "engine/session/shutdown_receiver.h"
#include "server/net/connection_input.h"
#include "server/net/connection_output.h"
#include "server/net/flow_state.h"
#include "server/net/forward/forwarding_state.h"
#include "server/net/held_command.h"
#include "server/net/peer/tunnel_socket.h"
#include "server/net/poll_state.h"
#include "server/tls/channel.h"

namespace holdfast::server {

class ConnectionSet;

// CLIENT LIST shows this as the local address of a twin.
inline constexpr std::string_view kTwinLocalAddress = "cluster:0";

struct ConnectionAddresses {
  std::string peer;
  std::string local;
  bool unix_socket = false;
  bool tls = false;
  bool socket_pair = false;
  bool full_rights = false;  // It needs no user, like a session of the embedding program.
  bool twin = false;         // It came in through the peer port of a cluster.
  bool plain_port = false;   // It came in through `cluster-plain-port`.
  bool movable = false;      // The SpareThread decides which thread serves it.

  bool IsLocal() const {
    return unix_socket || peer.starts_with("127.") || peer.starts_with("[::1]");
  }
};

class Connection final : public commands::ClientConnection,
                         public commands::ShutdownReceiver,
                         private keyspace::LoadListener,
                         private pubsub::Subscriber {
 public:
  // `channel`: null if the socket carries plain bytes. A twin in a tunnel has a `tunnel_socket`
  // instead, and its `fd` is -1.
  Connection(ConnectionSet& owner, int fd, ConnectionAddresses addresses,
             std::unique_ptr<tls::Channel> channel = nullptr,
             std::unique_ptr<TunnelSocket> tunnel_socket = nullptr);
  ~Connection() override;
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  // A move between threads also changes the session's mailbox, so the callers of Close and Push
  // must hold the lock of Clients.
  void SetOwner(ConnectionSet& owner);
  commands::Session& session() { return session_; }
  ConnectionInput& input() { return input_; }
  ConnectionOutput& output() { return output_; }
  RespReply& reply() { return output_.reply(); }
  PollState& poll() { return poll_; }
  ForwardingState& forwarding() { return forwarding_; }
  int fd() const { return fd_; }
  const ConnectionAddresses& addresses() const { return addresses_; }
  tls::Channel* channel() { return channel_.get(); }
  bool InTunnel() const { return tunnel_socket_ != nullptr; }
  bool InHandshake() const { return channel_ != nullptr && !channel_->open(); }
  // Of what the client sent, more has left the socket than Receive had room for.
  bool HasInput() const {
    return channel_ != nullptr ? channel_->HasInput()
                               : tunnel_socket_ != nullptr && tunnel_socket_->HasInput();
  }
  // The socket under another number, which stays open when this connection ends.
  int KeepSocket();

  // Takes what the socket has, up to a bound. False: the peer is gone, or has said all.
  bool Receive();
  // Then what has run is still answered once the log has it; nothing else is waited for.
  // The requests and replies that flow control has held back are exceptions.
  void EndInput() {
    if (flow.pause != FlowState::Pause::kNone || output_.InPartialReply()) {
      flow.input_ended = true;
    } else {
      (output_.WaitsForLog() || flow.was_held_back ? closing : broken) = true;
    }
  }
  // Answers the parser's error and closes.
  void FailProtocol();
  // All requests handed out so far are done with: their bytes may be overwritten.
  void DropParsedInput();

  bool RunsRequests() const { return !closing && !parked && flow.pause == FlowState::Pause::kNone; }

  // Nobody listens any more: replies are thrown away from now on.
  void StopTalking() { unheard_ = true; }
  // Sends what the log covers. False: the peer is gone. WantsWrite: the socket is full.
  bool Send(uint64_t covered);
  bool WantsWrite() const { return wants_write_; }
  bool OutputEmpty() const { return UnsentBytes() == 0; }
  uint64_t UnsentBytes() const {
    return output_.UnsentBytes() + (channel_ == nullptr ? 0 : channel_->UnsentBytes());
  }
  // Of what is unsent, what the client would get now if it read.
  uint64_t BytesHeldByClient() const { return UnsentBytes() - output_.BytesWaitingForLog(); }
  bool HearsOthers() const { return total() > 0 || forwarding_.subscribed_on_leader; }
  // A long reply or forwarded replies wait for the client, which may not read before it has sent
  // all its requests. So these are received although the connection is parked.
  bool BuffersRequests() const {
    if (!parked || closing || held.client_ended()) return false;
    if (session_.wait.reason == commands::WaitReason::kForwarded)
      return forwarding_.waits_for_client;
    return output_.InPartialReply() && flow.reads && !InTunnel();
  }
  // On its way out.
  using pubsub::Subscriber::Leave;
  // The replies that the log covers up to `covered` are still sent, and `error` takes the place of
  // all others. The connection then ends, as nobody could tell which requests the error answers.
  void FailReplies(uint64_t covered, std::string_view error);
  // Nothing more will be sent: gives the memory back at once.
  void DropOutput();
  // Of an idle client: gives back buffers that hold nothing.
  void DropRoom();
  // Frees the unused parts of its buffers.
  void ShrinkBuffers();
  // Tells others what the buffers hold now. Send and DropParsedInput do so as well.
  void PublishSizes();

  // ClientConnection
  std::string PeerAddress() const override {
    return forwarding_.has_origin() ? forwarding_.origin() : addresses_.peer;
  }
  std::string LocalAddress() const override { return addresses_.local; }
  int FileDescriptor() const override {
    return tunnel_socket_ == nullptr ? fd_ : tunnel_socket_->tunnel_fd();
  }
  bool UnixSocket() const override { return addresses_.unix_socket; }
  uint64_t OutputBytes() const override { return output_.published_bytes(); }
  uint64_t SharedOutputBytes() const override { return output_.published_shared_bytes(); }
  uint64_t QueryBufferBytes() const override { return input_.published_bytes(); }
  uint64_t QueryBufferFreeBytes() const override { return input_.published_free_bytes(); }
  int DuplicateIdleSocket() override {
    return channel_ == nullptr && OutputEmpty() ? KeepSocket() : -1;
  }
  bool AcceptsReplyPart() const override;
  void Close(bool after_reply) override;
  void Push(BlockRef bytes, uint64_t log_position) override;
  // ShutdownReceiver
  Answer ReceiveShutdown() override;

  // State that the parts of the EventLoop keep per connection.
  bool broken = false;     // the peer is gone, or the connection was killed
  bool waiting = false;    // replies of it wait for the log
  bool closing = false;    // no more requests; closes when the output has left
  bool parked = false;     // a command waits for admission, a pause or the log
  bool resumed = false;    // ... or did: its next requests are to be looked at
  HeldCommand held;        // that command, with all its tries
  bool has_moved = false;  // bytes, in or out, since idle clients were last looked for
  bool in_turn = false;    // touched in this turn: replies are to be sent at its end
  bool reads_on = false;   // its channel has input for the next turn
  bool has_read = false;   // in this turn
  int64_t output_over_soft_since_ms = 0;  // of the monotonic clock; 0: it is not
  uint64_t answered_write = 0;            // The session's written_position when it last got output.
  PipelineReadAhead read_ahead;
  FlowState flow;
  // The owner of a shared store is stopping, and says so after this connection's last reply.
  bool gets_handover_notice = false;

 private:
  void OnLoaded() override;
  void Hear(pubsub::JoinedText& messages, uint64_t log_position) override;
  ssize_t ReceiveOnce(char* room, size_t size);
  ssize_t SendOnce();
  bool unheard_ = false;
  // Of buffers, as last told to the thread; the second of what others share.
  uint64_t counted_bytes_ = 0;
  uint64_t counted_shared_ = 0;
  uint64_t counted_oversized_ = 0;

  ConnectionSet* owner_;
  const int fd_;
  const ConnectionAddresses addresses_;
  ForwardingState forwarding_;
  std::unique_ptr<tls::Channel> channel_;
  const std::unique_ptr<TunnelSocket> tunnel_socket_;
  commands::Session session_;
  ConnectionInput input_;
  ConnectionOutput output_{session_};
  PollState poll_;
  bool wants_write_ = false;
};

}  // namespace holdfast::server
