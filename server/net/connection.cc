#include "server/net/connection.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <span>
#include <utility>

#include "engine/mail/mailbox.h"
#include "engine/support/uninherited_socket.h"
#include "server/net/connection_set.h"

namespace holdfast::server {
namespace {

constexpr size_t kSentParts = 32;  // pieces of output in one system call

}  // namespace

Connection::Connection(ConnectionSet& owner, int fd, ConnectionAddresses addresses,
                       std::unique_ptr<tls::Channel> channel,
                       std::unique_ptr<TunnelSocket> tunnel_socket)
    : Subscriber(owner.inbox()),
      owner_(&owner),
      fd_(fd),
      addresses_(std::move(addresses)),
      channel_(std::move(channel)),
      tunnel_socket_(std::move(tunnel_socket)) {
  session_.connection = this;
  session_.load_listener = this;
  session_.mailbox = owner.inbox().mailbox();
  session_.subscriber = this;
  session_.has_socket = session_.takes_reply_in_parts = true;
  session_.always_forwards = addresses_.plain_port || addresses_.socket_pair;
}

Connection::~Connection() {
  owner_->meter().CountBuffers(-static_cast<int64_t>(counted_bytes_),
                               -static_cast<int64_t>(counted_shared_));
  channel_.reset();
  if (InTunnel()) return;
  // A child that the host program has forked may hold a copy of the socket, and then the client
  // would not notice the close.
  if (owner_->host() != nullptr) ::shutdown(fd_, SHUT_WR);
  ::close(fd_);
}

void Connection::SetOwner(ConnectionSet& owner) {
  owner_ = &owner;
  SetOutlet(owner.inbox());
}

int Connection::KeepSocket() {
  if (InTunnel()) return -1;
  if (channel_ != nullptr) channel_->LeaveOpen();
  return OpenUninheritedSocket([this] { return ::fcntl(fd_, F_DUPFD_CLOEXEC, 0); });
}

bool Connection::Receive() {
  const std::span<char> room = input_.MakeRoom();
  const ssize_t received = ReceiveOnce(room.data(), room.size());
  if (received == 0) return false;
  if (received < 0) return errno == EAGAIN || errno == EWOULDBLOCK || errno == EINTR;
  input_.Commit(static_cast<size_t>(received));
  has_moved = true;
  owner_->meter().CountInput(static_cast<uint64_t>(received));
  PublishSizes();
  return true;
}

ssize_t Connection::ReceiveOnce(char* room, size_t size) {
  if (channel_ != nullptr) return channel_->Read(room, size);
  if (InTunnel()) return tunnel_socket_->Read(room, size);
  return ::recv(fd_, room, size, 0);
}

void Connection::FailProtocol() {
  if (!RunsRequests()) return;  // an earlier request already ended or holds the connection
  reply().Error("ERR " + input_.error());
  closing = true;
}

void Connection::DropParsedInput() {
  input_.DropParsed();
  PublishSizes();
}

void Connection::ShrinkBuffers() {
  // The links to other nodes refer to offsets in the input.
  if (forwarding_.links == nullptr) input_.DropParsed();
  if (input_.BytesOfIncompleteRequest() == 0 && input_.Pending().size() <= input_.capacity() / 4)
    input_.ShrinkToFit();
  output_.FreeIfEmpty();
  PublishSizes();
}

bool Connection::AcceptsReplyPart() const { return UnsentBytes() <= owner_->ReplyWindow(); }

void Connection::DropRoom() {
  output_.FreeIfEmpty();
  if (!input_.FreeIfEmpty()) return;
  if (channel_ != nullptr) channel_->DropRoom();
  PublishSizes();
}

bool Connection::Send(uint64_t covered) {
  if (unheard_) [[unlikely]] {
    DropOutput();
    return true;
  }
  output_.Release(covered);
  wants_write_ = false;
  while (output_.PrepareToSend() && !InHandshake()) {
    const ssize_t sent = SendOnce();
    if (sent < 0) {
      if (errno == EINTR) continue;
      wants_write_ = errno == EAGAIN || errno == EWOULDBLOCK;
      PublishSizes();
      return wants_write_;
    }
    output_.MarkSent(static_cast<uint64_t>(sent));
    has_moved = true;
    owner_->meter().CountOutput(static_cast<uint64_t>(sent));
  }
  const bool there = channel_ == nullptr || channel_->Flush();
  if (channel_ != nullptr) wants_write_ = channel_->UnsentBytes() > 0;
  PublishSizes();
  return there;
}

ssize_t Connection::SendOnce() {
  std::array<std::string_view, kSentParts> parts;
  const size_t count = output_.ReleasedParts(parts);
  if (channel_ != nullptr) return channel_->Write(std::span(parts).first(count));
  if (InTunnel()) return tunnel_socket_->Write(std::span(parts).first(count));
  if (count == 1) return ::send(fd_, parts[0].data(), parts[0].size(), MSG_NOSIGNAL);
  std::array<iovec, kSentParts> vectors;
  for (size_t i = 0; i < count; ++i) {
    // sendmsg(2) only reads; iovec knows no const.
    vectors[i] = {const_cast<char*>(parts[i].data()), parts[i].size()};
  }
  msghdr message{};
  message.msg_iov = vectors.data();
  message.msg_iovlen = count;
  return ::sendmsg(fd_, &message, MSG_NOSIGNAL);
}

void Connection::FailReplies(uint64_t covered, std::string_view error) {
  closing = true;
  // The origin of a twin decides itself what its client is told, because it may repeat reads.
  output_.Fail(covered, forwarding_.has_origin() ? "" : "-" + std::string(error) + "\r\n");
}

void Connection::DropOutput() {
  output_.Drop();
  PublishSizes();
}

// A command that is sent after CLIENT KILL has replied must not run, so the socket ends at once.
// Only the owner's thread can end a TLS session properly.
void Connection::Close(bool after_reply) {
  using Kind = mail::Letter::Kind;
  if (!after_reply && !addresses_.tls && !InTunnel()) ::shutdown(fd_, SHUT_RDWR);
  session_.mailbox->Send(
      {.kind = after_reply ? Kind::kCloseAfterReply : Kind::kClose, .session = session_.id});
}

void Connection::Push(BlockRef bytes, uint64_t log_position) {
  session_.mailbox->Send({.kind = mail::Letter::Kind::kPush,
                          .session = session_.id,
                          .log_position = log_position,
                          .text = std::move(bytes)});
}

Connection::Answer Connection::ReceiveShutdown() {
  if (owner_->host() == nullptr) return Answer::kNotEmbedded;
  return owner_->host()->RequestShutdown() ? Answer::kPassedOn : Answer::kRefused;
}

// Comes from whichever thread read the last key that the parked command waits for, or ran it.
void Connection::OnLoaded() {
  session_.mailbox->Send({.kind = mail::Letter::Kind::kReady, .session = session_.id});
}

// Between its replies, whatever CLIENT REPLY says.
void Connection::Hear(pubsub::JoinedText& messages, uint64_t log_position) {
  if (broken || closing) return;
  output_.AppendMessage(messages.For(session_.protocol));
  session_.log_position = std::max(session_.log_position, log_position);
  owner_->Touch(*this);
}

void Connection::PublishSizes() {
  output_.PublishSizes(channel_ == nullptr ? 0 : channel_->UnsentBytes());
  input_.PublishSizes(session_.shared.argument_bytes);
  const uint64_t oversized = flow.upload == FlowState::Upload::kOversized ? input_.capacity() : 0;
  if (oversized != counted_oversized_) [[unlikely]] {
    owner_->budget().AddOversizedRequest(
        static_cast<int64_t>(oversized - std::exchange(counted_oversized_, oversized)));
  }
  const uint64_t shared = output_.SharedBytes() + oversized;
  // The pieces of an output that has to wait are not full, and the first is partly sent.
  const uint64_t copied = output_.UnsentBytes() - output_.SharedBytes();
  const uint64_t spare =
      wants_write_ ? copied / 4 + std::min<uint64_t>(2 * copied, 2 * OutputQueue::kPieceBytes) : 0;
  const uint64_t bytes =
      sizeof(Connection) + output_.UnsentBytes() + input_.capacity() - shared +
      flow.retained_bytes + spare + (session_.deferred != nullptr ? sizeof(DeferredCommand) : 0) +
      forwarding_.incoming_bytes + output_.PostponedBytes() + pubsub::Subscriber::bytes() +
      (channel_ == nullptr ? 0 : channel_->HeldBytes()) +
      (InTunnel() ? tunnel_socket_->HeldBytes() : 0) +
      session_.shared.queued_bytes.load(std::memory_order_relaxed) +
      session_.shared.watch_bytes.load(std::memory_order_relaxed) +
      session_.shared.prefix_bytes.load(std::memory_order_relaxed);
  if (bytes == counted_bytes_ && shared == counted_shared_) return;
  owner_->meter().CountBuffers(static_cast<int64_t>(bytes - counted_bytes_),
                               static_cast<int64_t>(shared - counted_shared_));
  counted_bytes_ = bytes;
  counted_shared_ = shared;
}

}  // namespace holdfast::server
