#include "server/process/stop_signals.h"

#include <fmt/core.h>
#include <unistd.h>

#include <csignal>
#include <utility>

#include "holdfast/start_thread.h"
#include "holdfast/thread_name.h"

namespace holdfast::server {
namespace {

commands::ShutdownRequest RequestFor(const config::Config& config, int signal) {
  const int64_t flags = signal == SIGINT ? config.Integer("shutdown-on-sigint")
                                         : config.Integer("shutdown-on-sigterm");
  return {.save = (flags & config::kShutdownSave) != 0,
          .nosave = (flags & config::kShutdownNoSave) != 0,
          .now = (flags & config::kShutdownNow) != 0,
          .force = (flags & config::kShutdownForce) != 0};
}

}  // namespace

StopSignals::StopSignals(asio::io_context& context, const config::Config& config, Logger& logger,
                         Stopper stopper)
    : config_(config),
      logger_(logger),
      stopper_(std::move(stopper)),
      signals_(context, SIGTERM, SIGINT),
      asker_(NewThread([this] { Ask(); })) {
  Await();
}

StopSignals::~StopSignals() {
  signal_.store(kNoMore);
  signal_.notify_one();
  asker_.join();
}

void StopSignals::Await() {
  signals_.async_wait([this](asio::error_code error, int signal) {
    if (error) return;
    OnSignal(signal);
    Await();
  });
}

void StopSignals::OnSignal(int signal) {
  if (int none = kNone; !signal_.compare_exchange_strong(none, signal)) {
    if (signal != SIGINT) return;
    logger_.Write(LogLevel::kWarning, "You insist... exiting now.");
    ::_exit(1);  // the disk holds what it holds after a kill
  }
  logger_.Write(LogLevel::kWarning, fmt::format("Received {} scheduling shutdown...",
                                                signal == SIGINT ? "SIGINT" : "SIGTERM"));
  signal_.notify_one();
}

void StopSignals::Ask() {
  NameThisThread("stop");
  while (true) {
    signal_.wait(kNone);
    int signal = signal_.load();
    if (signal == kNoMore) return;
    stopper_(RequestFor(config_, signal));
    signal_.compare_exchange_strong(signal, kNone);
  }
}

}  // namespace holdfast::server
