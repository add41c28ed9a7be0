// Decides when writers have to wait for the compaction of rows. It is private to snapshot/.
#pragma once

#include <algorithm>
#include <cstdint>

namespace holdfast::snapshot {

// RocksDB compacts a column family when it has so many sorted runs.
inline constexpr int kMostRuns = 10;

// The newest files are those in level 0, each of which is a sorted run.
struct CompactionBacklog {
  // Each file is one more filter that a lookup has to ask.
  static constexpr uint64_t kMostFiles = 24;
  // A load that keeps overwriting a small data set fills the disk with stale rows long before that.
  // Waiting helps only while RocksDB has enough files to compact.
  static constexpr uint64_t kMostLargeFiles = kMostRuns + 3;
  static constexpr uint64_t kHarmlessBytes = uint64_t{384} << 20;
  static constexpr uint64_t kMostBytesPerOlderByte = 2;

  uint64_t newest_files = 0;
  uint64_t newest_bytes = 0;
  uint64_t older_bytes = 0;

  bool IsTooLong() const {
    return newest_files > kMostFiles ||
           (newest_files > kMostLargeFiles &&
            newest_bytes > std::max(kHarmlessBytes, kMostBytesPerOlderByte * older_bytes));
  }
};

}  // namespace holdfast::snapshot
