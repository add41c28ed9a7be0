#include "server/net/server.h"

#include <fcntl.h>
#include <fmt/core.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <string>
#include <utility>

#include "engine/store.h"
#include "engine/support/thread_count.h"
#include "engine/support/uninherited_socket.h"
#include "holdfast/check.h"
#include "holdfast/start_thread.h"
#include "server/net/forward/leader_probe.h"
#include "server/net/peer/peer_stream.h"
#include "server/net/protected_mode.h"
#include "server/net/spare_thread.h"

namespace holdfast::server {
namespace {

constexpr std::string_view kTooManyClients = "-ERR max number of clients reached\r\n";
constexpr std::string_view kNoPort = "Unable to listen on this port. Check server logs.";
constexpr std::string_view kNoTls = "Unable to update TLS configuration. Check server logs.";
constexpr std::string_view kFewFilesLeft =
    "new clients are refused because the log and the cold tier need the remaining file "
    "descriptors; raise 'ulimit -n'";

void SetKeepAlive(int fd, int seconds) {
  const int on = 1;
  if (seconds <= 0 || ::setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof(on)) != 0) return;
  const int interval = std::max(1, seconds / 3);
  const int probes = 3;
  ::setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &seconds, sizeof(seconds));
  ::setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &interval, sizeof(interval));
  ::setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &probes, sizeof(probes));
}

}  // namespace

Server::Server(Store& store, config::Config& config, Logger& logger, ServerOptions options)
    : store_(store),
      config_(config),
      logger_(logger),
      options_(std::move(options)),
      client_memory_(store, logger) {
  HF_CHECK(options_.io_threads > 0);
  for (size_t i = 0; i < options_.io_threads; ++i)
    threads_.push_back(std::make_unique<IoThread>(store, client_memory_, options_.host,
                                                  options_.peer_tls, twin_outcomes_));
  // In a cluster, connections cannot move, because their links to the leader belong to a thread.
  const bool is_standalone = !options_.peer_tls && options_.host == nullptr;
  const bool uses_all_cores = threads_.size() >= std::max<uint64_t>(UsableProcessors(), 2);
  if (is_standalone && uses_all_cores && config.Integer("io-threads") == 0) {
    spare_ = std::make_unique<SpareThread>(threads_.size(), threads_.back()->counts());
    for (size_t i = 0; i < threads_.size(); ++i) threads_[i]->UseSpareThread(*spare_, i);
  }
  if (options_.on_forwarding_problem) {
    leader_probe_ = std::make_unique<LeaderProbe>(threads_[0]->context(), store, options_.peer_tls,
                                                  *twin_outcomes_, options_.on_forwarding_problem);
  }
  listener_ = std::make_unique<Listener>(
      threads_[0]->context(), logger,
      [this](int fd, ConnectionAddresses addresses) { Accept(fd, std::move(addresses)); });
  tls_ = std::make_unique<TlsDoor>(threads_[0]->context(), config, logger, TlsDoor::Port::kClients,
                                   options_.kept_tls);
}

// Threads are left only if StartThreads could not start all of them.
Server::~Server() {
  if (running_.empty()) return;
  Stop();
  for (std::thread& thread : running_) thread.join();
}

TcpAddresses Server::Addresses() const {
  return {.names = config_.Words("bind"),
          .port = static_cast<uint16_t>(config_.Integer("port")),
          .tls_port = static_cast<uint16_t>(config_.Integer("tls-port")),
          .backlog = static_cast<int>(config_.Integer("tcp-backlog")),
          .plain_port =
              static_cast<uint16_t>(options_.peer_tls ? config_.Integer("cluster-plain-port") : 0),
          .plain_port_keeps_tls = options_.kept_tls->plain_port_uses_tls.load(),
          .port_parameter = options_.host == nullptr ? "port" : ""};
}

void Server::HoldClients(std::chrono::milliseconds longest) {
  listener_->DeferAccepting();
  hold_timer_.emplace(threads_[0]->context(), longest);
  hold_timer_->async_wait([this](asio::error_code cancelled) {
    if (!cancelled) ReleaseClients();
  });
}

void Server::ReleaseClients() { listener_->StartAccepting(); }

Status Server::Listen() {
  if (options_.tcp) HF_TRY_STATUS(ListenTcp());
  if (const std::string path = config_.Path("unixsocket"); options_.unix_socket && !path.empty()) {
    const Status listening = listener_->ListenUnix(
        {.path = path,
         .permissions = static_cast<uint32_t>(config_.Integer("unixsocketperm")),
         .group = config_.Text("unixsocketgroup"),
         .backlog = static_cast<int>(config_.Integer("tcp-backlog"))});
    HF_TRY_STATUS(store_.core().failures().Note(listening, FailureCause::kUnixSocket));
  }
  if (options_.host != nullptr && !options_.host->SharedSocket().empty()) {
    return listener_->ListenUnix({.path = std::string(options_.host->SharedSocket()),
                                  .permissions = 0600,
                                  .group = {},
                                  .backlog = static_cast<int>(config_.Integer("tcp-backlog"))});
  }
  if (!options_.tcp) return {};
  if (!listener_->ListensAnywhere()) {
    return MakeError(ErrorCode::kInvalidArgument,
                     options_.host == nullptr
                         ? "Configured to not listen anywhere, exiting."
                         : "could not listen: the machine has none of the addresses");
  }
  KeepModeOfPlainPort();
  FollowConfig();
  return {};
}

// The flag is set for as long as a socket accepts more clients than `bind` allows.
Status Server::ListenOnConfiguredAddresses() {
  constexpr std::string_view kDefaultBind = config::kRows[config::RowIndex("bind")].default_text;
  if (options_.explains_default_bind && config_.Text("bind") == kDefaultBind) {
    TcpAddresses everywhere = Addresses();
    everywhere.names = {"*", "-::*"};
    const bool before = serves_only_loopback_.exchange(true);
    if (listener_->ListenTcp(everywhere)) return {};
    serves_only_loopback_ = before;
  }
  HF_TRY_STATUS(listener_->ListenTcp(Addresses()));
  serves_only_loopback_ = false;
  return {};
}

Status Server::ListenTcp() {
  HF_TRY_STATUS(tls_->Load());
  if (!options_.any_port) return ListenOnConfiguredAddresses();
  HF_TRY_STATUS(listener_->ListenOnFreePort(Addresses()));
  const std::string port[] = {std::to_string(listener_->port())};
  HF_CHECK(config_.SetAtStart("port", port));
  return {};
}

// This runs only when a change can no longer be refused, because TLS cannot be taken back.
void Server::KeepModeOfPlainPort() {
  const TcpAddresses addresses = Addresses();
  if (addresses.plain_port == 0) return;
  const bool uses_tls = listener_->PlainPortUsesTls();
  if (uses_tls) options_.kept_tls->plain_port_uses_tls.store(true);
  const auto report = [&](LogLevel level, std::string_view mode) {
    logger_.Write(level, fmt::format("cluster-plain-port {} {}", addresses.plain_port, mode));
  };
  if (addresses.port == 0 && addresses.tls_port != 0) {
    report(LogLevel::kNotice, "uses TLS");
  } else if (uses_tls) {
    report(
        LogLevel::kWarning,
        "keeps using TLS. After a restart it is unencrypted, unless port is 0 and tls-port is set");
  } else if (addresses.tls_port != 0) {
    report(LogLevel::kWarning, "is unencrypted although tls-port is set, because port is not 0");
  } else {
    report(LogLevel::kNotice, "is unencrypted");
  }
}

// What can fail when it is applied fails CONFIG SET, in redis-server's words.
void Server::FollowConfig() {
  for (const config::RowKey port : {config::RowKey("port"), config::RowKey("tls-port")}) {
    subscriptions_.push_back(
        config_.OnChange({port}, [this](const config::Config&) { return ListenAgain(kNoPort); }));
  }
  subscriptions_.push_back(config_.AfterChange(
      {"port", "tls-port"}, [this](const config::Config&) { KeepModeOfPlainPort(); }));
  subscriptions_.push_back(config_.OnChange({"bind"}, [this](const config::Config&) {
    return ListenAgain("Failed to bind to specified addresses.");
  }));
  subscriptions_.push_back(OnTlsChange(
      config_, [this](const config::Config&) { return RefuseIfFailed(kNoTls, tls_->Load()); }));
  subscriptions_.push_back(config_.AfterChange(
      {"tls-auto-reload-interval"}, [this](const config::Config&) { tls_->WatchFiles(); }));
}

// The reason goes to the log, as clients know these texts.
Status Server::RefuseIfFailed(std::string_view refusal, const Status& applied) {
  if (applied) return {};
  logger_.Write(LogLevel::kWarning, applied.error().message);
  return MakeError(applied.error().code, std::string(refusal));
}

// By the thread that runs CONFIG SET.
Status Server::ListenAgain(std::string_view refusal) {
  HF_TRY_STATUS(RefuseIfFailed(kNoTls, tls_->Prepare()));
  HF_TRY_STATUS(RefuseIfFailed(refusal, ListenOnConfiguredAddresses()));
  if (!listener_->ListensAnywhere())
    logger_.Write(LogLevel::kWarning,
                  "the server no longer listens on any address; existing connections stay open");
  return {};
}

void Server::StartThreads() {
  started_ = true;
  if (options_.tcp) tls_->WatchFiles();
  running_.reserve(threads_.size());
  for (size_t i = 1; i < threads_.size(); ++i) {
    running_.push_back(NewThread([thread = threads_[i].get()] { thread->Run(); }));
  }
}

void Server::Run() {
  if (!started_) StartThreads();
  threads_[0]->Run();
  for (std::thread& thread : running_) thread.join();
  running_.clear();
  subscriptions_.clear();
  listener_->Close();
}

void Server::Stop() {
  for (const auto& thread : threads_) thread->Stop();
}

void Server::StopListening() { listener_->Close(); }

void Server::StartInBackground() {
  HF_CHECK(!started_);
  StartThreads();
  running_.push_back(NewThread([thread = threads_[0].get()] { thread->Run(); }));
}

void Server::Drain(std::chrono::milliseconds timeout) {
  HF_CHECK(running_.size() == threads_.size());
  subscriptions_.clear();  // From now on CONFIG SET cannot open a port again.
  listener_->Close();
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  for (const auto& thread : threads_) thread->Drain(deadline);
  for (std::thread& thread : running_) thread.join();
  running_.clear();
}

std::vector<int> Server::TakeShutdownSockets() {
  HF_CHECK(running_.empty());
  std::vector<int> sockets;
  for (const auto& thread : threads_) {
    for (const int fd : thread->TakeShutdownSockets()) sockets.push_back(fd);
  }
  return sockets;
}

Result<int> Server::Connect(bool full_rights) {
  int ends[2];
  // The other end belongs to the caller, who may pass it on to a child.
  const int ours = OpenUninheritedSocket([&ends] {
    return ::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) == 0 ? ends[0] : -1;
  });
  if (ours < 0) {
    return MakeError(ErrorCode::kIoError,
                     fmt::format("could not create a socket pair: {}", std::strerror(errno)));
  }
  const int theirs = ends[1];
  const bool spare_file = options_.is_spare_file(std::max(ours, theirs));
  if (spare_file || HasMaxClients()) {
    ::close(ours);
    ::close(theirs);
    store_.statistics().rejected_connections.fetch_add(1, std::memory_order_relaxed);
    return MakeError(ErrorCode::kUnavailable,
                     std::string(spare_file ? kFewFilesLeft : "max number of clients reached"));
  }
  HF_CHECK(::fcntl(ours, F_SETFL, O_NONBLOCK) == 0);
  LeastLoaded().Adopt(ours, {.peer = "socketpair:0",
                             .local = "socketpair:0",
                             .unix_socket = true,
                             .socket_pair = true,
                             .full_rights = full_rights});
  return theirs;
}

// A twin does not count towards `maxclients`, which its client's own node has enforced.
void Server::AdoptTwin(char mark, int fd, std::string peer_address) {
  std::shared_ptr<const tls::Context> tls = options_.peer_tls ? options_.peer_tls() : nullptr;
  if (tls == nullptr || options_.is_spare_file(fd)) {
    store_.statistics().rejected_connections.fetch_add(1, std::memory_order_relaxed);
    ::close(fd);
    return;
  }
  if (mark == kTunnelMark) {
    const auto least = std::ranges::min_element(threads_, {}, &IoThread::tunnels);
    return (*least)->AdoptTunnel(fd, std::move(peer_address), std::move(tls));
  }
  const int on = 1;
  ::setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
  SetKeepAlive(fd, static_cast<int>(config_.Integer("tcp-keepalive")));
  LeastLoaded().Adopt(fd,
                      {.peer = std::move(peer_address),
                       .local = std::string(kTwinLocalAddress),
                       .tls = true,
                       .twin = true},
                      std::make_unique<tls::Channel>(std::move(tls), fd));
}

bool Server::HasMaxClients() const {
  size_t connections = 0;
  for (const auto& thread : threads_) connections += thread->clients();
  return connections >= static_cast<size_t>(config_.Integer("maxclients"));
}

IoThread& Server::LeastLoaded() {
  return **std::min_element(threads_.begin(), threads_.end(), [](const auto& a, const auto& b) {
    return a->connections() < b->connections();
  });
}

bool Server::RefusedAtTheDoor(int fd, const ConnectionAddresses& addresses) {
  std::string_view refusal;
  const bool spare_file = options_.is_spare_file(fd);
  if (spare_file && few_files_left_.Due()) logger_.Write(LogLevel::kWarning, kFewFilesLeft);
  if (spare_file || HasMaxClients()) {
    refusal = kTooManyClients;
  } else if (serves_only_loopback_ && !ReachedDefaultBind(addresses)) {
    refusal = kClosedContainerReply;
  } else if (!addresses.tls && IsProtectedFrom(addresses, store_)) {
    refusal = kProtectedReply;
  } else {
    return false;
  }
  store_.statistics().rejected_connections.fetch_add(1, std::memory_order_relaxed);
  // Best effort, as in Redis: the socket is new, so this fits its buffer. Who begins with a
  // handshake cannot read it.
  if (!addresses.tls) static_cast<void>(::send(fd, refusal.data(), refusal.size(), MSG_NOSIGNAL));
  ::close(fd);
  return true;
}

void Server::Accept(int fd, ConnectionAddresses addresses) {
  if (RefusedAtTheDoor(fd, addresses)) return;
  if (!addresses.unix_socket) SetKeepAlive(fd, static_cast<int>(config_.Integer("tcp-keepalive")));
  std::unique_ptr<tls::Channel> channel = addresses.tls ? tls_->Meet(fd) : nullptr;
  if (addresses.tls && channel == nullptr) {  // tls-port was taken away meanwhile
    ::close(fd);
    return;
  }
  IoThread* thread = &LeastLoaded();
  addresses.movable = spare_ != nullptr && addresses.IsLocal() && thread == threads_.back().get();
  if (addresses.movable) thread = threads_[spare_->ThreadFor(fd)].get();
  thread->Adopt(fd, std::move(addresses), std::move(channel));
}

}  // namespace holdfast::server
