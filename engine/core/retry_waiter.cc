#include "engine/core/retry_waiter.h"

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "engine/core/core.h"

namespace holdfast {

RetryWaiter::RetryWaiter(Core& core)
    : core_(core), schedule_(core, [this] { events_.NotifyAll(); }) {}

void RetryWaiter::Wait(const commands::WaitState& wait) {
  constexpr uint64_t kId = 1;
  if (!schedule_.Add(kId, wait, core_.clock().MonotonicNs())) return;
  int64_t timer_ns = 0;
  while (true) {
    const uint64_t count = events_.Read();
    if (interrupted_.exchange(false)) return schedule_.Remove(kId);
    const int64_t now_ns = core_.clock().MonotonicNs();
    if (!schedule_.TakeDue(now_ns, timer_ns).empty()) return;
    const int64_t next_ns = schedule_.next_ns();
    timer_ns =
        events_.SleepsThrough(count, std::chrono::nanoseconds(next_ns - now_ns)) ? next_ns : 0;
  }
}

void RetryWaiter::WaitBriefly(commands::WaitState wait) {
  wait.deadline_ns =
      std::min(wait.deadline_ns, core_.clock().MonotonicNs() + RetrySchedule::kSlowProbeNs);
  Wait(wait);
}

void RetryWaiter::OnWake() {
  interrupted_.store(true);
  events_.NotifyAll();
}

}  // namespace holdfast
