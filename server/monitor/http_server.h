// Listens on `metrics-port`, at the addresses of `bind`, and keeps a bounded number of connections.
// It follows changes of `bind` and of the TLS parameters, and refuses those that it cannot apply.
//
// The Monitor owns it. It works on the thread that runs the context, which must have ended before
// the server is destroyed. An error is one line for the operator.
#pragma once

#include <asio/io_context.hpp>
#include <memory>
#include <string_view>
#include <vector>

#include "engine/config/config.h"
#include "holdfast/logger.h"
#include "holdfast/result.h"
#include "server/monitor/http_connection.h"
#include "server/monitor/http_handler.h"
#include "server/net/listener.h"
#include "server/net/tls_door.h"

namespace holdfast::monitor {

class HttpServer {
 public:
  HttpServer(asio::io_context& context, config::Config& config, Logger& logger, Handler handler);

  // It is called before the context runs.
  Status Listen();
  // The thread that called Listen may call it while the context runs.
  void StopListening();

 private:
  // If there is a `tls-port`, its own TlsDoor already reports on the same certificates.
  class TlsLogger final : public Logger {
   public:
    TlsLogger(const config::Config& config, Logger& logger) : config_(config), logger_(logger) {}
    void Write(LogLevel level, std::string_view line) override {
      if (config_.Integer("tls-port") == 0) logger_.Write(level, line);
    }

   private:
    const config::Config& config_;
    Logger& logger_;
  };

  Status Bind();
  Status RefuseChange(const Status& applied, std::string_view reply);
  void Accept(int fd, server::ConnectionAddresses addresses);
  void MakeRoom();

  asio::io_context& context_;
  config::Config& config_;
  Logger& logger_;
  const Handler handler_;
  const bool uses_tls_;
  TlsLogger tls_logger_;
  server::TlsDoor tls_;
  server::Listener listener_;
  std::vector<std::shared_ptr<HttpConnection>> connections_;
  std::vector<config::Subscription> subscriptions_;
};

}  // namespace holdfast::monitor
