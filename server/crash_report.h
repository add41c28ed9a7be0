// The last message of a server that crashes: version, signal, thread, the reason for an abort and a
// backtrace. It is written to the server's log unless `crash-log-enabled` is off.
//
// Only the server program installs these signal handlers; the library installs none. main() owns
// the one CrashReport, and creates it before other threads start. The handler is async-signal-safe
// and gives up after a few seconds if the log blocks. The process always ends with the original
// signal, so its exit status and core dump are the same as without a handler.
#pragma once

#include <atomic>
#include <csignal>

#include "engine/config/config.h"
#include "server/process/server_log.h"
#include "server/signal_stack.h"
#include "server/stderr_tail.h"

namespace holdfast::server {

class CrashReport {
 public:
  // Both arguments outlive the object.
  CrashReport(const config::Config& config, const ServerLog& log);
  ~CrashReport();
  CrashReport(const CrashReport&) = delete;
  CrashReport& operator=(const CrashReport&) = delete;

 private:
  static void OnFatalSignal(int signal, siginfo_t* info, void* context);
  static void OnTimeout(int signal);
  void Write(const siginfo_t& info) const;
  void WriteStderrTail() const;

  const config::Config& config_;
  const ServerLog& log_;
  const SignalStack main_thread_stack_;
  StderrTail stderr_tail_;
  std::atomic<int> reporting_thread_{0};  // the id of the first thread that crashed
  std::atomic<int> signal_{0};            // the signal that this thread received
};

}  // namespace holdfast::server
