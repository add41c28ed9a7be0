// Bounds the memory that all pipelines together pin by reading cold keys ahead of their commands.
// The size of a value is not known before it is read, so each key is counted with the size that
// recent values had.
//
// The Keyspace owns it. Any thread may call it, and no call can fail.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

#include "eviction/memory_budget.h"

namespace holdfast::keyspace {

class ReadAheadAllowance {
 public:
  bool HasRoom(const eviction::MemoryBudget& budget) const {
    return reserved_.load(std::memory_order_relaxed) < budget.Leeway() && !budget.BeyondLeeway();
  }
  // Counts one more key, and returns the bytes that the caller has to give back.
  uint64_t Reserve() {
    const uint64_t bytes = typical_bytes_.load(std::memory_order_relaxed);
    reserved_.fetch_add(bytes, std::memory_order_relaxed);
    return bytes;
  }
  void GiveBack(uint64_t bytes) { reserved_.fetch_sub(bytes, std::memory_order_relaxed); }

  // Updates a moving average. An update that is lost in a race does no harm.
  void NoteRead(uint64_t value_bytes) {
    const uint64_t bytes = kEntryBytes + std::min(value_bytes, kLongestAhead);
    const uint64_t before = typical_bytes_.load(std::memory_order_relaxed);
    typical_bytes_.store((before * (kWeight - 1) + bytes) / kWeight, std::memory_order_relaxed);
  }

 private:
  static constexpr uint64_t kEntryBytes = 64;
  static constexpr uint64_t kLongestAhead = 64 << 10;  // longer values are not read ahead
  static constexpr uint64_t kWeight = 8;

  std::atomic<uint64_t> reserved_{0};
  std::atomic<uint64_t> typical_bytes_{1024};
};

}  // namespace holdfast::keyspace
