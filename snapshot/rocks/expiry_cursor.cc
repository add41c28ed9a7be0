#include "snapshot/rocks/expiry_cursor.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "holdfast/check.h"
#include "snapshot/format/column_families.h"

namespace holdfast::snapshot {
namespace {

// The first retries are immediate. After that the pause doubles, up to about 50 seconds.
int64_t HintRetryPauseMs(int repeats) {
  constexpr int kImmediateRetries = 2;
  constexpr int kMostDoublings = 9;
  constexpr int64_t kFirstPauseMs = 100;
  if (repeats < kImmediateRetries) return 0;
  return kFirstPauseMs << std::min(repeats - kImmediateRetries, kMostDoublings);
}

bool MayHaveDueHints(std::string_view position, UnixMs now_ms) {
  return position < BigEndianKey(static_cast<uint64_t>(now_ms) + 1);
}

}  // namespace

std::optional<std::string> ExpiryCursor::Begin(UnixMs now_ms) {
  HF_CHECK(now_ms >= 0);
  const MutexLock lock(mutex_);
  if (!in_pass_ || !MayHaveDueHints(position_, now_ms)) BeginPass(now_ms);
  in_pass_ = MayHaveDueHints(position_, now_ms);
  return in_pass_ ? std::optional(position_) : std::nullopt;
}

void ExpiryCursor::BeginPass(UnixMs now_ms) {
  position_ = std::min(position_, std::exchange(lowest_landed_, kEnd));
  if (lowest_returned_ == kEnd) return;
  if (lowest_returned_ != retried_) {
    retried_ = lowest_returned_;
    repeats_ = 0;
  } else if (now_ms > retried_ms_) {  // A clock that stands still or goes back measures no pause.
    if (now_ms - retried_ms_ < HintRetryPauseMs(repeats_)) return;
    ++repeats_;
  }
  retried_ms_ = now_ms;
  position_ = std::min(position_, std::exchange(lowest_returned_, kEnd));
}

void ExpiryCursor::Advance(std::string_view first, std::string next, UnixMs now_ms) {
  const MutexLock lock(mutex_);
  HF_CHECK(in_pass_ && next >= position_);
  if (first < lowest_returned_) lowest_returned_ = first;
  position_ = std::move(next);
  in_pass_ = MayHaveDueHints(position_, now_ms);
}

void ExpiryCursor::NoteLanded(std::string_view lowest_hint) {
  const MutexLock lock(mutex_);
  if (lowest_hint < lowest_landed_) lowest_landed_ = lowest_hint;
}

}  // namespace holdfast::snapshot
