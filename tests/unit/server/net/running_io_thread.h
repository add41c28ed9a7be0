// Runs an I/O thread without a server until it is stopped. The store must outlive it.
#pragma once

#include <string_view>
#include <thread>

#include "engine/store.h"
#include "holdfast/logger.h"
#include "server/net/client_memory.h"
#include "server/net/io_thread.h"

namespace holdfast::engine_test {

class RunningIoThread {
 public:
  explicit RunningIoThread(Store& store)
      : client_memory_(store, silence_), thread_(store, client_memory_) {
    runs_ = std::thread([this] { thread_.Run(); });
  }
  ~RunningIoThread() { Stop(); }
  RunningIoThread(const RunningIoThread&) = delete;
  RunningIoThread& operator=(const RunningIoThread&) = delete;

  void Stop() {
    if (!runs_.joinable()) return;
    thread_.Stop();
    runs_.join();
  }
  server::IoThread& operator*() { return thread_; }
  server::IoThread* operator->() { return &thread_; }

 private:
  class Silence final : public Logger {
    void Write(LogLevel, std::string_view) override {}
  };

  Silence silence_;
  server::ClientMemory client_memory_;
  server::IoThread thread_;
  std::thread runs_;
};

}  // namespace holdfast::engine_test
