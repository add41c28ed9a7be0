// Finds the pending entries that XREADGROUP takes over with its option CLAIM.
//
// Pending entries are not indexed by time, so each search reads all those of the group. The
// functions are used under the lock of the key's shard. Nothing here can fail.
#pragma once

#include <cstdint>
#include <functional>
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

struct ClaimLimits {
  uint64_t count = 0;         // It limits the claimed entries, unless it is 0.
  uint64_t most_deleted = 0;  // The search passes over any further deleted entries.

  // As in Redis, one command removes at most 100 deleted entries, and no more than its COUNT.
  static ClaimLimits ForCount(uint64_t count);
};

struct Claimable {
  std::vector<IdleEntry> idle;
  std::vector<memtable::PendingEntry> deleted;  // The stream no longer has these entries.
};

// Examines the released entries in the order of their release, and then the others in the order of
// their delivery times and IDs. As in Redis, the deleted entries before the first one that exists
// are found even if they are not idle yet. `exists` tells whether the stream has an entry.
Claimable FindClaimable(const memtable::CollectionView& stream, const memtable::StreamGroup& group,
                        const ClaimRule& rule, const ClaimLimits& limits,
                        const std::function<bool(const memtable::StreamId&)>& exists);
Claimable FindClaimable(const memtable::CollectionView& stream, const memtable::StreamGroup& group,
                        const ClaimRule& rule, const ClaimLimits& limits);

// Returns the time after which more entries may be idle long enough, including future deliveries.
int64_t MsUntilMoreAreIdle(const memtable::CollectionView& stream,
                           const memtable::StreamGroup& group, const ClaimRule& rule);

}  // namespace holdfast::commands
