// A histogram of the durations of a log's syncs. It is a plain value, and its owner provides the
// lock. Nothing here fails.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>

namespace holdfast::aof {

struct SyncTimes {
  // Bucket b counts the syncs that took less than 2^b * 1024 ns and fit no lower bucket. The last
  // one also counts all longer syncs. The latency of commands uses the same buckets.
  std::array<uint64_t, 32> buckets{};
  uint64_t count = 0;
  uint64_t total_ns = 0;

  void Add(int64_t duration_ns) {
    const auto nanoseconds = static_cast<uint64_t>(std::max<int64_t>(duration_ns, 0));
    ++buckets[std::min<size_t>(std::bit_width(nanoseconds >> 10), buckets.size() - 1)];
    ++count;
    total_ns += nanoseconds;
  }
};

}  // namespace holdfast::aof
