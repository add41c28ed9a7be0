// SIGTERM and SIGINT: each asks the store for a stop, as SHUTDOWN does, on a thread of its own: the
// last snapshot may take long, and clients are served meanwhile. If that fails the server goes on,
// and the next signal asks again. The thread is there from the start: at a stop the system may have
// none left. main() owns it, and the first I/O thread runs the handlers.
#pragma once

#include <asio/io_context.hpp>
#include <asio/signal_set.hpp>
#include <atomic>
#include <functional>
#include <thread>

#include "engine/commands/persistence.h"
#include "engine/config/config.h"
#include "holdfast/logger.h"

namespace holdfast::server {

class StopSignals {
 public:
  using Stopper = std::function<void(const commands::ShutdownRequest&)>;

  StopSignals(asio::io_context& context, const config::Config& config, Logger& logger,
              Stopper stopper);
  // It waits for a `stopper` that is running. What a signal does from now on is main's matter.
  ~StopSignals();
  StopSignals(const StopSignals&) = delete;
  StopSignals& operator=(const StopSignals&) = delete;

 private:
  static constexpr int kNone = 0;
  static constexpr int kNoMore = -1;

  void Await();
  void OnSignal(int signal);
  void Ask();

  const config::Config& config_;
  Logger& logger_;
  const Stopper stopper_;
  asio::signal_set signals_;
  std::atomic<int> signal_{kNone};  // that is being obeyed
  std::thread asker_;
};

}  // namespace holdfast::server
