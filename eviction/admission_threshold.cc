#include "eviction/admission_threshold.h"

#include <algorithm>
#include <cmath>

namespace holdfast::eviction {

// The mean of one sample varies much if a few values are far larger than the others.
void AdmissionThreshold::NoteSample(const Sample& sample) {
  constexpr double kWeightOfNewMean = 0.25;
  if (sample.keys == 0 || sample.mean_value_bytes <= 0) return;
  const MutexLock lock(mutex_);
  const double before = sample_.keys != 0 ? sample_.mean_value_bytes : sample.mean_value_bytes;
  sample_ = sample;
  sample_.mean_value_bytes = std::lerp(before, sample.mean_value_bytes, kWeightOfNewMean);
  keys_ = sample.keys;
  Update();
}

void AdmissionThreshold::NoteKeys(uint64_t keys) {
  const MutexLock lock(mutex_);
  keys_ = keys;
  if (keys < sample_.keys / 2) sample_ = {};  // The next keys may be quite different ones.
  Update();
}

void AdmissionThreshold::NoteDisk(uint64_t tier_bytes, std::optional<uint64_t> full_bytes) {
  const MutexLock lock(mutex_);
  tier_bytes_ = tier_bytes;
  full_bytes_ = full_bytes;
  Update();
}

// The live data of a full cache falls a little below its bound after each deletion of keys.
void AdmissionThreshold::Update() {
  constexpr double kShareThatIsFull = 15.0 / 16;
  // If nearly all values have one size, a few larger ones lift the mean just above it.
  constexpr double kShareOfMean = 7.0 / 8;
  // Smaller values cost little to write, and are often locks or counters.
  constexpr uint64_t kSmallestRejectedBytes = 256;
  uint64_t least = kAdmitsAll;
  if (full_bytes_ && sample_.keys != 0) {
    const double growth = static_cast<double>(keys_) / static_cast<double>(sample_.keys);
    const double live_bytes = std::min(growth * static_cast<double>(sample_.live_bytes),
                                       static_cast<double>(tier_bytes_));
    if (live_bytes >= kShareThatIsFull * static_cast<double>(*full_bytes_)) {
      least = std::max(static_cast<uint64_t>(kShareOfMean * sample_.mean_value_bytes),
                       kSmallestRejectedBytes);
    }
  }
  least_bytes_.store(least, std::memory_order_relaxed);
}

}  // namespace holdfast::eviction
