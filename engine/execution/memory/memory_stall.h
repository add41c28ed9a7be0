// Tracks a period in which writers wait for memory, so that the wait has an end. A stall begins
// when the first writer has to wait, and ends when a writer finds room again.
//
// The Execution owns it. Any thread may call it. Races between threads shift the times and bytes
// slightly, which does no harm.
#pragma once

#include <atomic>
#include <cstdint>

namespace holdfast {

class MemoryStall {
 public:
  static constexpr int64_t kLongestNs = 10'000'000'000;

  // Records that a command has to wait now. Returns true if the stall has lasted too long.
  bool NoteWait(int64_t now_ns) {
    const int64_t last_ns = last_wait_ns_.exchange(now_ns, std::memory_order_relaxed);
    // If nobody asked for a while, there may have been room in between.
    if (!active_.load(std::memory_order_acquire) || now_ns - last_ns > kLongestGapNs) {
      since_ns_.store(now_ns, std::memory_order_relaxed);
      active_.store(true, std::memory_order_release);
    }
    return now_ns - since_ns_.load(std::memory_order_relaxed) >= kLongestNs;
  }

  bool HasWaitedSince(int64_t then_ns) const {
    const int64_t last_ns = last_wait_ns_.load(std::memory_order_relaxed);
    return last_ns != 0 && last_ns >= then_ns;
  }

  // Lets small writes pass during a stall, until they have taken `allowance` bytes together.
  bool Borrow(uint64_t bytes, uint64_t allowance) {
    if (borrowed_.load(std::memory_order_relaxed) + bytes > allowance) return false;
    borrowed_.fetch_add(bytes, std::memory_order_relaxed);
    return true;
  }

  // A writer has found room. This costs one load unless there was a stall.
  void End() {
    if (!active_.load(std::memory_order_relaxed)) [[likely]]
      return;
    active_.store(false, std::memory_order_relaxed);
    borrowed_.store(0, std::memory_order_relaxed);
  }

 private:
  static constexpr int64_t kLongestGapNs = 2'000'000'000;

  std::atomic<bool> active_{false};
  std::atomic<int64_t> since_ns_{0};
  std::atomic<int64_t> last_wait_ns_{0};
  std::atomic<uint64_t> borrowed_{0};
};

}  // namespace holdfast
