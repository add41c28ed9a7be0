#include "server/monitor/monitor.h"

#include <fmt/core.h>

#include <asio/executor_work_guard.hpp>
#include <asio/io_context.hpp>
#include <asio/post.hpp>
#include <exception>
#include <string>
#include <thread>
#include <utility>

#include "engine/persistence/directory/start_advice.h"
#include "holdfast/start_thread.h"
#include "holdfast/thread_name.h"
#include "server/monitor/health_socket.h"
#include "server/monitor/http_server.h"
#include "server/monitor/site.h"

namespace holdfast::monitor {

class Monitor::Running {
 public:
  Running(config::Config& config, Logger& logger)
      : site_(context_, store_),
        server_(context_, config, logger,
                [this](const Request& request, const Peer& peer, Responder respond) {
                  site_.Handle(request, peer, std::move(respond));
                }) {}
  Running(const Running&) = delete;
  Running& operator=(const Running&) = delete;
  ~Running() {
    server_.StopListening();
    context_.stop();
    if (thread_.joinable()) thread_.join();
  }

  Status Start() {
    HF_TRY_STATUS(server_.Listen());
    return StartThread(thread_, [this] {
      NameThisThread("http");
      const auto keep_running = asio::make_work_guard(context_);
      context_.run();
    });
  }

  void Attach(StoreLender lender) {
    store_.Attach(std::move(lender));
    asio::post(context_, [this] { site_.StartSampling(); });
  }

  void StopListening() { server_.StopListening(); }

 private:
  asio::io_context context_;
  StoreSlot store_;
  Site site_;
  HttpServer server_;
  std::thread thread_;
};

Monitor::Monitor() = default;
Monitor::~Monitor() = default;

// A second server in the same container finds the name taken, which is no reason to stop it.
void Monitor::StartHealthSocket(Logger& logger) {
  const std::string name = HealthSocketName();
  if (name.empty()) return;
  Status started;
  try {
    health_ = std::make_unique<HealthSocket>();
    started = health_->Start(name);
  } catch (const std::exception& error) {
    started = MakeError(ErrorCode::kIoError, error.what());
  }
  if (started) return;
  health_.reset();
  logger.Write(LogLevel::kWarning,
               "This server cannot answer the health check: " + started.error().message);
}

Status Monitor::Start(config::Config& config, Logger& logger) {
  StartHealthSocket(logger);
  const int64_t port = config.Integer("metrics-port");
  if (port == 0) return {};
  if (port == config.Integer("port") || port == config.Integer("tls-port")) {
    return MakeError(ErrorCode::kInvalidArgument,
                     "metrics-port must differ from port and from tls-port");
  }
  try {
    auto running = std::make_unique<Running>(config, logger);
    HF_TRY_STATUS(running->Start());
    running_ = std::move(running);
  } catch (const std::exception& error) {
    return CouldNotStart(error);
  }
  logger.Write(LogLevel::kNotice,
               fmt::format("The metrics and the status page are served over {} on port {}",
                           config.Bool("metrics-tls") ? "HTTPS" : "HTTP", port));
  return {};
}

void Monitor::Attach(StoreLender lender) {
  if (health_ != nullptr) health_->Attach(lender);
  if (running_ != nullptr) running_->Attach(std::move(lender));
}

void Monitor::StopListening() {
  if (running_ != nullptr) running_->StopListening();
}

void Monitor::Stop() {
  health_.reset();
  running_.reset();
}

}  // namespace holdfast::monitor
