#include "server/net/connection.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>

#include "engine/execution/request_pipeline.h"
#include "engine/mail/mailbox.h"
#include "holdfast/check.h"
#include "server/net/connection_set.h"
#include "server/net/forward/leader_link.h"
#include "server/net/forward/twin_server.h"

namespace holdfast::server {
namespace {

constexpr size_t kReadBytes = 16 << 10;        // Redis's PROTO_IOBUF_LEN
constexpr size_t kMaxRoomBytes = 256 << 10;    // taken from one socket in one turn
constexpr size_t kSentParts = 32;              // pieces of output in one system call
constexpr size_t kKeptBufferBytes = 64 << 10;  // an idle connection keeps no more

}  // namespace

Connection::Connection(ConnectionSet& owner, int fd, ConnectionAddresses addresses,
                       std::unique_ptr<tls::Channel> channel)
    : Subscriber(owner.inbox()),
      owner_(owner),
      fd_(fd),
      addresses_(std::move(addresses)),
      channel_(std::move(channel)),
      reply_(output_, session_) {
  session_.connection = this;
  session_.load_listener = this;
  session_.mailbox = owner.inbox().mailbox();
  session_.subscriber = this;
}

Connection::~Connection() {
  owner_.meter().CountBuffers(-static_cast<int64_t>(counted_bytes_),
                              -static_cast<int64_t>(counted_shared_));
  channel_.reset();
  // A child that the host program has forked may hold a copy of the socket, and then the client
  // would not notice the close.
  if (owner_.host() != nullptr) ::shutdown(fd_, SHUT_WR);
  ::close(fd_);
}

int Connection::KeepSocket() {
  if (channel_ != nullptr) channel_->LeaveOpen();
  return ::fcntl(fd_, F_DUPFD_CLOEXEC, 0);
}

// Doubling keeps the copying linear; what a peer merely declares reserves nothing, and no more is
// reserved than it declared.
void Connection::Grow(size_t room, size_t missing) {
  if (input_.size() - input_size_ >= room) return;
  const size_t size = std::max(input_size_ + room, input_.size() * 2);
  std::string input;
  input.reserve(missing >= room ? std::min(size, input_size_ + missing) : size);
  input.assign(input_, 0, input_size_);
  input.resize(input.capacity());
  input_.swap(input);
}

bool Connection::Receive() {
  const size_t missing = parser_.bytes_missing();
  Grow(std::clamp(missing, kReadBytes, kMaxRoomBytes), missing);
  const ssize_t received = ReceiveOnce(input_.data() + input_size_, input_.size() - input_size_);
  if (received == 0) return false;
  if (received < 0) return errno == EAGAIN || errno == EWOULDBLOCK || errno == EINTR;
  if (input_size_ == 0 && !filled_input_) ++pipeline_;
  input_size_ += static_cast<size_t>(received);
  filled_input_ = input_size_ == input_.size();
  has_moved = true;
  owner_.meter().CountInput(static_cast<uint64_t>(received));
  PublishSizes();
  return true;
}

ssize_t Connection::ReceiveOnce(char* room, size_t size) {
  if (channel_ != nullptr) return channel_->Read(room, size);
  return ::recv(fd_, room, size, 0);
}

Connection::Next Connection::NextRequest(aof::Request& request) {
  if (parsed_ == input_size_) return Next::kNothing;
  const std::string_view rest(input_.data() + parsed_, input_size_ - parsed_);
  switch (parser_.Parse(rest, request)) {
    case aof::RequestParser::Outcome::kComplete:
      parsed_ += parser_.consumed();
      return Next::kRequest;
    case aof::RequestParser::Outcome::kIncomplete:
      parsed_ += parser_.consumed();
      return Next::kNothing;
    case aof::RequestParser::Outcome::kError:
      return Next::kError;
  }
  return Next::kNothing;
}

void Connection::FailProtocol() {
  if (closing || parked) return;  // an earlier request already ended or holds the connection
  reply_.Error("ERR " + parser_.error());
  closing = true;
}

void Connection::PutBack(size_t offset) {
  HF_CHECK(offset <= parsed_);
  parsed_ = offset;
  parser_ = aof::RequestParser(parser_.limits());
}

void Connection::SkipTo(size_t offset) {
  HF_CHECK(parsed_ <= offset && offset <= input_size_ && parser_.idle());
  parsed_ = offset;
}

void Connection::SetOrigin(std::string client_address) {
  HF_CHECK(addresses_.twin && !has_origin());
  origin_ = std::move(client_address);
  has_origin_.store(true, std::memory_order_release);
}

void Connection::DropParsedInput() {
  if (parsed_ == input_size_) {
    parsed_ = input_size_ = 0;
    if (input_.size() > kKeptBufferBytes) std::string().swap(input_);
  } else if (parsed_ > 0) {
    input_.erase(0, parsed_);
    input_size_ -= parsed_;
    parsed_ = 0;
  }
  PublishSizes();
}

void Connection::DropRoom() {
  if (input_size_ > 0 || input_.empty()) return;
  std::string().swap(input_);
  if (channel_ != nullptr) channel_->DropRoom();
  PublishSizes();
}

void Connection::SealReplies(uint64_t position) {
  if (output_.end() == sealed_ || failed_) return;
  sealed_ = output_.end();
  if (position == 0 && waits_.empty()) {
    released_ = sealed_;
    return;
  }
  HF_DCHECK(waits_.empty() || waits_.back().position <= position);
  waits_.push_back({sealed_, position});
}

void Connection::Release(uint64_t covered) {
  while (!waits_.empty() && waits_.front().position <= covered) {
    released_ = waits_.front().end;
    waits_.pop_front();
  }
}

bool Connection::Send(uint64_t covered) {
  if (unheard_) [[unlikely]] {
    DropOutput();
    return true;
  }
  Release(covered);
  wants_write_ = false;
  while ((output_.sent() < released_ || AppendFailure()) && !InHandshake()) {
    const ssize_t sent = SendOnce();
    if (sent < 0) {
      if (errno == EINTR) continue;
      wants_write_ = errno == EAGAIN || errno == EWOULDBLOCK;
      PublishSizes();
      return wants_write_;
    }
    output_.MarkSent(static_cast<uint64_t>(sent));
    has_moved = true;
    owner_.meter().CountOutput(static_cast<uint64_t>(sent));
  }
  const bool there = channel_ == nullptr || channel_->Flush();
  if (channel_ != nullptr) wants_write_ = channel_->UnsentBytes() > 0;
  PublishSizes();
  return there;
}

ssize_t Connection::SendOnce() {
  std::array<std::string_view, kSentParts> parts;
  const size_t count = output_.Unsent(released_, parts);
  if (channel_ != nullptr) return channel_->Write(std::span(parts).first(count));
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
  if (std::exchange(failed_, true)) return;
  Release(covered);
  waits_.clear();
  closing = true;
  // The origin of a twin decides itself what its client is told, because it may repeat reads.
  failure_ = has_origin() ? "" : "-" + std::string(error) + "\r\n";
}

// This is called when all released output has been sent. Returns true if there is more to send.
bool Connection::AppendFailure() {
  if (!failed_) [[likely]]
    return false;
  DropOutput();
  if (failure_) output_.text() += *failure_;
  failure_.reset();
  sealed_ = released_ = output_.end();
  return output_.sent() < released_;
}

void Connection::DropOutput() {
  output_.Drop();
  sealed_ = released_ = output_.end();
  waits_.clear();
  PublishSizes();
}

void Connection::Close(bool after_reply) {
  using Kind = mail::Letter::Kind;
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
  if (owner_.host() == nullptr) return Answer::kNotEmbedded;
  return owner_.host()->RequestShutdown() ? Answer::kPassedOn : Answer::kRefused;
}

// Comes from whichever thread read the last key that the parked command waits for, or ran it.
void Connection::OnLoaded() {
  session_.mailbox->Send({.kind = mail::Letter::Kind::kReady, .session = session_.id});
}

// Between its replies, whatever CLIENT REPLY says.
void Connection::Hear(pubsub::JoinedText& messages, uint64_t log_position) {
  if (broken || closing) return;
  const BlockRef& text = messages.For(session_.protocol);
  if (pushes_.HoldMessage(text->view(), RunsOnOtherThread(session_))) {
    // It comes later.
  } else if (text->size >= pubsub::kSharedTextBytes) {
    output_.AppendShared(text);
  } else {
    AppendPush(text->view());
  }
  session_.log_position = std::max(session_.log_position, log_position);
  owner_.Touch(*this);
}

void Connection::PublishSizes() {
  output_bytes_.store(UnsentBytes(), std::memory_order_relaxed);
  // While a request is incomplete, what is known of it counts as arguments.
  const size_t unread = input_size_ - parsed_;
  const size_t arguments = std::min(parser_.bytes_parsed(), unread);
  query_bytes_.store(unread - arguments, std::memory_order_relaxed);
  session_.shared.argument_bytes.store(arguments, std::memory_order_relaxed);
  query_free_bytes_.store(input_.size() - input_size_, std::memory_order_relaxed);
  const uint64_t shared = output_.SharedBytes();
  shared_output_bytes_.store(shared, std::memory_order_relaxed);
  const uint64_t bytes = sizeof(Connection) + output_.UnsentBytes() - shared + input_.size() +
                         incoming_bytes + pubsub::Subscriber::bytes() +
                         (channel_ == nullptr ? 0 : channel_->HeldBytes()) +
                         session_.shared.queued_bytes.load(std::memory_order_relaxed) +
                         session_.shared.watch_bytes.load(std::memory_order_relaxed) +
                         session_.shared.prefix_bytes.load(std::memory_order_relaxed);
  if (bytes == counted_bytes_ && shared == counted_shared_) return;
  owner_.meter().CountBuffers(static_cast<int64_t>(bytes - counted_bytes_),
                              static_cast<int64_t>(shared - counted_shared_));
  counted_bytes_ = bytes;
  counted_shared_ = shared;
}

}  // namespace holdfast::server
