// Keeps the resident size close to the memory that is in use. When the sizes of values change, the
// few keys that stay keep many of the allocator's pages resident. A thread then moves those keys
// together, in passes over the whole keyspace.
//
// It always works under a memory limit, and otherwise only with `activedefrag yes`. If writers
// waste memory faster than a pass recovers it, the excess counts in the budget as memory that is
// leaving. Writers then wait for it, but no key is evicted for it.
//
// The Execution owns it. One thread calls Start and Stop, and any thread may call Wake. It does
// nothing unless the allocator is jemalloc.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <thread>

#include "engine/support/mutex.h"
#include "eviction/waste_rule.h"

namespace holdfast {

namespace eviction {
class SparsePages;
}

class Core;

class Defragmenter {
 public:
  explicit Defragmenter(Core& core) : core_(core) {}
  ~Defragmenter() { Stop(); }
  Defragmenter(const Defragmenter&) = delete;
  Defragmenter& operator=(const Defragmenter&) = delete;

  void Start();
  void Stop();
  // Asks the thread to measure the waste. It costs one load if that was asked for already.
  void Wake();

 private:
  using Clock = std::chrono::steady_clock;
  class Pass;

  void Loop();
  // Both return false if the thread is to stop.
  bool AwaitWake();
  bool Sleep(Clock::duration time);
  // Runs a pass if one is due. Returns true if the next measurement should follow soon.
  bool Look(eviction::SparsePages& pages);
  uint64_t ConfiguredThreshold(uint64_t allocated_bytes) const;

  Core& core_;
  std::atomic<bool> wanted_{false};
  Mutex mutex_;
  CondVar wake_;
  bool stop_ HF_GUARDED_BY(mutex_) = false;
  std::thread thread_;
  // Only the thread uses the rest.
  eviction::WasteRule rule_;
  uint64_t used_at_look_ = 0;
  uint64_t used_at_pass_ = 0;
  Clock::time_point retry_at_;
};

}  // namespace holdfast
