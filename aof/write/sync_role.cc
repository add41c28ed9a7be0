#include "aof/write/sync_role.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "holdfast/check.h"

namespace holdfast::aof {

void SyncRole::Acquire() {
  const MutexLock lock(mutex_);
  ++waiting_guards_;
  while (held_) free_for_guard_.Wait(mutex_);
  --waiting_guards_;
  held_ = true;
}

void SyncRole::Release() {
  ReleaseInline();
  WakeAnnounced();
}

void SyncRole::ReleaseInline() {
  const MutexLock lock(mutex_);
  HF_CHECK(held_);
  held_ = false;
  if (waiting_guards_ > 0) free_for_guard_.NotifyOne();
}

// The slower a sync was, the more quick ones it takes to bring the average down again.
void SyncRole::NoteSync(int64_t duration_ns) {
  constexpr int64_t kAveragedSyncs = 8;
  const MutexLock lock(mutex_);
  HF_CHECK(held_);
  average_ns_ += (duration_ns - average_ns_) / kAveragedSyncs;
}

void SyncRole::NoteFailure() {
  const MutexLock lock(mutex_);
  HF_CHECK(held_);
  average_ns_ = std::max(average_ns_, kUnknownNs);
}

bool SyncRole::Announce() {
  const MutexLock lock(mutex_);
  if (average_ns_ >= kQuickNs || announced_ == kMostAnnounced) return false;
  ++announced_;
  return true;
}

bool SyncRole::DeferFlush() {
  const MutexLock lock(mutex_);
  HF_CHECK(announced_ > 0 || !deferred_);
  deferred_ = announced_ > 0;
  return deferred_;
}

SyncRole::Outcome SyncRole::AcquireInline(const Watermark& watermark, LogPosition position) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::nanoseconds(kLongestWaitNs);
  const MutexLock lock(mutex_);
  HF_CHECK(announced_ > 0);
  bool in_time = true;
  while (in_time && Busy() && watermark.Get() < position)
    in_time = free_for_inline_.WaitUntil(mutex_, deadline);
  --announced_;
  if (!Busy() && watermark.Get() < position) {
    held_ = true;
    deferred_ = false;
    return Outcome::kAcquired;
  }
  return announced_ == 0 && std::exchange(deferred_, false) ? Outcome::kMustFlush : Outcome::kDone;
}

}  // namespace holdfast::aof
