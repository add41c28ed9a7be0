// Relates times to the writes of a log. The wall clock may be set back, so a time can belong to
// several places in the log, and a gap can hide the writes of a time. A restore therefore resolves
// its time once, and then stops by the place in the log.
//
// One thread owns and uses a timeline. It does no I/O, and its memory does not grow with the log.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "aof/read/log_batch.h"
#include "holdfast/result.h"

namespace holdfast::aof {

// Names the state after one frame. The time tells the frame from one of another log.
struct HistoryPosition {
  UnixMs unix_ms = 0;
  uint64_t frame = 0;  // Redis writes no frames, so this is the offset of the command there.
  friend bool operator==(const HistoryPosition&, const HistoryPosition&) = default;

  // Returns a text such as "1798122600.250@17", which --at accepts.
  std::string Text() const;
};

// Reads what HistoryPosition::Text returns.
std::optional<HistoryPosition> ParseHistoryPosition(std::string_view text);

// This is a time, or a position if it has a frame.
struct HistoryRequest {
  UnixMs unix_ms = 0;
  std::optional<uint64_t> frame = std::nullopt;
};

struct LoggedWrite {
  uint64_t frame = 0;
  size_t source = 0;
  uint64_t offset = 0;
};

// This is where a restore ends.
struct HistoryPoint {
  HistoryPosition position;
  size_t start = 0;         // The caller has given this number to the newest start before it.
  uint64_t last_frame = 0;  // The log must reach this frame.
  std::optional<LoggedWrite> last_write = std::nullopt;  // There may be none since that start.
  std::optional<LoggedWrite> next_write = std::nullopt;
  // The log ends with bytes that cannot be read, and they may have writes of the requested time.
  bool precedes_damage = false;
};

class Timeline {
 public:
  // Every state from `first` to `last` can be restored.
  struct Stretch {
    HistoryPosition first;
    HistoryPosition last;
    UnixMs earliest_ms = 0;
    std::string damage = {};  // This says why the stretch ends, and is empty if the log does.
  };
  struct ClockStep {
    UnixMs from_ms = 0;
    UnixMs to_ms = 0;
    std::string Text() const;
  };

  explicit Timeline(std::optional<HistoryRequest> request = std::nullopt) : request_(request) {}

  // A start is a checkpoint, a base or an empty store. This is called for the first one, and for
  // the first after a gap. An unknown time is 0.
  void Begin(size_t start, HistoryPosition position);
  // The log leads through this start.
  void PassStart(size_t start, UnixMs unix_ms);
  // It is given all groups of the log, in order.
  void Add(const LogBatch& batch, const LogGroup& group);
  // Says that the log cannot be read further. `next_ms` is the time of the first write that is
  // lost, or 0. The damage is empty for a torn end.
  void AddGap(std::string damage, UnixMs next_ms);

  bool is_in_stretch() const { return is_in_stretch_; }
  // Returns the state before the frame of the group that was added last.
  const HistoryPosition& previous() const { return previous_; }
  const std::vector<Stretch>& stretches() const { return stretches_; }
  // Only the newest steps are kept.
  const std::vector<ClockStep>& clock_steps() const { return clock_steps_; }
  // Both are 0 if nothing has a time.
  UnixMs earliest_ms() const { return earliest_ms_; }
  UnixMs latest_ms() const { return latest_ms_; }

  // Returns what to pass to --at to undo a write of that time, which follows `before`. That is a
  // plain time unless a plain time would be refused.
  std::string TextBefore(const HistoryPosition& before, UnixMs unix_ms, UnixMs now_ms) const;

  // Returns nothing if the requested time is earlier than all of the log. The error is kCorruption
  // if it lies in a gap, and kInvalidArgument if it is ambiguous or the position does not exist.
  Result<std::optional<HistoryPoint>> Resolve() const;
  // Returns the state before the first write.
  const HistoryPoint& first_point() const { return first_point_; }

 private:
  struct Candidate {
    HistoryPoint point;
    std::optional<size_t> gap = std::nullopt;  // The time lies in the gap after this stretch.
  };

  bool IsRequested(UnixMs next_ms) const;
  void AddCandidate(const Candidate& candidate);
  void NoteTime(UnixMs unix_ms, UnixMs tolerance_ms);
  Error GapError(size_t stretch) const;

  const std::optional<HistoryRequest> request_;
  bool is_in_stretch_ = false;
  size_t start_ = 0;
  HistoryPoint first_point_;
  HistoryPoint point_;
  HistoryPosition previous_;
  UnixMs earliest_ms_ = 0;
  UnixMs latest_ms_ = 0;
  std::vector<Stretch> stretches_;
  std::vector<ClockStep> clock_steps_;
  std::vector<Candidate> candidates_;
  std::optional<Candidate> open_gap_;  // It counts unless the next start is early enough.
  // The clock may have reached the requested time after this point, before it was set back.
  std::optional<HistoryPoint> before_step_;
};

}  // namespace holdfast::aof
