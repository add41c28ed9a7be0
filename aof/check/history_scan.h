// Reads the history of a standalone store, which is the log from its oldest start to the present. A
// start is a checkpoint, a base or an empty store, and a segment is one start with the log that
// leads to the next. The check, the list of --history and the search for a time all use this pass.
//
// One thread owns and uses a scan. It changes nothing, and the server may be running. The part of
// the history before a missing file is left out. Damage is a result, and only I/O can fail.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "aof/check/checker.h"
#include "aof/check/checkpoint_check.h"
#include "aof/check/log_target.h"
#include "aof/check/timeline.h"

namespace holdfast::aof {

// Returns whether a source is a base, or the RDB file that the log begins with.
bool HoldsKeys(const LogReader& reader, size_t source);

struct HistorySegment {
  HistoryPosition start;
  std::optional<size_t> period = std::nullopt;  // It is set if the start is that of this period.
  std::optional<CheckpointEntry> checkpoint = std::nullopt;
  std::optional<LogSource> base = std::nullopt;  // It is set if the scan need not read the base.
  std::vector<LogSource> sources = {};
  // It is set if the data set needs none of the sources, and is the newest period that has any.
  std::optional<size_t> last_period = std::nullopt;
};

struct HistoryDamage {
  std::optional<size_t> period;  // There is none if the file is not a retained one.
  Error error;
};

class HistoryScan {
 public:
  using TakeGroup = std::function<void(const LogBatch&, const LogGroup&)>;

  HistoryScan(FileSystem& fs, CheckConsole& console, const CheckTools& tools,
              const LogTarget& target);

  // Finds the starts. It fails with the damage of the oldest one if none can be used.
  Status Open();
  const std::vector<HistorySegment>& segments() const { return segments_; }
  // The log leads through these starts, but no restore can begin at them.
  const std::vector<HistoryDamage>& damaged_starts() const { return damaged_starts_; }

  // Passes the segments from `first` on to the timeline, and each group to `take` after that.
  Status Read(size_t first, Timeline& timeline, const TakeGroup& take = {});
  // Returns what is wrong with the log of one segment, or an empty text.
  Result<std::string> Verify(size_t segment);

 private:
  struct Gap {
    std::string damage;  // It is empty for a torn end.
    UnixMs next_ms = 0;
  };

  Status AddPeriod(size_t period);
  Status AddListedCheckpoints();
  Status AddFilesWithoutCheckpoint();
  Status ReadStartOfCheckpoint(HistorySegment& segment);
  Status AddSegment(HistorySegment segment, const Status& start);
  Result<std::optional<Gap>> ReadSegment(size_t segment, Timeline& timeline, const TakeGroup& take);
  std::optional<Gap> GapAfter(size_t segment, const LogReader& reader) const;

  FileSystem& fs_;
  CheckConsole& console_;
  const CheckTools& tools_;
  const LogTarget& target_;
  CheckpointCheck checkpoints_;
  std::vector<HistorySegment> segments_;
  std::vector<HistoryDamage> damaged_starts_;
  uint64_t done_bytes_ = 0;
  uint64_t all_bytes_ = 0;
};

}  // namespace holdfast::aof
