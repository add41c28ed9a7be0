// How memory is asked of the machine and given back, by the limit that the store has. Called by
// main before other threads start, and later on any thread; cannot fail: where the kernel
// or the allocator knows no such setting, all stays as it is.
#pragma once

#include <cstdint>
#include <optional>

#include "engine/config/config.h"
#include "engine/support/mutex.h"

namespace holdfast::server {

// Under a limit, resident memory has to follow what is used. So there are no huge pages, which stay
// resident for a few bytes in them, and freed pages go back within 200 ms instead of 10 s. With a
// limit of 64 MB and a cold tier at work, that gives 108 MB resident instead of 169. Close to the
// limit of the cgroup or the machine, they go back at once.
//
// Huge pages are worth a tenth of the time at -P 100. A large derived limit therefore keeps them
// until the data has reached half of it for the first time.
class AllocatorMode {
 public:
  explicit AllocatorMode(const config::Config& config) : config_(config) { Follow(0); }

  void Follow(uint64_t used_bytes) HF_EXCLUDES(mutex_);

 private:
  const config::Config& config_;
  Mutex mutex_;
  uint64_t most_used_bytes_ HF_GUARDED_BY(mutex_) = 0;
  std::optional<bool> saves_memory_ HF_GUARDED_BY(mutex_);
  std::optional<int64_t> decay_ms_ HF_GUARDED_BY(mutex_);
};

// In the child of a fork, which has lost the thread that gives freed pages back.
void AllocateAfterFork();

}  // namespace holdfast::server
