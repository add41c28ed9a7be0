// Spaces snapshots so that they, and the compactions that follow them, take at most an eighth of
// one core. The cost of the last snapshot decides how long the next one has to wait.
//
// The tier's threads also write the keys that eviction spills. Their CPU time is therefore charged
// to the snapshot in proportion to the bytes that were written while it ran.
//
// This is a plain value, which its owner's lock protects.
#pragma once

#include <cstdint>

namespace holdfast {

class SnapshotPacer {
 public:
  // The counters at one moment. None of them ever decreases.
  struct Reading {
    int64_t now_ns = 0;
    int64_t thread_cpu_ns = 0;  // of the thread that runs the snapshot
    int64_t tier_cpu_ns = 0;    // of the tier's writes and compactions
    uint64_t landed_bytes = 0;
    uint64_t dropped_bytes = 0;  // The disk limit has deleted rows of this size.
  };
  static constexpr int64_t kTimePerCpuTime = 8;

  void RecordStart(const Reading& now) { start_ = end_ = now; }
  void RecordEnd(const Reading& now) { end_ = now; }
  // Whether the next snapshot may start. The first one always may.
  bool Allows(const Reading& now) const;
  // Returns true if eviction has written much of the memory since the last snapshot. A snapshot
  // then adds little, because it writes keys that would soon be written anyway. It waits only for
  // twice `replay_limit_ns`, counted from the start of the last one.
  bool SpillsPayForSnapshot(const Reading& now, uint64_t memory_bytes,
                            int64_t replay_limit_ns) const;
  // Returns true if the disk limit has deleted many rows since the last snapshot started. The
  // merges that free their space cost far more than a snapshot, and would otherwise be charged to
  // it. The snapshot waits as long as after heavy spills.
  bool DeletionsPayForSnapshot(const Reading& now, int64_t replay_limit_ns) const;
  // Such a log gets its snapshot whatever that costs. The cost depends on the data in memory, so a
  // large store may have a longer log.
  static constexpr bool IsTooLongToWait(uint64_t log_bytes, uint64_t memory_bytes) {
    return log_bytes >= uint64_t{4} << 30 && log_bytes >= 2 * memory_bytes;
  }

 private:
  Reading start_;
  Reading end_;
};

}  // namespace holdfast
