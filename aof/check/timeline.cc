#include "aof/check/timeline.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "aof/check/cut_cost.h"
#include "aof/check/time_text.h"
#include "holdfast/check.h"
#include "holdfast/number.h"

namespace holdfast::aof {
namespace {

// A start gets its time after its snapshot point, so the writes that follow it may be earlier.
constexpr UnixMs kLongestDelayOfStartMs = 60'000;
constexpr size_t kMostClockSteps = 10;
constexpr size_t kMostCandidatePoints = 10;

}  // namespace

std::string HistoryPosition::Text() const {
  return fmt::format("{}@{}", UnixTimeText(unix_ms), frame);
}

std::optional<HistoryPosition> ParseHistoryPosition(std::string_view text) {
  const size_t at = text.find('@');
  if (at == std::string_view::npos || at < 4 || text[at - 4] != '.') return std::nullopt;
  const int64_t seconds = ParseInteger(text.substr(0, at - 4)).value_or(-1);
  const int64_t ms = ParseInteger(fmt::format("1{}", text.substr(at - 3, 3))).value_or(0) - 1000;
  const int64_t frame = ParseInteger(text.substr(at + 1)).value_or(-1);
  if (std::min({seconds, ms, frame}) < 0 || seconds >= INT64_MAX / 1000) return std::nullopt;
  return HistoryPosition{seconds * 1000 + ms, static_cast<uint64_t>(frame)};
}

std::string Timeline::ClockStep::Text() const {
  return fmt::format("the clock went back by {} s, from {} to {}", UnixTimeText(from_ms - to_ms),
                     UtcText(from_ms), UtcText(to_ms));
}

void Timeline::NoteTime(UnixMs unix_ms, UnixMs tolerance_ms) {
  if (unix_ms <= 0) return;
  earliest_ms_ = earliest_ms_ == 0 ? unix_ms : std::min(earliest_ms_, unix_ms);
  latest_ms_ = std::max(latest_ms_, unix_ms);
  const UnixMs from_ms = point_.position.unix_ms;
  if (from_ms - unix_ms <= tolerance_ms) return;
  if (clock_steps_.size() == kMostClockSteps) clock_steps_.erase(clock_steps_.begin());
  clock_steps_.push_back({from_ms, unix_ms});
  if (IsRequested(INT64_MAX) && request_->unix_ms - from_ms <= from_ms - unix_ms)
    before_step_ = point_;
}

// Returns whether the request names the present point, if the next write has that time.
bool Timeline::IsRequested(UnixMs next_ms) const {
  if (!request_) return false;
  const HistoryPosition& position = point_.position;
  if (request_->frame) return position == HistoryPosition{request_->unix_ms, *request_->frame};
  return position.unix_ms > 0 && position.unix_ms <= request_->unix_ms &&
         request_->unix_ms < next_ms;
}

void Timeline::AddCandidate(const Candidate& candidate) {
  HF_CHECK(request_.has_value() && candidate.point.start <= start_);
  if (candidates_.size() == kMostCandidatePoints) candidates_.erase(candidates_.begin());
  candidates_.push_back(candidate);
}

void Timeline::Begin(size_t start, HistoryPosition position) {
  HF_CHECK(!is_in_stretch_);
  HF_CHECK(stretches_.empty() || start > start_);
  if (open_gap_ && request_ && request_->unix_ms < position.unix_ms) AddCandidate(*open_gap_);
  open_gap_.reset();
  NoteTime(position.unix_ms, 0);
  is_in_stretch_ = true;
  start_ = start;
  point_ = {.position = position, .start = start, .last_frame = position.frame};
  if (stretches_.empty()) first_point_ = point_;
  stretches_.push_back({position, position, position.unix_ms});
}

void Timeline::PassStart(size_t start, UnixMs unix_ms) {
  HF_CHECK(is_in_stretch_ && start > start_);
  start_ = start;
  if (!request_ || unix_ms > request_->unix_ms) return;
  point_.start = start;
  point_.last_write.reset();
}

void Timeline::Add(const LogBatch& batch, const LogGroup& group) {
  HF_DCHECK(is_in_stretch_ && group.frame < batch.frames.size());
  const LogFrame& frame = batch.frames[group.frame];
  const bool is_plain = frame.number == 0;
  if (!is_plain && frame.number == point_.last_frame) return;
  HF_DCHECK(is_plain || frame.offset < group.offset);
  const LoggedWrite write{frame.number, batch.source, is_plain ? group.offset : frame.offset};
  // The commands of Redis can be told apart only by the second, and may have no time at all.
  if (frame.unix_ms > 0 && (!is_plain || frame.unix_ms != point_.position.unix_ms)) {
    point_.next_write = write;
    if (stretches_.size() == 1 && point_.position == first_point_.position) first_point_ = point_;
    if (IsRequested(frame.unix_ms)) AddCandidate({point_});
    Stretch& stretch = stretches_.back();
    NoteTime(frame.unix_ms, stretch.last == stretch.first ? kLongestDelayOfStartMs : 0);
    previous_ =
        std::exchange(point_.position, {frame.unix_ms, is_plain ? group.offset : frame.number});
    point_.next_write.reset();
    stretch.last = point_.position;
    stretch.earliest_ms = std::min(stretch.earliest_ms, frame.unix_ms);
  }
  point_.start = start_;
  point_.last_write = write;
  if (!is_plain) point_.last_frame = frame.number;
}

void Timeline::AddGap(std::string damage, UnixMs next_ms) {
  HF_CHECK(is_in_stretch_ && !open_gap_);
  is_in_stretch_ = false;
  stretches_.back().damage = std::move(damage);
  if (IsRequested(next_ms)) {
    AddCandidate({point_});
  } else if (request_ && !request_->frame && point_.position.unix_ms <= request_->unix_ms &&
             next_ms <= request_->unix_ms) {
    open_gap_ = {point_, stretches_.size() - 1};
  }
}

std::string Timeline::TextBefore(const HistoryPosition& before, UnixMs unix_ms,
                                 UnixMs now_ms) const {
  const UnixMs plain_ms = unix_ms - 1;
  const auto has_time = [plain_ms](const Stretch& stretch) {
    return stretch.earliest_ms <= plain_ms && plain_ms < stretch.last.unix_ms;
  };
  const bool is_plain_enough =
      clock_steps_.empty() && plain_ms <= now_ms && std::ranges::any_of(stretches_, has_time);
  return is_plain_enough ? UnixTimeText(plain_ms) : before.Text();
}

Error Timeline::GapError(size_t stretch) const {
  HF_CHECK(stretch + 1 < stretches_.size() && !stretches_[stretch].damage.empty());
  return {ErrorCode::kCorruption,
          fmt::format("the requested time lies in a gap of the history ({}); nothing was changed: "
                      "use {} for the last state before the gap, or {} for the first after it",
                      stretches_[stretch].damage, stretches_[stretch].last.Text(),
                      stretches_[stretch + 1].first.Text())};
}

Result<std::optional<HistoryPoint>> Timeline::Resolve() const {
  HF_CHECK(request_ && !stretches_.empty());
  std::vector<Candidate> found = candidates_;
  if (found.empty() && before_step_ && !request_->frame &&
      before_step_->position.unix_ms > point_.position.unix_ms)
    found.push_back({*before_step_});
  if (open_gap_) found.push_back(*open_gap_);
  if (is_in_stretch_ && IsRequested(INT64_MAX)) found.push_back({point_});
  if (found.empty() && request_->frame) {
    return MakeError(ErrorCode::kInvalidArgument,
                     fmt::format("the history does not have the position {}; nothing was changed: "
                                 "--history lists the positions of these files",
                                 HistoryPosition{request_->unix_ms, *request_->frame}.Text()));
  }
  if (found.empty()) return std::nullopt;
  if (found.size() > 1 && !request_->frame) {
    std::string positions;
    for (const Candidate& candidate : found)
      positions += (positions.empty() ? "" : ", ") + candidate.point.position.Text();
    return MakeError(
        ErrorCode::kInvalidArgument,
        fmt::format("the requested time is ambiguous, because the clock went back; nothing was "
                    "changed: use a position from --history, or one of these, of which the first "
                    "is the oldest: {}",
                    positions));
  }
  const auto& [point, gap] = found.front();
  if (gap && *gap + 1 < stretches_.size()) return std::unexpected(GapError(*gap));
  HistoryPoint result = point;
  result.precedes_damage = gap.has_value();
  return result;
}

}  // namespace holdfast::aof
