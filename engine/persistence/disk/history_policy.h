// Decides by age and by space which of the retained checkpoints, bases and log files are removed.
//
// These are plain functions of their arguments, and none of them can fail.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include "engine/persistence/disk/disk_usage.h"
#include "holdfast/clock.h"

namespace holdfast {

// Describes one aof::HistoryPeriod.
struct MeasuredPeriod {
  UnixMs begin_ms = 0;
  UnixMs end_ms = 0;
  uint64_t start_bytes = 0;  // This leaves out the tables that anything newer has too.
  uint64_t log_bytes = 0;
  size_t log_files = 0;
  bool lacks_start = false;
  bool is_idle = false;  // It begins with a checkpoint, and its log has no writes.
  bool has_gap = false;  // Its log does not lead to the next period.
};

struct HistoryLimits {
  UnixMs now_ms = 0;
  int64_t keep_ms = 0;
  uint64_t bytes = 0;
};

struct HistoryStep {
  enum class Kind : uint8_t {
    kRelease,  // The period and all older ones are removed.
    kMerge,    // Only its start is removed, because the previous start and the logs suffice.
  };
  Kind kind = Kind::kRelease;
  size_t period = 0;
  friend bool operator==(const HistoryStep&, const HistoryStep&) = default;
};

// Returns the length of the log at which a store without `max-disk` should take a snapshot, so that
// the period fits into the allowance. There is no such length on a volume that is nearly full.
uint64_t LongestRetainedLog(const DiskUsage& usage);

// The oldest period comes first. The caller measures again after each step, until there is none.
std::optional<HistoryStep> NextHistoryStep(std::span<const MeasuredPeriod> periods,
                                           const HistoryLimits& limits);

}  // namespace holdfast
