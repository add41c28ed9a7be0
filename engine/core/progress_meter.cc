#include "engine/core/progress_meter.h"

#include <fmt/core.h>

#include <algorithm>
#include <cmath>
#include <utility>

#include "holdfast/check.h"

namespace holdfast {
namespace {

constexpr int64_t kSpeedWindowMs = 10'000;
constexpr int64_t kShortestSpeedSampleMs = 1000;
constexpr double kLongestEstimateSeconds = 1e9;

std::string ProgressAmounts(const ProgressMeter::Reading& reading, ProgressUnit unit) {
  constexpr double kMib = 1 << 20;
  switch (unit) {
    case ProgressUnit::kBytes:
      return fmt::format(" ({:.1f} of {:.1f} MiB)", static_cast<double>(reading.done) / kMib,
                         static_cast<double>(reading.total) / kMib);
    case ProgressUnit::kKeys:
      return fmt::format(" ({} of {} keys)", reading.done, reading.total);
    case ProgressUnit::kShare:
      break;
  }
  return {};
}

std::string ProgressText(const ProgressMeter::Reading& reading, ProgressUnit unit) {
  const int64_t seconds = reading.elapsed_ms / 1000;
  if (reading.total == 0) {
    if (reading.done == 0 || unit != ProgressUnit::kBytes)
      return fmt::format("still running after {} s", seconds);
    return fmt::format("{} MiB after {} s", reading.done >> 20, seconds);
  }
  const double percent =
      std::floor(100 * static_cast<double>(reading.done) / static_cast<double>(reading.total));
  std::string text =
      fmt::format("{:.0f}%{} after {} s", percent, ProgressAmounts(reading, unit), seconds);
  if (reading.done == reading.total) return text + ", finishing";
  if (reading.seconds_left) text += fmt::format(", about {} s left", *reading.seconds_left);
  return text;
}

}  // namespace

ProgressMeter::Task::Task(ProgressMeter& meter, std::string name, ProgressUnit unit, uint64_t total)
    : meter_(meter) {
  const int64_t now_ms = meter.clock_.MonotonicMs();
  const MutexLock lock(meter.mutex_);
  HF_CHECK(!meter.state_);
  meter.state_ = State{.name = std::move(name),
                       .unit = unit,
                       .total = total,
                       .started_ms = now_ms,
                       .last_line_ms = now_ms,
                       .older = {.at_ms = now_ms},
                       .newer = {.at_ms = now_ms}};
}

ProgressMeter::Task::~Task() {
  const MutexLock lock(meter_.mutex_);
  meter_.state_.reset();
}

void ProgressMeter::SetTotal(uint64_t total) {
  const MutexLock lock(mutex_);
  if (state_) state_->total = total;
}

void ProgressMeter::Update(uint64_t done) {
  const int64_t now_ms = clock_.MonotonicMs();
  std::string line;
  {
    const MutexLock lock(mutex_);
    if (!state_) return;
    State& state = *state_;
    state.done = std::max(state.done, done);
    if (now_ms - state.newer.at_ms >= kSpeedWindowMs)
      state.older = std::exchange(state.newer, {.at_ms = now_ms, .done = state.done});
    if (logger_ == nullptr || now_ms - state.last_line_ms < kLineIntervalMs) return;
    state.last_line_ms = now_ms;
    line = fmt::format("{}: {}", state.name, ProgressText(ReadingOf(state, now_ms), state.unit));
  }
  logger_->Write(LogLevel::kNotice, line);
}

ProgressMeter::Reading ProgressMeter::Read() const {
  const int64_t now_ms = clock_.MonotonicMs();
  const MutexLock lock(mutex_);
  return state_ ? ReadingOf(*state_, now_ms) : Reading();
}

ProgressMeter::Reading ProgressMeter::ReadingOf(const State& state, int64_t now_ms) {
  Reading reading{.running = true,
                  .done = state.total == 0 ? state.done : std::min(state.done, state.total),
                  .total = state.total,
                  .elapsed_ms = std::max<int64_t>(now_ms - state.started_ms, 0)};
  // If nothing was done recently, the average speed since the start is the best guess.
  const Sample since =
      state.done > state.older.done ? state.older : Sample{.at_ms = state.started_ms};
  const int64_t span_ms = now_ms - since.at_ms;
  if (state.total == 0 || state.done == 0 || span_ms < kShortestSpeedSampleMs) return reading;
  const double seconds = static_cast<double>(reading.total - reading.done) *
                         static_cast<double>(span_ms) /
                         (1000 * static_cast<double>(state.done - since.done));
  reading.seconds_left =
      static_cast<uint64_t>(std::ceil(std::min(seconds, kLongestEstimateSeconds)));
  return reading;
}

}  // namespace holdfast
