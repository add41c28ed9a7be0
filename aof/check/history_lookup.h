// Finds the files and the place in the log from which an earlier state of a standalone store is
// restored.
//
// One thread calls these functions, and they change nothing on disk.
#pragma once

#include <optional>
#include <string>

#include "aof/check/checker.h"
#include "aof/check/log_target.h"
#include "aof/check/timeline.h"

namespace holdfast::aof {

struct RestorePlan {
  HistoryPoint point;
  // A listed checkpoint that is newer than this one has later writes.
  std::optional<CheckpointEntry> checkpoint;
  std::optional<LogPlace> stop;  // There is none if the reader has to report damage.
  std::optional<Timeline::ClockStep> clock_step;
};

// If the state is in a retained period, this changes the location of `target` into an ordinary one
// that begins there, and whose log leads to the present. The errors are those of Timeline::Resolve,
// and kInvalidArgument if the time is before the history.
Result<RestorePlan> PlanRestore(FileSystem& fs, CheckConsole& console, const CheckTools& tools,
                                const HistoryRequest& request, LogTarget& target);

// Returns the path of a side file with bytes that a start or a repair has cut off where a restore
// ends, or an empty text. `verdict` is that of the restore's reader.
Result<std::string> FindCutAtStop(FileSystem& fs, const LogPlace& stop, const LogVerdict& verdict);

// Returns kCorruption if the log has ended without the writes that the plan has found.
Status CheckPlanIsMet(const RestorePlan& plan, const LogReader& reader);

}  // namespace holdfast::aof
