// Counts the bytes that the tier will have to write because commands have changed keys. That can be
// far more than they log: HDEL changes a whole row or page, and COPY makes a value from two names.
// The disk limit charges these bytes to the writers (engine/core/write_verdict.h).
//
// The Keyspace owns it. Any thread may use it without a lock, and no function fails.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

namespace holdfast::keyspace {

class DirtiedBytes {
 public:
  // Nothing is counted unless it is on, so a store that is far from a limit shares no counter.
  void SetOn(bool is_on) { is_on_.store(is_on, std::memory_order_relaxed); }
  bool is_on() const { return is_on_.load(std::memory_order_relaxed); }

  // A larger value may share its pages with another key. The next measurement shows its real size.
  void AddNewValue(uint64_t bytes) { Add(std::min(bytes, kMostNewBytes)); }
  // Of a larger value, the tier writes only the row and the pages that have changed.
  void AddChangedValue(uint64_t bytes) { Add(std::min(bytes, kLargestRowBytes)); }
  void AddPages(uint64_t bytes) { Add(bytes); }

  uint64_t sum() const { return bytes_.load(std::memory_order_relaxed); }
  // Returns the sum, and sets it to 0.
  uint64_t Take() {
    if (sum() == 0) return 0;
    return bytes_.exchange(0, std::memory_order_relaxed);
  }

 private:
  static constexpr uint64_t kMostNewBytes = uint64_t{64} << 10;
  static constexpr uint64_t kLargestRowBytes = uint64_t{4} << 10;

  void Add(uint64_t bytes) {
    if (is_on()) bytes_.fetch_add(bytes, std::memory_order_relaxed);
  }

  std::atomic<bool> is_on_{false};
  alignas(64) std::atomic<uint64_t> bytes_{0};
};

}  // namespace holdfast::keyspace
