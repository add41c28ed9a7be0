// Follows a long task, such as a replay, a snapshot or a backup. It keeps the statistics for INFO,
// and writes a line to the operator's log every five seconds. A shorter task writes no line.
//
//   const ProgressMeter::Task task(meter, "Replaying the log", ProgressUnit::kBytes, size);
//   while (...) meter.Update(bytes_done);
//
// The subsystem that runs the tasks owns the meter, and runs one task at a time. Any thread may
// call the methods, which cannot fail. The logger is called without the meter's mutex.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "engine/support/mutex.h"
#include "holdfast/clock.h"
#include "holdfast/logger.h"

namespace holdfast {

// With kShare the amounts mean nothing to a reader, so the log shows only their percentage.
enum class ProgressUnit : uint8_t { kBytes, kKeys, kShare };

class ProgressMeter {
 public:
  static constexpr int64_t kLineIntervalMs = 5000;

  // The meter follows a task for as long as this object exists.
  class Task {
   public:
    // `name` begins each line. A `total` of 0 means that the amount of work is not known yet.
    Task(ProgressMeter& meter, std::string name, ProgressUnit unit, uint64_t total = 0);
    ~Task();
    Task(const Task&) = delete;
    Task& operator=(const Task&) = delete;

   private:
    ProgressMeter& meter_;
  };

  // All members have their initial values while there is no task.
  struct Reading {
    bool running = false;
    uint64_t done = 0;
    uint64_t total = 0;
    int64_t elapsed_ms = 0;
    // This is estimated from the speed of the last 10 to 20 seconds, because a task can slow down,
    // as a replay does once memory is full. It is empty until the speed is known.
    std::optional<uint64_t> seconds_left = std::nullopt;
  };

  // `logger` may be null. Both outlive the meter.
  ProgressMeter(Clock& clock, Logger* logger) : clock_(clock), logger_(logger) {}

  // The next three methods do nothing while there is no task.
  void SetTotal(uint64_t total) HF_EXCLUDES(mutex_);
  // Records how much is done, and writes a line if one is due. The amount never decreases.
  void Update(uint64_t done) HF_EXCLUDES(mutex_);
  // Writes a line if one is due. A timer calls this, so that a blocked task is reported too.
  void Tick() HF_EXCLUDES(mutex_) { Update(0); }

  Reading Read() const HF_EXCLUDES(mutex_);

 private:
  struct Sample {
    int64_t at_ms = 0;
    uint64_t done = 0;
  };
  struct State {
    std::string name;
    ProgressUnit unit = ProgressUnit::kShare;
    uint64_t total = 0;
    uint64_t done = 0;
    int64_t started_ms = 0;
    int64_t last_line_ms = 0;
    Sample older;  // The speed is measured from this sample.
    Sample newer;  // This one replaces it when it is old enough.
  };

  static Reading ReadingOf(const State& state, int64_t now_ms);

  Clock& clock_;
  Logger* const logger_;
  mutable Mutex mutex_;
  std::optional<State> state_ HF_GUARDED_BY(mutex_);
};

}  // namespace holdfast
