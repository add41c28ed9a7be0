#include "server/monitor/http_connection.h"

#include <sys/socket.h>

#include <array>
#include <asio/post.hpp>
#include <cerrno>
#include <string_view>
#include <utility>
#include <variant>

namespace holdfast::monitor {
namespace {

// These limit a whole step, so a client gains nothing by sending or reading a byte now and then.
constexpr std::chrono::seconds kRequestTime{3};  // It includes the TLS handshake.
constexpr std::chrono::seconds kHandlingTime{30};
constexpr std::chrono::seconds kResponseTime{10};
constexpr std::chrono::seconds kDrainTime{1};
// This is longer than Prometheus's default interval between scrapes.
constexpr std::chrono::seconds kIdleTime{75};

constexpr auto kReadable = asio::posix::stream_descriptor::wait_read;
constexpr auto kWritable = asio::posix::stream_descriptor::wait_write;

bool WouldBlock() { return errno == EAGAIN || errno == EINTR; }

}  // namespace

HttpConnection::HttpConnection(asio::posix::stream_descriptor socket,
                               std::unique_ptr<server::tls::Channel> channel, Peer peer,
                               const Handler& handler)
    : socket_(std::move(socket)),
      channel_(std::move(channel)),
      deadline_(socket_.get_executor()),
      peer_(std::move(peer)),
      handler_(handler) {}

void HttpConnection::Start() {
  Enter(State::kReading, kRequestTime);
  Advance();
}

void HttpConnection::Close() {
  state_ = State::kClosed;
  channel_.reset();
  asio::error_code ignored;
  socket_.close(ignored);
  deadline_.cancel();
}

void HttpConnection::Enter(State state, std::chrono::seconds time_limit) {
  state_ = state;
  deadline_.expires_after(time_limit);
  deadline_.async_wait([self = shared_from_this()](asio::error_code cancelled) {
    // The deadline may have been moved after this call was queued.
    if (!cancelled && self->deadline_.expiry() <= std::chrono::steady_clock::now())
      self->OnDeadline();
  });
}

// Browsers open connections ahead of need, so one that has sent nothing is closed silently.
void HttpConnection::OnDeadline() {
  if (state_ != State::kReading || input_.empty()) return Close();
  Respond({HttpStatus::kRequestTimeout, "The request did not arrive within 3 seconds.\n"},
          /*is_head=*/false, /*keep_alive=*/false);
}

void HttpConnection::Await(asio::posix::stream_descriptor::wait_type event) {
  asio::error_code ignored;
  socket_.cancel(ignored);  // A deadline may have ended a state that was still waiting.
  socket_.async_wait(event, [self = shared_from_this()](asio::error_code error) {
    if (error != asio::error::operation_aborted) self->Advance();
  });
}

void HttpConnection::Advance() {
  switch (state_) {
    case State::kIdle:
    case State::kReading:
      return Read();
    case State::kWriting:
      return Write();
    case State::kDraining:
      return Drain();
    case State::kHandling:
    case State::kClosed:
      return;
  }
}

bool HttpConnection::FinishHandshake() {
  using Progress = server::tls::Channel::Progress;
  const Progress progress = channel_->Handshake();
  if (progress == Progress::kFailed) Close();
  if (progress == Progress::kWaits) Await(channel_->UnsentBytes() > 0 ? kWritable : kReadable);
  if (progress != Progress::kDone) return false;
  peer_.has_certificate = channel_->HasPeerCertificate();
  peer_.certificate_users = channel_->UserNames();
  return true;
}

void HttpConnection::Read() {
  if (channel_ != nullptr && !channel_->open() && !FinishHandshake()) return;
  std::array<char, 4096> buffer;
  while (input_.empty() || !HandleInput()) {
    const ssize_t size = channel_ != nullptr
                             ? channel_->Read(buffer.data(), buffer.size())
                             : ::recv(socket_.native_handle(), buffer.data(), buffer.size(), 0);
    if (size < 0 && WouldBlock()) return Await(kReadable);
    if (size <= 0) return Close();
    input_.append(buffer.data(), static_cast<size_t>(size));
  }
}

// Returns false if more input is needed.
bool HttpConnection::HandleInput() {
  if (state_ == State::kIdle) Enter(State::kReading, kRequestTime);
  const auto parsed = ParseRequest(input_);
  if (const auto* refusal = std::get_if<Response>(&parsed)) {
    Respond(*refusal, input_.starts_with("HEAD "), /*keep_alive=*/false);
    return true;
  }
  const auto* request = std::get_if<Request>(&parsed);
  if (request == nullptr) return false;
  input_.erase(0, request->size_bytes);
  active_at_ = std::chrono::steady_clock::now();
  Enter(State::kHandling, kHandlingTime);
  handler_(*request, peer_,
           [weak = weak_from_this(), is_head = request->is_head,
            keep_alive = request->keep_alive](const Response& response) {
             const auto self = weak.lock();
             if (self != nullptr && !self->closed()) self->Respond(response, is_head, keep_alive);
           });
  return true;
}

void HttpConnection::Respond(const Response& response, bool is_head, bool keep_alive) {
  output_ = SerializeResponse(response, is_head, keep_alive);
  sent_bytes_ = 0;
  keep_alive_ = keep_alive;
  Enter(State::kWriting, kResponseTime);
  Write();
}

void HttpConnection::Write() {
  while (sent_bytes_ < output_.size()) {
    const std::string_view rest[] = {std::string_view(output_).substr(sent_bytes_)};
    const ssize_t size = channel_ != nullptr ? channel_->Write(rest)
                                             : ::send(socket_.native_handle(), rest[0].data(),
                                                      rest[0].size(), MSG_NOSIGNAL);
    if (size < 0) return WouldBlock() ? Await(kWritable) : Close();
    sent_bytes_ += static_cast<size_t>(size);
  }
  if (channel_ != nullptr && !channel_->Flush()) return Close();
  if (channel_ != nullptr && channel_->UnsentBytes() > 0) return Await(kWritable);
  std::string().swap(output_);
  if (keep_alive_) {
    Enter(State::kIdle, kIdleTime);
  } else {
    channel_.reset();
    ::shutdown(socket_.native_handle(), SHUT_WR);
    Enter(State::kDraining, kDrainTime);
  }
  // Other connections run before this one's next pipelined request.
  asio::post(socket_.get_executor(), [self = shared_from_this()] { self->Advance(); });
}

// Closing a socket with unread input resets the connection, and the client may lose the response.
void HttpConnection::Drain() {
  std::array<char, 16 << 10> discarded;
  const ssize_t size = ::recv(socket_.native_handle(), discarded.data(), discarded.size(), 0);
  if (size > 0 || (size < 0 && WouldBlock())) return Await(kReadable);
  Close();
}

}  // namespace holdfast::monitor
