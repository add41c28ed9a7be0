#include "engine/execution/state/call_stats.h"

#include "engine/commands/monitor_line.h"
#include "engine/commands/secrets.h"
#include "engine/session/client_state.h"
#include "holdfast/check.h"

namespace holdfast {

using commands::CommandEntry;
using commands::Session;

namespace {

bool IsShownToMonitors(const CommandEntry& entry) {
  return !entry.Has(commands::kSkipMonitor) && !entry.Has(commands::kAdmin);
}

}  // namespace

inline void CallStats::Count(const CommandEntry& entry, uint64_t nanoseconds, bool failed) {
  commands::CommandStatistics& counts = counters_.per_command[entry.index];
  counts.calls.Add(1);
  counts.nanoseconds.Add(nanoseconds);
  if (core_.config().Bool("latency-tracking")) [[likely]] {
    counts.histogram[commands::LatencyBucket(nanoseconds)].Add(1);
    counts.tracked_nanoseconds.Add(nanoseconds);
  }
  if (failed) counts.failed.Add(1);
}

// Nearly every command takes less than a microsecond.
inline bool CallStats::MayBeSlow(uint64_t nanoseconds) const {
  constexpr uint64_t kNeverSlowNs = 1000;
  return nanoseconds >= kNeverSlowNs || core_.config().Integer("slowlog-log-slower-than") == 0;
}

void CallStats::RecordCall(const Session& session, const PreparedCommand& command,
                           uint64_t started_ticks, bool failed) {
  HF_DCHECK(command.entry != nullptr);
  RestartTimer();
  const uint64_t nanoseconds = batch_.cycles().Nanoseconds(last_ticks_ - started_ticks);
  if (script_.abortable()) {
    postponed_calls_.push_back({command.entry, nanoseconds, failed});
  } else {
    Count(*command.entry, nanoseconds, failed);
  }
  if (MayBeSlow(nanoseconds)) [[unlikely]]
    RecordIfSlow(session, command, nanoseconds);
}

void CallStats::RecordIfSlow(const Session& session, const PreparedCommand& command,
                             uint64_t nanoseconds) {
  const int64_t slow_us = core_.config().Integer("slowlog-log-slower-than");
  const int64_t latency_ms = core_.config().Integer("latency-monitor-threshold");
  const auto elapsed_us = static_cast<int64_t>(nanoseconds / 1000);
  const bool is_slow = slow_us >= 0 && elapsed_us >= slow_us;
  const bool is_spike = latency_ms > 0 && elapsed_us / 1000 >= latency_ms;
  if (!is_slow && !is_spike) return;
  const CommandEntry& entry = *command.entry;
  if (script_.abortable()) {
    const std::vector<std::string> kept(command.args.begin(), command.args.end());
    postponed_records_.emplace_back([this, &session, &entry, kept, nanoseconds] {
      const std::vector<std::string_view> args(kept.begin(), kept.end());
      RecordIfSlow(session, {.args = args, .entry = &entry, .key = {}}, nanoseconds);
    });
    return;
  }
  if (is_slow && !entry.Has(commands::kSkipSlowlog)) RecordSlow(session, command, elapsed_us);
  if (is_spike)
    core_.statistics().LatencyAdd(entry.Has(commands::kFast) ? "fast-command" : "command",
                                  batch_.now_ms(), elapsed_us / 1000);
}

void CallStats::RecordSlow(const Session& session, const PreparedCommand& command,
                           int64_t elapsed_us) {
  std::vector<std::string_view> redacted;
  core_.statistics().SlowlogAdd(commands::Redacted(*command.entry->spec, command.args, redacted),
                                batch_.now_ms(), elapsed_us, commands::PeerAddress(session),
                                session.shared.NameCopy(),
                                static_cast<size_t>(core_.config().Integer("slowlog-max-len")));
}

void CallStats::RecordError(Session& session, const ReplySink& reply) {
  if (std::exchange(session.has_counted, false)) return;
  RecordUnlessAborted([this, code = std::string(reply.error_code())] {
    counters_.errors.Add(1);
    core_.statistics().CountError(code);
  });
}

void CallStats::EndNested(const NestedCall& call, Session& session, const PreparedCommand& command,
                          const ReplySink& reply) {
  HF_DCHECK(reply.errors() >= call.errors_before);
  const bool failed = reply.errors() != call.errors_before;
  if (failed) RecordError(session, reply);
  if (core_.clients().Monitored() && IsShownToMonitors(*command.entry)) [[unlikely]]
    QueueMonitorLine(session, command);
  RecordCall(session, command, call.started_ticks, failed);
}

void CallStats::KeepPostponed() {
  HF_CHECK(!script_.abortable());
  for (const PostponedCall& call : postponed_calls_)
    Count(*call.entry, call.nanoseconds, call.failed);
  for (const auto& record : postponed_records_) record();
  postponed_calls_.clear();
  postponed_records_.clear();
}

void CallStats::DiscardPostponed() {
  HF_CHECK(script_.running());
  postponed_calls_.clear();
  postponed_records_.clear();
  monitor_lines_.clear();
}

void CallStats::FeedMonitors(const Session& session, const PreparedCommand& command) {
  HF_DCHECK(monitor_lines_.empty());
  if (!IsShownToMonitors(*command.entry)) return;
  QueueMonitorLine(session, command);
  SendMonitorLines(session);
}

void CallStats::QueueMonitorLine(const Session& session, const PreparedCommand& command) {
  monitor_lines_.push_back(
      commands::MonitorLine(session, *command.entry->spec, command.args, core_.clock().NowMs()));
}

void CallStats::SendMonitorLines(const Session& session) {
  HF_CHECK(!script_.running());
  for (const std::string& line : monitor_lines_)
    core_.clients().FeedMonitors(line, session.log_position);
  monitor_lines_.clear();
}

}  // namespace holdfast
