// Says from which size on a cache may reject a new value instead of writing it to the disk. That is
// a little less than the mean size of its values, for as long as its live data fills the disk.
// Garbage does not count, so a cache whose keys expire or are deleted admits everything again.
//
// Any thread may call this class, and may hold any lock. No call can fail.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>

#include "engine/support/mutex.h"

namespace holdfast::eviction {

class AdmissionThreshold {
 public:
  static constexpr uint64_t kAdmitsAll = UINT64_MAX;

  // This is what the eviction on disk has found.
  struct Sample {
    uint64_t keys = 0;
    uint64_t live_bytes = 0;      // These keys take so much of the tier.
    double mean_value_bytes = 0;  // This is the size before compression.
  };

  void NoteSample(const Sample& sample) HF_EXCLUDES(mutex_);
  void NoteKeys(uint64_t keys) HF_EXCLUDES(mutex_);
  // The cache deletes keys once its live data exceeds `full_bytes`, which is null if it never does.
  void NoteDisk(uint64_t tier_bytes, std::optional<uint64_t> full_bytes) HF_EXCLUDES(mutex_);

  uint64_t least_rejected_bytes() const { return least_bytes_.load(std::memory_order_relaxed); }

 private:
  void Update() HF_REQUIRES(mutex_);

  std::atomic<uint64_t> least_bytes_{kAdmitsAll};
  Mutex mutex_;
  Sample sample_ HF_GUARDED_BY(mutex_);
  uint64_t keys_ HF_GUARDED_BY(mutex_) = 0;
  uint64_t tier_bytes_ HF_GUARDED_BY(mutex_) = 0;
  std::optional<uint64_t> full_bytes_ HF_GUARDED_BY(mutex_);
};

}  // namespace holdfast::eviction
