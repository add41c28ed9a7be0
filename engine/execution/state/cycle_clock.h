// Durations of single commands at a few nanoseconds a reading: the processor's cycle counter,
// scaled by comparing it with the monotonic clock once per turn. One thread. Good for statistics,
// never for expiry.
#pragma once

#include <cstdint>

#include "holdfast/clock.h"

namespace holdfast {

class CycleClock {
 public:
  explicit CycleClock(Clock& clock) : clock_(clock), first_ns_(clock.MonotonicNs()) {
    first_ticks_ = Ticks();
  }

  uint64_t Ticks() const {
#if defined(__x86_64__)
    return __builtin_ia32_rdtsc();  // <x86intrin.h> would add 0.7 s to each compilation.
#else
    return static_cast<uint64_t>(clock_.MonotonicNs());
#endif
  }

  // Once a turn; better the longer the process runs. Returns what the monotonic clock says.
  int64_t Calibrate() {
    const int64_t now_ns = clock_.MonotonicNs();
    const uint64_t elapsed_ticks = Ticks() - first_ticks_;
    if (now_ns > first_ns_ && elapsed_ticks > 0)
      ns_per_tick_ = static_cast<double>(now_ns - first_ns_) / static_cast<double>(elapsed_ticks);
    return now_ns;
  }

  uint64_t Nanoseconds(uint64_t ticks) const {
    return static_cast<uint64_t>(static_cast<double>(ticks) * ns_per_tick_);
  }

 private:
  Clock& clock_;
  int64_t first_ns_;
  uint64_t first_ticks_;
  double ns_per_tick_ = 0.4;  // until calibrated: a 2.5 GHz counter
};

}  // namespace holdfast
