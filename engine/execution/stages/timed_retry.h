// A blocked command may become ready merely because time passes, as XREADGROUP with CLAIM does. Its
// own thread then tries it again at that time, which is kept in the wait state of the session in
// whose name the command runs.
//
// Only the thread of the blocked session calls these functions. They cannot fail.
#pragma once

#include <algorithm>
#include <cstdint>

#include "engine/execution/stages/deferred_command.h"

namespace holdfast {

// The time of the monotonic clock at which the command is tried again, or kNoDeadline.
inline int64_t& RetryTimeNs(DeferredCommand& waiter) { return waiter.session().wait.deadline_ns; }

// Returns the time until which the session is parked.
inline int64_t WakeTimeNs(DeferredCommand& waiter) {
  return std::min(waiter.until_ns(), RetryTimeNs(waiter));
}

// Marks the command to be tried again if its time has come.
inline void NoteRetryTime(DeferredCommand& waiter, int64_t now_ns) {
  if (now_ns < RetryTimeNs(waiter)) return;
  RetryTimeNs(waiter) = commands::WaitState::kNoDeadline;
  static_cast<void>(waiter.MarkToTry());
}

}  // namespace holdfast
