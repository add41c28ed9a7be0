// Background eviction: a thread that takes the memory used from the high to the low mark, in slices
// of at most 500 us, so that writers seldom have to. It sleeps until a writer wakes it. It also
// gives all entries a fresh eviction state when another policy wants it in another form.
// Owned by the Execution; Start and Stop by one thread, Wake and Restate by any.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <thread>

namespace holdfast {

class Core;
class Execution;
struct BackgroundWriter;

class EvictionCycle {
 public:
  explicit EvictionCycle(Execution& execution);
  ~EvictionCycle() { Stop(); }
  EvictionCycle(const EvictionCycle&) = delete;
  EvictionCycle& operator=(const EvictionCycle&) = delete;

  void Start();
  void Stop();
  // Memory is above the high mark. One relaxed load while it is at work.
  void Wake() {
    if (!wanted_.load(std::memory_order_relaxed)) Notify();
  }
  // Whether its last attempt found no key that the policy may evict.
  bool Exhausted() const { return exhausted_.load(std::memory_order_relaxed); }
  // The form of the eviction state changed. Waits a moment until the entries have the new one: what
  // a client gives them next (RESTORE ... FREQ) is not to be lost. With very many keys the rest
  // follows.
  void Restate();

 private:
  void Notify();
  void Loop();
  void RestateIfAsked(BackgroundWriter& writer);
  void RestateEntries(BackgroundWriter& writer);
  bool Stopping();
  bool Interrupted();  // no more victims: they would be chosen by what no longer holds

  Execution& execution_;
  Core& core_;
  std::atomic<bool> wanted_{false};
  std::atomic<bool> exhausted_{false};
  std::mutex mutex_;
  std::condition_variable wake_;
  std::condition_variable restated_;
  uint64_t restatings_asked_ = 0;
  uint64_t restatings_done_ = 0;
  bool stop_ = false;
  std::thread thread_;
};

}  // namespace holdfast
