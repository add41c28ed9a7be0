// One client's TCP or unix socket: bytes in, requests, replies, bytes out. It does no waiting of
// its own: its EventLoop tells it when the socket is readable or writable and when the log covers
// what its replies show.
//
// Owned by a ConnectionSet; used by its I/O thread only, except for the interfaces that it
// implements, which any thread may call: they put letters into the thread's mailbox. Errors of the
// socket close the connection; errors of the protocol are answered first.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "aof/format/request_parser.h"
#include "engine/execution/request_pipeline.h"
#include "engine/mail/mailbox.h"
#include "engine/pubsub/subscriber.h"
#include "engine/resp/held_pushes.h"
#include "engine/resp/output_queue.h"
#include "engine/resp/resp_reply.h"
#include "engine/session/session.h"
#include "engine/session/shutdown_receiver.h"
#include "server/net/held_command.h"
#include "server/tls/channel.h"

namespace holdfast::server {

class ConnectionSet;
class LeaderLink;
class TwinServer;

struct ConnectionAddresses {
  std::string peer;
  std::string local;
  bool unix_socket = false;
  bool tls = false;
  bool socket_pair = false;
  bool full_rights = false;  // It belongs to the embedding program, and needs no user.
  bool twin = false;         // It came in through the peer port of a cluster.
};

class Connection final : public commands::ClientConnection,
                         public commands::ShutdownReceiver,
                         private keyspace::LoadListener,
                         private pubsub::Subscriber {
 public:
  // `channel`: null if the socket carries plain bytes.
  Connection(ConnectionSet& owner, int fd, ConnectionAddresses addresses,
             std::unique_ptr<tls::Channel> channel = nullptr);
  ~Connection() override;
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  commands::Session& session() { return session_; }
  RespReply& reply() { return reply_; }
  int fd() const { return fd_; }
  const ConnectionAddresses& addresses() const { return addresses_; }
  tls::Channel* channel() { return channel_.get(); }
  bool InHandshake() const { return channel_ != nullptr && !channel_->open(); }
  // Of what the client sent, more has left the socket than Receive had room for.
  bool HasInput() const { return channel_ != nullptr && channel_->HasInput(); }
  // The socket under another number, which stays open when this connection ends.
  int KeepSocket();

  // Takes what the socket has, up to a bound. False: the peer is gone, or has said all.
  bool Receive();
  // Then what has run is still answered once the log has it; nothing else is waited for.
  void EndInput() { (waits_.empty() ? broken : closing) = true; }
  // The next whole request, views into the input. After kError: FailProtocol, once everything
  // before it has been executed.
  enum class Next { kRequest, kNothing, kError };
  Next NextRequest(aof::Request& request);
  // Answers the parser's error and closes.
  void FailProtocol();
  // The request handed out last is to be handed out again, with all behind it: it was parked.
  void PutBack(size_t offset);
  // Passes over requests that were put back and have since run on the leader.
  void SkipTo(size_t offset);
  // This number changes when input arrives after all earlier requests have been handled.
  uint64_t pipeline() const { return pipeline_; }
  size_t next_offset() const { return parsed_; }
  std::string_view PendingInput() const { return {input_.data() + parsed_, input_size_ - parsed_}; }
  const aof::RequestLimits& limits() const { return parser_.limits(); }
  // All requests handed out so far are done with: their bytes may be overwritten.
  void DropParsedInput();

  // Bytes between replies (MONITOR).
  void AppendPush(std::string_view bytes) { output_.Append(bytes); }
  // Bytes for a replica. The block is held until it has been sent, which paces their sender.
  void AppendStream(const BlockRef& block) { output_.AppendBlock(block, block->view()); }
  // To a client that caches: keys are others now.
  void TellStale(const mail::Letter& letter) {
    pushes_.WriteInvalidation(letter, session_.deferred != nullptr);
  }
  // Behind a reply that another thread has made.
  void TellHeld() { pushes_.Flush(); }
  // Replies written so far may leave once the log has `position`.
  void SealReplies(uint64_t position);
  // The oldest position that output waits for; UINT64_MAX if none does.
  uint64_t OldestWait() const { return waits_.empty() ? UINT64_MAX : waits_.front().position; }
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
  uint64_t BytesHeldByClient() const {
    return UnsentBytes() - (waits_.empty() ? 0 : sealed_ - std::max(released_, output_.sent()));
  }
  bool HearsOthers() const { return total() > 0 || subscribed_on_leader; }
  // On its way out.
  using pubsub::Subscriber::Leave;
  // The replies that the log covers up to `covered` are still sent, and `error` takes the place of
  // all others. The connection then ends, as nobody could tell which requests the error answers.
  void FailReplies(uint64_t covered, std::string_view error);
  // Nothing more will be sent: gives the memory back at once.
  void DropOutput();
  // Of an idle client: gives back buffers that hold nothing.
  void DropRoom();
  // Tells others what the buffers hold now. Send and DropParsedInput do so as well.
  void PublishSizes();
  void SetLimits(const aof::RequestLimits& limits) { parser_.set_limits(limits); }

  // Makes this connection the twin of a client of another node. It may be called once.
  void SetOrigin(std::string client_address);
  bool has_origin() const { return has_origin_.load(std::memory_order_acquire); }

  // ClientConnection
  std::string PeerAddress() const override { return has_origin() ? origin_ : addresses_.peer; }
  std::string LocalAddress() const override { return addresses_.local; }
  int FileDescriptor() const override { return fd_; }
  bool UnixSocket() const override { return addresses_.unix_socket; }
  uint64_t OutputBytes() const override { return output_bytes_.load(std::memory_order_relaxed); }
  uint64_t SharedOutputBytes() const override {
    return shared_output_bytes_.load(std::memory_order_relaxed);
  }
  uint64_t QueryBufferBytes() const override {
    return query_bytes_.load(std::memory_order_relaxed);
  }
  uint64_t QueryBufferFreeBytes() const override {
    return query_free_bytes_.load(std::memory_order_relaxed);
  }
  void Close(bool after_reply) override;
  void Push(BlockRef bytes, uint64_t log_position) override;
  // ShutdownReceiver
  Answer ReceiveShutdown() override;

  // State that the parts of the EventLoop keep per connection.
  bool broken = false;        // the peer is gone, or the connection was killed
  bool waiting = false;       // replies of it wait for the log
  bool closing = false;       // no more requests; closes when the output has left
  bool parked = false;        // a command waits for admission, a pause or the log
  bool resumed = false;       // ... or did: its next requests are to be looked at
  HeldCommand held;           // that command, with all its tries
  bool has_moved = false;     // bytes, in or out, since idle clients were last looked for
  bool in_turn = false;       // touched in this turn: replies are to be sent at its end
  bool reads_on = false;      // its channel has input for the next turn
  bool has_read = false;      // in this turn
  bool epoll_out = false;     // EPOLLOUT is armed
  bool epoll_gone = false;    // EPOLLRDHUP is armed, for parked ones
  bool reading = true;        // EPOLLIN is armed, for requests
  bool looking = false;       // the same, while parked: for a goodbye in its channel
  bool epoll_behind = false;  // It is parked, but EPOLLIN is still armed. See Poller::Update.
  int64_t output_over_soft_since_ms = 0;  // of the monotonic clock; 0: it is not
  PipelineReadAhead read_ahead;
  // These members are used only in a cluster.
  std::unique_ptr<LeaderLink> leader_link;  // It exists once a command has needed another node.
  std::unique_ptr<TwinServer> twin_server;  // It exists once a twin has sent a request.
  bool subscribed_on_leader = false;
  uint64_t incoming_bytes = 0;  // The size of the incomplete reply that the leader is sending.

 private:
  void OnLoaded() override;
  void Hear(pubsub::JoinedText& messages, uint64_t log_position) override;
  struct Wait {
    uint64_t end;  // of output_
    uint64_t position;
  };
  void Grow(size_t room, size_t missing);
  ssize_t ReceiveOnce(char* room, size_t size);
  ssize_t SendOnce();
  void Release(uint64_t covered);
  bool AppendFailure();
  bool unheard_ = false;
  // Of buffers, as last told to the thread; the second of what others share.
  uint64_t counted_bytes_ = 0;
  uint64_t counted_shared_ = 0;

  ConnectionSet& owner_;
  const int fd_;
  const ConnectionAddresses addresses_;
  std::string origin_;  // It is written once, before has_origin_ is set.
  std::atomic<bool> has_origin_{false};
  std::unique_ptr<tls::Channel> channel_;
  commands::Session session_;
  aof::RequestParser parser_;
  std::string input_;  // its size is the room; input_size_ bytes are in use
  size_t input_size_ = 0;
  size_t parsed_ = 0;
  uint64_t pipeline_ = 0;
  bool filled_input_ = false;  // The last read may have left input in the socket.
  OutputQueue output_;
  HeldPushes pushes_{output_, session_};
  uint64_t sealed_ = 0;    // complete replies end at this position of the output
  uint64_t released_ = 0;  // the log covers what comes before
  std::deque<Wait> waits_;
  bool failed_ = false;                 // FailReplies has been called.
  std::optional<std::string> failure_;  // It replaces the output after `released_`.
  bool wants_write_ = false;
  RespReply reply_;
  std::atomic<uint64_t> output_bytes_{0};
  std::atomic<uint64_t> shared_output_bytes_{0};
  std::atomic<uint64_t> query_bytes_{0};
  std::atomic<uint64_t> query_free_bytes_{0};
};

}  // namespace holdfast::server
