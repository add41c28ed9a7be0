// INFO reports these defragmentation counters. The Keyspace owns them, and any thread may use them.
#pragma once

#include <atomic>
#include <cstdint>

namespace holdfast::keyspace {

struct DefragCounters {
  std::atomic<uint64_t> moved{0};  // These two count allocations.
  std::atomic<uint64_t> kept{0};
  std::atomic<uint64_t> keys_moved{0};
  std::atomic<uint64_t> keys_kept{0};
  std::atomic<uint64_t> total_us{0};
  std::atomic<uint64_t> current_us{0};  // It is 0 unless a pass is running.
  std::atomic<bool> running{false};

  void Reset() {
    for (auto* counter : {&moved, &kept, &keys_moved, &keys_kept, &total_us}) counter->store(0);
  }
};

}  // namespace holdfast::keyspace
