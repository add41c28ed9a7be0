// Measures how long the read of a cold key waits for the disk, on average. The estimate of a
// replay's duration needs that, because it is nothing with a warm page cache and a third of a
// millisecond on a cheap cloud disk.
//
// ColdReads owns it. Any thread may call it, and no call can fail.
#pragma once

#include <algorithm>
#include <cstdint>

#include "engine/support/mutex.h"

namespace holdfast {

class DiskWaitMeter {
 public:
  struct Wait {
    int64_t from_ns = 0;
    int64_t until_ns = 0;
    uint64_t keys = 0;  // So many were read together.
  };

  // `all_keys` counts all keys that have been read so far, also those that did not wait.
  void Add(const Wait& wait, uint64_t all_keys) {
    // A replay reads many keys together, which a disk serves at least this much faster than one.
    constexpr uint64_t kParallelReads = 8;
    const MutexLock lock(mutex_);
    Age(all_keys);
    const int64_t alone_ns = wait.until_ns - wait.from_ns;
    // The waits of several threads overlap, and that time passes only once.
    const int64_t new_ns = std::clamp<int64_t>(wait.until_ns - last_until_ns_, 0, alone_ns);
    last_until_ns_ = std::max(last_until_ns_, wait.until_ns);
    const double share = static_cast<double>(std::min(wait.keys, kParallelReads)) / kParallelReads;
    waited_ns_ += std::min(static_cast<double>(new_ns), share * static_cast<double>(alone_ns));
  }

  double NsPerKey(uint64_t all_keys) {
    // One slow read says little about a disk.
    constexpr double kLeastKeys = 256;
    const MutexLock lock(mutex_);
    Age(all_keys);
    return waited_ns_ / std::max(keys_, kLeastKeys);
  }

 private:
  // The average is mostly about the last so many keys.
  static constexpr double kRememberedKeys = 16384;

  void Age(uint64_t all_keys) HF_REQUIRES(mutex_) {
    const uint64_t before = counted_keys_;
    counted_keys_ = std::max(before, all_keys);
    keys_ += static_cast<double>(counted_keys_ - before);
    if (keys_ <= kRememberedKeys) return;
    waited_ns_ *= kRememberedKeys / keys_;
    keys_ = kRememberedKeys;
  }

  Mutex mutex_;
  double waited_ns_ HF_GUARDED_BY(mutex_) = 0;
  double keys_ HF_GUARDED_BY(mutex_) = 0;
  uint64_t counted_keys_ HF_GUARDED_BY(mutex_) = 0;
  int64_t last_until_ns_ HF_GUARDED_BY(mutex_) = 0;
};

}  // namespace holdfast
