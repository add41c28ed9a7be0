// Blocks a thread that has no event loop until its parked command should be tried again. The thread
// keeps one waiter for all attempts of a command, and destroys it before the store closes.
#pragma once

#include <atomic>

#include "engine/core/event_count.h"
#include "engine/core/retry_schedule.h"
#include "engine/mail/wake_signal.h"
#include "engine/session/wait.h"

namespace holdfast {

class Core;

class RetryWaiter final : public mail::WakeListener {
 public:
  explicit RetryWaiter(Core& core);

  void Wait(const commands::WaitState& wait);
  // The same, but it returns after the interval of a slow probe at the latest. This is for callers
  // that also watch a condition without a signal.
  void WaitBriefly(commands::WaitState wait);
  // Ends the current wait, or else the next one. Any thread may call it.
  void OnWake() override;

 private:
  Core& core_;
  EventCount events_;
  std::atomic<bool> interrupted_{false};
  RetrySchedule schedule_;
};

}  // namespace holdfast
