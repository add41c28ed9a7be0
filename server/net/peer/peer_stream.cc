#include "server/net/peer/peer_stream.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <asio/ip/tcp.hpp>
#include <asio/posix/stream_descriptor.hpp>
#include <asio/post.hpp>
#include <asio/steady_timer.hpp>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <optional>
#include <utility>
#include <vector>

#include "engine/support/host_lookup.h"
#include "engine/support/uninherited_socket.h"
#include "server/net/peer/peer_output.h"
#include "server/tls/channel.h"

namespace holdfast::server {
namespace {

constexpr auto kPeerOpenTimeout = std::chrono::seconds(5);
// After this time a peer is dialled at the address that its name had last.
constexpr auto kWaitForKnownPeer = std::chrono::milliseconds(100);
// One handler reads or writes about this much at most, so that timers and other sockets get a turn.
constexpr size_t kPeerBytesPerTurn = 512 << 10;
constexpr size_t kPeerReadBytes = 64 << 10;
constexpr size_t kPeerRecordBytes = 16 << 10;

void SetPeerSocketOption(int fd, int level, int name, int value) {
  static_cast<void>(::setsockopt(fd, level, name, &value, sizeof(value)));
}

// A raft link that has silently died must end within seconds. Unacknowledged data suspends the
// keepalive, so a tunnel needs a limit too. A twin's own connection gets none, because a leader may
// rightly stop reading from it for a long time.
void TunePeerSocket(int fd, char mark) {
  const bool raft = mark == kRaftMark;
  SetPeerSocketOption(fd, IPPROTO_TCP, TCP_NODELAY, 1);
  SetPeerSocketOption(fd, SOL_SOCKET, SO_KEEPALIVE, 1);
  SetPeerSocketOption(fd, IPPROTO_TCP, TCP_KEEPIDLE, raft ? 1 : 10);
  SetPeerSocketOption(fd, IPPROTO_TCP, TCP_KEEPINTVL, raft ? 1 : 2);
  SetPeerSocketOption(fd, IPPROTO_TCP, TCP_KEEPCNT, 5);
  if (raft) SetPeerSocketOption(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, 3000);
  if (mark == kTunnelMark) SetPeerSocketOption(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, 20'000);
}

// Makes a TCP connection to the first address of a host that accepts it.
class PeerConnector : public std::enable_shared_from_this<PeerConnector> {
 public:
  // It receives a socket, or -1 and the reason.
  using Done = std::function<void(int fd, const std::string& reason)>;

  PeerConnector(asio::io_context& context, Done done)
      : socket_(context), timer_(context), done_(std::move(done)) {}

  void Start(const std::string& host, uint16_t port) {
    if (!done_) return;
    asio::error_code not_numeric;
    const asio::ip::address address = asio::ip::make_address(host, not_numeric);
    if (!not_numeric) {
      endpoints_.emplace_back(address, port);
      return TryNext("");
    }
    Resolve(host, port);
  }

  void Cancel() {
    done_ = nullptr;
    ++attempt_;
    lookup_.reset();
    timer_.cancel();
    asio::error_code ignored;
    socket_.close(ignored);
  }

 private:
  using Endpoint = asio::ip::tcp::endpoint;

  // The old address of a deleted name is safe to use, because the peer must show a certificate.
  void Resolve(const std::string& host, uint16_t port) {
    port_ = port;
    lookup_deadline_ = std::chrono::steady_clock::now() + kPeerOpenTimeout;
    auto wake = [weak = weak_from_this(), executor = timer_.get_executor()] {
      asio::post(executor, [weak] {
        if (const auto self = weak.lock()) self->CheckLookup();
      });
    };
    lookup_.emplace(host, HostLookup::Options{.fallback_after = kWaitForKnownPeer,
                                              .accepts_deleted_name = true,
                                              .on_finished = std::move(wake)});
    CheckLookup();
  }

  void CheckLookup() {
    if (!lookup_) return;
    const auto now = std::chrono::steady_clock::now();
    const std::optional<Result<HostLookup::Addresses>> found = lookup_->Await({});
    if (!found) {
      if (now >= lookup_deadline_) return Finish(-1, "the host name was not resolved in time");
      const auto fallback_time = lookup_->fallback_time();
      timer_.expires_at(now < fallback_time ? fallback_time : lookup_deadline_);
      return timer_.async_wait([self = shared_from_this()](asio::error_code cancelled) {
        if (!cancelled) self->CheckLookup();
      });
    }
    lookup_.reset();
    if (!*found) return Finish(-1, "the host name was not resolved: " + found->error().message);
    for (const std::string& text : **found) {
      asio::error_code error;
      const asio::ip::address address = asio::ip::make_address(text, error);
      if (!error) endpoints_.emplace_back(address, port_);
    }
    // A name in `bind` stands for an IPv4 address, so those are tried first.
    std::ranges::stable_partition(endpoints_,
                                  [](const Endpoint& one) { return one.address().is_v4(); });
    TryNext("the host has no address");
  }

  void TryNext(std::string reason) {
    ++attempt_;
    asio::error_code ignored;
    socket_.close(ignored);
    while (next_ < endpoints_.size()) {
      const int error = Connect(endpoints_[next_++]);
      if (error == 0) return AwaitConnection();
      reason = std::strerror(error);
    }
    Finish(-1, reason);
  }

  // Returns errno, or 0 if the connection is being made.
  int Connect(const Endpoint& endpoint) {
    const int fd = OpenUninheritedSocket([&endpoint] {
      return ::socket(endpoint.protocol().family(), SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    });
    if (fd < 0) return errno;
    // Otherwise the local port of this socket could keep a restarting node from listening.
    SetPeerSocketOption(fd, SOL_SOCKET, SO_REUSEADDR, 1);
    int error =
        ::connect(fd, endpoint.data(), static_cast<socklen_t>(endpoint.size())) == 0 ? 0 : errno;
    if (error == 0 || error == EINPROGRESS) {
      asio::error_code refused;
      socket_.assign(fd, refused);
      error = refused.value();
    }
    if (error != 0) ::close(fd);
    return error;
  }

  void AwaitConnection() {
    timer_.expires_after(kPeerOpenTimeout);
    timer_.async_wait([self = shared_from_this(), attempt = attempt_](asio::error_code) {
      if (attempt == self->attempt_) self->TryNext("the connection timed out");
    });
    socket_.async_wait(asio::posix::stream_descriptor::wait_write,
                       [self = shared_from_this(), attempt = attempt_](asio::error_code) {
                         if (attempt == self->attempt_) self->OnConnected();
                       });
  }

  void OnConnected() {
    int error = 0;
    socklen_t size = sizeof(error);
    if (::getsockopt(socket_.native_handle(), SOL_SOCKET, SO_ERROR, &error, &size) != 0)
      error = errno;
    if (error != 0) return TryNext(std::strerror(error));
    Finish(socket_.release(), "");
  }

  void Finish(int fd, const std::string& reason) {
    const Done done = std::move(done_);
    Cancel();
    done(fd, reason);
  }

  asio::posix::stream_descriptor socket_;
  asio::steady_timer timer_;
  Done done_;
  std::optional<HostLookup> lookup_;
  std::chrono::steady_clock::time_point lookup_deadline_;
  uint16_t port_ = 0;
  std::vector<Endpoint> endpoints_;
  size_t next_ = 0;
  uint64_t attempt_ = 0;  // Handlers of earlier attempts do nothing.
};

// The state of a stream. Handlers share it, so it survives a callback that destroys the stream.
class PeerSession : public std::enable_shared_from_this<PeerSession> {
 public:
  PeerSession(asio::io_context& context, std::shared_ptr<const tls::Context> tls,
              PeerStream::Callbacks callbacks)
      : context_(context),
        tls_(std::move(tls)),
        callbacks_(std::move(callbacks)),
        socket_(context),
        timer_(context) {}

  void Dial(const std::string& host, uint16_t port, char mark) {
    // Close cancels the connector, so it never calls a session that is gone.
    connector_ =
        std::make_shared<PeerConnector>(context_, [this, mark](int fd, const std::string& reason) {
          const auto self = shared_from_this();
          if (fd < 0) return Fail(reason);
          if (!Adopt(fd, mark)) return;
          channel_->BecomeDialler({&mark, 1});
          Handshake();
        });
    asio::post(context_, [connector = connector_, host, port] { connector->Start(host, port); });
  }

  void Accept(int fd, char mark) {
    if (Adopt(fd, mark)) Post(&PeerSession::Handshake);
  }

  void Close() {
    if (std::exchange(closed_, true)) return;
    if (connector_ != nullptr) connector_->Cancel();
    timer_.cancel();
    channel_.reset();
    output_ = {};
    // A forked child may hold a copy of the socket, which would keep the connection open.
    if (socket_.is_open()) ::shutdown(socket_.native_handle(), SHUT_WR);
    asio::error_code ignored;
    socket_.close(ignored);
  }

  bool open() const { return channel_ && channel_->open(); }
  std::string PeerName() const { return open() ? channel_->PeerName() : std::string(); }
  // It is null once nothing can be sent any more.
  PeerOutput* output() { return closed_ || send_error_ != 0 ? nullptr : &output_; }
  uint64_t QueuedBytes() const { return output_.size() + (open() ? channel_->UnsentBytes() : 0); }

  void Flush() {
    if (!open() || awaits_room_ || send_error_ != 0 || QueuedBytes() == 0) return;
    if (!SendSome()) return OnSendError();
    if (QueuedBytes() == 0) return;
    awaits_room_ = true;
    Await(asio::posix::stream_descriptor::wait_write, &PeerSession::OnRoom);
  }

  void SetPaused(bool paused) {
    paused_ = paused;
    if (!paused && std::exchange(read_postponed_, false)) Post(&PeerSession::Read);
  }

 private:
  using Step = void (PeerSession::*)();

  void Post(Step step) {
    asio::post(context_, [self = shared_from_this(), step] {
      if (!self->closed_) (*self.*step)();
    });
  }

  void Await(asio::posix::stream_descriptor::wait_type event, Step step) {
    socket_.async_wait(event, [self = shared_from_this(), step](asio::error_code error) {
      if (error) return self->Fail(error.message());
      if (!self->closed_) (*self.*step)();
    });
  }

  bool Adopt(int fd, char mark) {
    asio::error_code error;
    socket_.assign(fd, error);
    if (error) {
      ::close(fd);
      asio::post(context_, [self = shared_from_this(), error] { self->Fail(error.message()); });
      return false;
    }
    TunePeerSocket(fd, mark);
    channel_.emplace(tls_, fd);
    timer_.expires_after(kPeerOpenTimeout);
    timer_.async_wait([self = shared_from_this()](asio::error_code cancelled) {
      if (!cancelled && !self->open()) self->Fail("the TLS handshake timed out");
    });
    return true;
  }

  void Handshake() {
    const tls::Channel::Progress progress = channel_->Handshake();
    if (progress == tls::Channel::Progress::kFailed) return Fail(ReasonOfEnd());
    if (progress == tls::Channel::Progress::kWaits) {
      return Await(channel_->UnsentBytes() > 0 ? asio::posix::stream_descriptor::wait_write
                                               : asio::posix::stream_descriptor::wait_read,
                   &PeerSession::Handshake);
    }
    if (!channel_->HasPeerCertificate())
      return Fail(std::string(kTlsFailure) + "the peer has shown no certificate");
    timer_.cancel();
    if (callbacks_.on_open) callbacks_.on_open();
    Flush();
    // OpenSSL may have read beyond the handshake, and the socket would not report those bytes.
    if (!closed_) Read();
  }

  void Read() {
    read_postponed_ = paused_;
    if (paused_) return;
    std::array<char, kPeerReadBytes> room;
    for (size_t total = 0; total < kPeerBytesPerTurn;) {
      const ssize_t read = channel_->Read(room.data(), room.size());
      if (read == 0) return Fail(ReasonOfEnd());
      if (read < 0) break;
      const auto size = static_cast<size_t>(read);
      if (callbacks_.on_data) callbacks_.on_data({room.data(), size});
      if (closed_) return;
      total += size;
      // After a short read the socket is probably empty, and the wait below reports it if not.
      if (size < kPeerRecordBytes && !channel_->HasInput()) break;
    }
    if (channel_->HasInput()) return Post(&PeerSession::Read);
    Await(asio::posix::stream_descriptor::wait_read, &PeerSession::Read);
  }

  // Returns false, with errno, if the connection is broken.
  bool SendSome() {
    if (!channel_->Flush()) return false;
    std::array<std::string_view, 32> room;
    size_t total = 0;
    while (output_.size() > 0 && channel_->UnsentBytes() == 0 && total < kPeerBytesPerTurn) {
      const ssize_t taken = channel_->Write(output_.Front(room));
      if (taken < 0 || !channel_->Flush()) return false;
      output_.Drop(static_cast<size_t>(taken));
      total += static_cast<size_t>(taken);
    }
    return true;
  }

  // The reading side reports the end, after it has delivered what the peer sent before it left.
  void OnSendError() {
    send_error_ = errno;
    output_ = {};
    ::shutdown(socket_.native_handle(), SHUT_RDWR);
  }

  void OnRoom() {
    awaits_room_ = false;
    Flush();
    if (!awaits_room_ && send_error_ == 0 && callbacks_.on_drained) callbacks_.on_drained();
  }

  std::string ReasonOfEnd() const {
    if (channel_->failure().empty())
      return send_error_ != 0 ? std::strerror(send_error_) : "the connection has ended";
    const std::string problem = channel_->CertificateProblem();
    return std::string(kTlsFailure) + (problem.empty()
                                           ? channel_->failure()
                                           : "the peer's certificate is not accepted: " + problem);
  }

  void Fail(const std::string& reason) {
    if (closed_) return;
    Close();
    if (callbacks_.on_closed) callbacks_.on_closed(reason);
  }

  asio::io_context& context_;
  const std::shared_ptr<const tls::Context> tls_;
  const PeerStream::Callbacks callbacks_;
  std::shared_ptr<PeerConnector> connector_;
  asio::posix::stream_descriptor socket_;
  asio::steady_timer timer_;
  std::optional<tls::Channel> channel_;
  PeerOutput output_;  // These bytes have not been encrypted yet.
  int send_error_ = 0;
  bool awaits_room_ = false;
  bool paused_ = false;
  bool read_postponed_ = false;  // No handler will call Read until the pause ends.
  bool closed_ = false;
};

class TlsPeerStream final : public PeerStream {
 public:
  explicit TlsPeerStream(std::shared_ptr<PeerSession> session) : session_(std::move(session)) {}
  ~TlsPeerStream() override { session_->Close(); }
  TlsPeerStream(const TlsPeerStream&) = delete;
  TlsPeerStream& operator=(const TlsPeerStream&) = delete;

  bool open() const override { return session_->open(); }
  std::string PeerName() const override { return session_->PeerName(); }
  void Write(std::string_view bytes) override {
    if (PeerOutput* output = session_->output()) output->Append(bytes);
  }
  void WriteShared(std::string_view bytes, std::shared_ptr<const void> owner) override {
    if (PeerOutput* output = session_->output()) output->AppendShared(bytes, std::move(owner));
  }
  void Flush() override { session_->Flush(); }
  void SetReadingPaused(bool paused) override { session_->SetPaused(paused); }
  uint64_t QueuedBytes() const override { return session_->QueuedBytes(); }

 private:
  const std::shared_ptr<PeerSession> session_;
};

}  // namespace

std::unique_ptr<PeerStream> PeerStream::Dial(asio::io_context& context,
                                             std::shared_ptr<const tls::Context> tls,
                                             const std::string& host, uint16_t port, char mark,
                                             Callbacks callbacks) {
  auto session = std::make_shared<PeerSession>(context, std::move(tls), std::move(callbacks));
  session->Dial(host, port, mark);
  return std::make_unique<TlsPeerStream>(std::move(session));
}

std::unique_ptr<PeerStream> PeerStream::Accept(asio::io_context& context,
                                               std::shared_ptr<const tls::Context> tls, int fd,
                                               Callbacks callbacks, char mark) {
  auto session = std::make_shared<PeerSession>(context, std::move(tls), std::move(callbacks));
  session->Accept(fd, mark);
  return std::make_unique<TlsPeerStream>(std::move(session));
}

}  // namespace holdfast::server
