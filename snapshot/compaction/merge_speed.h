// Measures how many bytes of tables the recent merges have read in a second. The time between two
// merges does not count, so the result describes the machine and not the load.
//
// One thread at a time records merges, and any thread may read the speed.
#pragma once

#include <atomic>
#include <chrono>
#include <cmath>
#include <cstdint>

namespace holdfast::snapshot {

class MergeSpeed {
 public:
  void Record(uint64_t bytes, std::chrono::duration<double> took) {
    // The weight of a merge halves with each of these periods that later merges take.
    constexpr std::chrono::seconds kHalfLife{5};
    const double weight = std::exp2(-took / kHalfLife);
    bytes_ = weight * bytes_ + static_cast<double>(bytes);
    seconds_ = weight * seconds_ + took.count();
    if (seconds_ > 0)
      bytes_per_second_.store(static_cast<uint64_t>(bytes_ / seconds_), std::memory_order_relaxed);
  }
  // Before the first merge, it returns the speed of a slow machine.
  uint64_t bytes_per_second() const { return bytes_per_second_.load(std::memory_order_relaxed); }

 private:
  double bytes_ = 0;
  double seconds_ = 0;
  std::atomic<uint64_t> bytes_per_second_{uint64_t{64} << 20};
};

}  // namespace holdfast::snapshot
