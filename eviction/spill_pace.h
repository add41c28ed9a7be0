// Tells how far ahead of need eviction should work, from the rate at which changed keys are
// spilled. A changed key leaves memory only when it has been written, so a store that evicts just
// in time writes many tiny files, and compactions have to merge each key many times.
//
// This is a plain value for one thread.
#pragma once

#include <algorithm>
#include <cstdint>

namespace holdfast::eviction {

class SpillPace {
 public:
  // `spilled_bytes` is the total so far. Returns what an eighth of a second spills. The result
  // rises at once and falls slowly, because writes that wait for the disk spill nothing.
  uint64_t Update(int64_t now_ns, uint64_t spilled_bytes) {
    const int64_t elapsed_ns = now_ns - then_ns_;
    if (elapsed_ns < kShortestIntervalNs) return ahead_bytes_;
    const auto elapsed = static_cast<double>(elapsed_ns);
    const double wanted = static_cast<double>(spilled_bytes - spilled_bytes_) * kAheadNs / elapsed;
    const double kept = static_cast<double>(ahead_bytes_) * std::max(0.0, 1 - elapsed / kFadeNs);
    then_ns_ = now_ns;
    spilled_bytes_ = spilled_bytes;
    return ahead_bytes_ = static_cast<uint64_t>(std::max(wanted, kept));
  }

 private:
  static constexpr int64_t kShortestIntervalNs = 50'000'000;
  static constexpr double kAheadNs = 125e6;
  static constexpr double kFadeNs = 1e9;

  int64_t then_ns_ = 0;
  uint64_t spilled_bytes_ = 0;
  uint64_t ahead_bytes_ = 0;
};

}  // namespace holdfast::eviction
