// Finds the pending entries that XREADGROUP takes over with its option CLAIM.
//
// Pending entries are not indexed by time, so each search reads all those of the group. The objects
// and functions are used under the lock of the key's shard. Nothing here can fail.
#pragma once

#include <cstdint>
#include <vector>

#include "holdfast/clock.h"
#include "memtable/stream/stream_groups.h"

namespace holdfast::commands {

struct ClaimRule {
  int64_t least_idle_ms = 0;
  UnixMs now_ms = 0;
};

struct IdleEntry {
  memtable::PendingEntry pending;
  bool released = false;
  int64_t idle_ms = 0;  // As in Redis, a released entry has been idle since the time 0.
};

// Yields the pending entries that have been idle long enough, whether or not they have been
// deleted. The released ones come first, in the order of their release. The others follow in the
// order of their delivery times, and then of their IDs.
class IdleEntries {
 public:
  IdleEntries(const memtable::CollectionView& stream, const memtable::StreamGroup& group,
              const ClaimRule& rule);

  bool Next(IdleEntry& entry);
  // The time after which more entries may be idle long enough, including future deliveries.
  int64_t ms_until_more() const { return ms_until_more_; }

 private:
  std::vector<IdleEntry> heap_;
  int64_t ms_until_more_;
};

// Returns the first `count` idle entries that still exist, or all of them if `count` is 0.
std::vector<IdleEntry> FindClaimable(const memtable::CollectionView& stream,
                                     const memtable::StreamGroup& group, const ClaimRule& rule,
                                     uint64_t count);

}  // namespace holdfast::commands
