// Estimates how long a start would take to replay the log, which decides when a snapshot is due.
// The costs of commands, bytes, and keys and values read from the cold tier are those of a small
// machine with two processors. A long enough replay shows how much faster or slower this one is.
//
// It is a plain value, which its owner's lock protects.
#pragma once

#include <cstdint>

namespace holdfast {

// Since the cut of the last checkpoint.
struct LogLength {
  uint64_t bytes = 0;
  uint64_t changes = 0;
  uint64_t cold_keys = 0;  // those of the checkpoint whose old values the changes need
  // The sizes of the values that logged commands changed or read, counted each time.
  uint64_t loaded_bytes = 0;      // loaded from the tier: a replay reads and spills them again
  uint64_t resident_bytes = 0;    // found in memory: a replay only has to read them
  uint64_t spilled_bytes = 0;     // of memory that eviction has freed by writing
  uint64_t dropped_bytes = 0;     // The disk limit has deleted rows of this size.
  uint64_t slow_commands_ns = 0;  // the measured time of commands such as SUNIONSTORE
  uint64_t disk_wait_ns = 0;      // The reads of the cold keys would wait so long for the disk.
};

class ReplayEstimate {
 public:
  int64_t Ns(const LogLength& log) const;
  // This adds the time to spill the loaded and the written values again. The running store has done
  // the same work within `since_ns`, so it takes no longer than that.
  int64_t NsWithSpills(const LogLength& log, int64_t since_ns) const;
  struct LastSnapshot {
    int64_t since_ns = 0;
    int64_t took_ns = 0;
  };
  // Whether the replay would take `most_ns`, and a snapshot is a sensible way to shorten it.
  bool CallsForSnapshot(LogLength log, int64_t most_ns, const LastSnapshot& last) const;
  void Learn(const LogLength& replayed, int64_t took_ns);

 private:
  double pace_ = 1;  // of this machine: how much longer it takes
};

}  // namespace holdfast
