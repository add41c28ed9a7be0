#include "server/monitor/http_server.h"

#include <unistd.h>

#include <algorithm>
#include <string>
#include <utility>

#include "server/process/file_limit.h"

namespace holdfast::monitor {
namespace {

constexpr size_t kMostConnections = 64;

Status NamingParameter(std::string_view name, Status status) {
  if (!status) status.error().message.insert(0, std::string(name) + ": ");
  return status;
}

}  // namespace

HttpServer::HttpServer(asio::io_context& context, config::Config& config, Logger& logger,
                       Handler handler)
    : context_(context),
      config_(config),
      logger_(logger),
      handler_(std::move(handler)),
      uses_tls_(config.Bool("metrics-tls")),
      tls_logger_(config, logger),
      tls_(context, config, tls_logger_, server::TlsDoor::Port::kMetrics),
      listener_(context, logger, [this](int fd, server::ConnectionAddresses addresses) {
        Accept(fd, std::move(addresses));
      }) {}

Status HttpServer::Listen() {
  if (uses_tls_) {
    HF_TRY_STATUS(NamingParameter("metrics-tls", tls_.Load()));
    tls_.WatchFiles();
    subscriptions_.push_back(config_.AfterChange(
        {"tls-auto-reload-interval"}, [this](const config::Config&) { tls_.WatchFiles(); }));
    subscriptions_.push_back(server::OnTlsChange(config_, [this](const config::Config&) {
      return RefuseChange(tls_.Load(), "Unable to update TLS configuration. Check server logs.");
    }));
  }
  HF_TRY_STATUS(Bind());
  if (!listener_.ListensAnywhere()) {
    return MakeError(ErrorCode::kInvalidArgument,
                     "metrics-port: 'bind' names no address that this machine has");
  }
  subscriptions_.push_back(config_.OnChange({"bind"}, [this](const config::Config&) {
    return RefuseChange(Bind(), "Failed to bind to specified addresses.");
  }));
  return {};
}

void HttpServer::StopListening() {
  subscriptions_.clear();
  listener_.Close();
}

Status HttpServer::Bind() {
  return NamingParameter(
      "metrics-port",
      listener_.ListenTcp({.names = config_.Words("bind"),
                           .port = static_cast<uint16_t>(config_.Integer("metrics-port")),
                           .backlog = static_cast<int>(config_.Integer("tcp-backlog")),
                           .port_parameter = "metrics-port"}));
}

// CONFIG SET replies as it does for the other ports, and the cause goes to the log.
Status HttpServer::RefuseChange(const Status& applied, std::string_view reply) {
  if (applied) return {};
  logger_.Write(LogLevel::kWarning, applied.error().message);
  return MakeError(applied.error().code, std::string(reply));
}

void HttpServer::Accept(int fd, server::ConnectionAddresses addresses) {
  MakeRoom();
  asio::posix::stream_descriptor socket(context_);
  asio::error_code error;
  // The last file descriptors are reserved for the log and the cold tier.
  if (!server::IsSpareFile(fd)) socket.assign(fd, error);
  if (!socket.is_open()) {
    ::close(fd);
    return;
  }
  std::unique_ptr<server::tls::Channel> channel = uses_tls_ ? tls_.Meet(fd) : nullptr;
  if (uses_tls_ && channel == nullptr) return;
  Peer peer{.address = std::move(addresses.peer),
            .local_address = std::move(addresses.local),
            .uses_tls = uses_tls_};
  connections_.push_back(std::make_shared<HttpConnection>(std::move(socket), std::move(channel),
                                                          std::move(peer), handler_));
  connections_.back()->Start();
}

// Refusing the new client instead would let a few slow ones lock out the health checks.
void HttpServer::MakeRoom() {
  std::erase_if(connections_, [](const auto& connection) { return connection->closed(); });
  if (connections_.size() < kMostConnections) return;
  const auto oldest = std::ranges::min_element(connections_, {}, &HttpConnection::active_at);
  (*oldest)->Close();
  connections_.erase(oldest);
}

}  // namespace holdfast::monitor
