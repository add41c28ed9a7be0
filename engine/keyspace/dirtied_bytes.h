// Counts the bytes that the tier will have to write because commands have changed keys. That can be
// far more than they log: HDEL changes a whole row or page, and COPY makes a value from two names.
// The disk limit charges these bytes to the writers (engine/core/write_verdict.h).
//
// The Keyspace owns it. Any thread may use it without a lock, and no function fails.
#pragma once

#include <atomic>
#include <cstdint>

namespace holdfast::keyspace {

class DirtiedBytes {
 public:
  // Nothing is counted unless it is on, so a store that is far from a limit shares no counter.
  void SetOn(bool is_on) { is_on_.store(is_on, std::memory_order_relaxed); }
  bool is_on() const { return is_on_.load(std::memory_order_relaxed); }

  void Add(uint64_t bytes) {
    if (is_on()) bytes_.fetch_add(bytes, std::memory_order_relaxed);
  }

  uint64_t sum() const { return bytes_.load(std::memory_order_relaxed); }
  // Returns the sum, and sets it to 0.
  uint64_t Take() {
    if (sum() == 0) return 0;
    const uint64_t bytes = bytes_.exchange(0, std::memory_order_relaxed);
    taken_bytes_.fetch_add(bytes, std::memory_order_relaxed);
    return bytes;
  }
  // This is all that was ever counted. It may miss the bytes of a Take that is running.
  uint64_t total() const { return taken_bytes_.load(std::memory_order_relaxed) + sum(); }

 private:
  std::atomic<bool> is_on_{false};
  alignas(64) std::atomic<uint64_t> bytes_{0};
  std::atomic<uint64_t> taken_bytes_{0};
};

}  // namespace holdfast::keyspace
