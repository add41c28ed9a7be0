// Computes how much space a store needs to get out of a full disk by deleting, and how much of that
// its reserve file holds. It needs room for its next snapshot, for one job of a
// compaction, and for logging deletions. The DiskLedger grants only what these floors leave of the
// volume.
//
// It is a plain value, and nothing here fails.
#pragma once

#include <cstdint>

#include "engine/persistence/disk/disk_usage.h"

namespace holdfast {

struct ReservePlan {
  DiskUsage usage = {};

  uint64_t ForSnapshot() const { return usage.pending + usage.copied; }
  uint64_t ForCompaction() const;
  uint64_t ForDeletions() const;
  uint64_t Needed() const { return ForSnapshot() + ForCompaction() + ForDeletions(); }
  // This much stays free while writes are accepted, for the log to grow and for evictions.
  uint64_t Slack() const;

  // The size that the reserve file should have. While the store saves or cleans, the file gives up
  // what that work needs beyond the free space.
  uint64_t ReserveTarget() const;
  // No such work takes the reserve below this size.
  uint64_t LeastReserve() const;
  // The file has this size while the volume has room for it.
  uint64_t WholeReserve() const;
};

}  // namespace holdfast
