// Records the commands that one thread has run: the command statistics, the slow log, the latency
// monitor and MONITOR.
//
// The commands of an abortable script are recorded only once it can no longer be aborted, because a
// restarted script would otherwise be counted twice.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/core/core.h"
#include "engine/execution/state/batch_state.h"
#include "engine/execution/state/prepared_command.h"
#include "engine/execution/state/script_lock.h"
#include "engine/session/session.h"
#include "engine/stats/statistics.h"
#include "holdfast/reply.h"

namespace holdfast {

class CallStats {
 public:
  CallStats(Core& core, const BatchState& batch, const ScriptLock& script)
      : core_(core), batch_(batch), script_(script), counters_(core.statistics().NewThread()) {}
  ~CallStats() { core_.statistics().RetireThread(counters_); }
  CallStats(const CallStats&) = delete;
  CallStats& operator=(const CallStats&) = delete;

  commands::ThreadStatistics& counters() { return counters_; }

  // One reading of the cycle counter ends a command and begins the next. This sets the beginning
  // after other work has been done in between.
  void RestartTimer() { last_ticks_ = batch_.cycles().Ticks(); }
  uint64_t last_ticks() const { return last_ticks_; }
  void RecordCall(const commands::Session& session, const PreparedCommand& command,
                  uint64_t started_ticks, bool failed);
  // Counts the last error of the reply, unless a script or a transaction has counted it already.
  void RecordError(commands::Session& session, const ReplySink& reply);

  // A nested call is a command inside a transaction or a script.
  struct NestedCall {
    uint64_t started_ticks;
    uint64_t errors_before;
  };
  NestedCall BeginNested(const ReplySink& reply) const {
    return {.started_ticks = batch_.cycles().Ticks(), .errors_before = reply.errors()};
  }
  void EndNested(const NestedCall& call, commands::Session& session, const PreparedCommand& command,
                 const ReplySink& reply);

  // Runs `record` now, or when the running script can no longer be aborted.
  template <typename Record>
  void RecordUnlessAborted(Record record) {
    if (!script_.abortable()) return record();
    postponed_records_.emplace_back(std::move(record));
  }
  // The script is not aborted. Its session must still exist.
  void KeepPostponed();
  void DiscardPostponed();

  void FeedMonitors(const commands::Session& session, const PreparedCommand& command);
  // The lines of a transaction or a script are sent after it has released its locks.
  void QueueMonitorLine(const commands::Session& session, const PreparedCommand& command);
  void FlushMonitorLines(const commands::Session& session) {
    if (!monitor_lines_.empty()) [[unlikely]]
      SendMonitorLines(session);
  }

 private:
  struct PostponedCall {
    const commands::CommandEntry* entry;
    uint64_t nanoseconds;
    bool failed;
  };

  void Count(const commands::CommandEntry& entry, uint64_t nanoseconds, bool failed);
  bool MayBeSlow(uint64_t nanoseconds) const;
  void RecordIfSlow(const commands::Session& session, const PreparedCommand& command,
                    uint64_t nanoseconds);
  void RecordSlow(const commands::Session& session, const PreparedCommand& command,
                  int64_t elapsed_us);
  void SendMonitorLines(const commands::Session& session);

  Core& core_;
  const BatchState& batch_;
  const ScriptLock& script_;
  commands::ThreadStatistics& counters_;
  uint64_t last_ticks_ = 0;
  std::vector<PostponedCall> postponed_calls_;
  std::vector<std::function<void()>> postponed_records_;
  std::vector<std::string> monitor_lines_;
};

}  // namespace holdfast
