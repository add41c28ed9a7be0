#include "server/crash_report.h"

#include <fmt/core.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <array>
#include <string_view>
#include <utility>

#include "engine/commands/spec/version.h"
#include "engine/support/parse_text.h"
#include "holdfast/check.h"
#include "server/backtrace.h"

namespace holdfast::server {
namespace {

struct FatalSignal {
  int number;
  std::string_view name;
};

constexpr FatalSignal kFatalSignals[] = {
#ifndef HF_SANITIZED  // a sanitizer has its own, more detailed reports for these
    {SIGSEGV, "SIGSEGV"},
    {SIGBUS, "SIGBUS"},
    {SIGFPE, "SIGFPE"},
#endif
    {SIGILL, "SIGILL"},
    {SIGABRT, "SIGABRT"}};

constexpr unsigned kReportTimeoutSeconds = 3;

// A signal handler takes no argument of ours, so it finds the report here.
std::atomic<CrashReport*>& InstalledReport() {
  static constinit std::atomic<CrashReport*> installed{nullptr};
  return installed;
}

std::string_view SignalName(int signal) {
  for (const FatalSignal& fatal : kFatalSignals) {
    if (fatal.number == signal) return fatal.name;
  }
  return "unknown";
}

void Unblock(int signal) {
  sigset_t set;
  ::sigemptyset(&set);
  ::sigaddset(&set, signal);
  ::pthread_sigmask(SIG_UNBLOCK, &set, nullptr);
}

[[noreturn]] void EndWithSignal(int signal) {
  static_cast<void>(std::signal(signal, SIG_DFL));
  Unblock(signal);
  static_cast<void>(std::raise(signal));
  ::_exit(128 + signal);  // the first process of a container is immune to signals that it raises
}

// Whether the current instruction raised the signal, and will do so again when it is retried.
bool IsFault(const siginfo_t& info) { return info.si_code > 0; }

template <typename... Args>
void WriteFormatted(const ServerLog& log, fmt::format_string<Args...> format, Args&&... args) {
  std::array<char, 768> line{};
  const auto written =
      fmt::format_to_n(line.data(), line.size(), format, std::forward<Args>(args)...);
  log.WriteFromSignalHandler({line.data(), written.out});
}

}  // namespace

CrashReport::CrashReport(const config::Config& config, const ServerLog& log)
    : config_(config), log_(log) {
  const CrashReport* const before = InstalledReport().exchange(this);
  HF_CHECK(before == nullptr);
  PrepareBacktrace();
  struct sigaction action{};
  action.sa_sigaction = OnFatalSignal;
  action.sa_flags = SA_SIGINFO | SA_NODEFER;
#ifndef HF_SANITIZED  // a sanitizer's signal stacks may be too small for the report
  action.sa_flags |= SA_ONSTACK;
#endif
  // Only a crash of the handler itself may interrupt it.
  ::sigfillset(&action.sa_mask);
  for (const FatalSignal& fatal : kFatalSignals) ::sigdelset(&action.sa_mask, fatal.number);
  for (const FatalSignal& fatal : kFatalSignals) ::sigaction(fatal.number, &action, nullptr);
}

CrashReport::~CrashReport() {
  for (const FatalSignal& fatal : kFatalSignals)
    static_cast<void>(std::signal(fatal.number, SIG_DFL));
  InstalledReport().store(nullptr);
}

void CrashReport::OnFatalSignal(int signal, siginfo_t* info, void* /*context*/) {
  CrashReport* const report = InstalledReport().load();
  if (report == nullptr) EndWithSignal(signal);
  if (int first = 0; !report->reporting_thread_.compare_exchange_strong(first, ::gettid())) {
    if (first == ::gettid()) EndWithSignal(report->signal_ != 0 ? report->signal_.load() : signal);
    // The thread that crashed first ends the process.
    ::sleep(2 * kReportTimeoutSeconds);
    EndWithSignal(signal);
  }
  report->signal_.store(signal);
  static_cast<void>(std::signal(SIGALRM, OnTimeout));
  Unblock(SIGALRM);
  ::alarm(kReportTimeoutSeconds);
  if (report->config_.Bool("crash-log-enabled")) report->Write(*info);
  if (!IsFault(*info)) EndWithSignal(signal);
  // The instruction faults again, so that a core dump shows the original state.
  static_cast<void>(std::signal(signal, SIG_DFL));
}

void CrashReport::OnTimeout(int signal) {
  const CrashReport* const report = InstalledReport().load();
  EndWithSignal(report != nullptr ? report->signal_.load() : signal);
}

void CrashReport::Write(const siginfo_t& info) const {
  std::array<char, 16> thread_name{};
  ::prctl(PR_GET_NAME, thread_name.data(), 0, 0, 0);
  WriteFormatted(log_, "Holdfast {} crashed by signal {} ({}) in thread {} ({})",
                 commands::kHoldfastVersion, info.si_signo, SignalName(info.si_signo), ::gettid(),
                 std::string_view(thread_name.data()));
  if (IsFault(info)) {
    WriteFormatted(log_, "Fault address: {}, si_code: {}", info.si_addr, info.si_code);
  } else if (info.si_pid != ::getpid()) {
    WriteFormatted(log_, "The signal was sent by process {}", info.si_pid);
  } else {
    WriteStderrTail();
  }
  log_.WriteFromSignalHandler("Backtrace:");
  WriteBacktrace(log_);
  log_.WriteFromSignalHandler("End of the crash report");
}

void CrashReport::WriteStderrTail() const {
  StderrTail::Buffer buffer{};
  for (std::string_view text = stderr_tail_.Read(buffer); !text.empty();) {
    WriteFormatted(log_, "Standard error: {}", TakeUntil(text, "\n"));
  }
}

}  // namespace holdfast::server
