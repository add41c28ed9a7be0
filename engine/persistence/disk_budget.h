// The arithmetic of `max-disk` for a store with a cold tier: when to compact, when to take a
// snapshot, how many keys to delete, and when writers have to wait or are refused.
//
// Room is made ahead of the limit. With drop-coldest the live data varies between three and four
// fifths of it. The rest is for the log, for the output of compactions, and for tables that only
// the last checkpoint still links.
//
// A plain value. No errors.
#pragma once

#include <cstdint>

namespace holdfast {

struct DiskUsage {
  uint64_t total = 0;     // all files; a file with several links counts once
  uint64_t tier = 0;      // the tables that the live tier uses
  uint64_t unmerged = 0;  // the part of `tier` above its bottom level
  uint64_t outside = 0;   // the log, and files that only checkpoints have
};

enum class DiskAdmission : uint8_t {
  kOpen,
  kSlowed,  // writes that add data wait, and a few are admitted now and then
  kHeld,    // they all wait
  kRefused,
};

struct DiskBudget {
  uint64_t limit = 0;  // not 0
  bool drops = false;  // max-disk-policy drop-coldest
  DiskUsage usage = {};
  uint64_t outside_after_snapshot = 0;  // as of the last snapshot
  uint64_t kept = 0;                    // the part of `outside` that snapshots do not release
  bool can_reclaim = true;              // compactions and snapshots work
  bool can_drop = true;                 // the last attempt found enough cold keys

  // What the limit leaves for the live tier.
  uint64_t Room() const;
  // The data does not fit, even right after a snapshot.
  bool Overfull() const { return usage.tier + kept > limit; }
  bool CompactionDue() const;
  // `compacting`: the live tier has temporary files, which no snapshot removes.
  bool SnapshotDue(bool compacting) const;
  // How many of `keys` have to go, if together they take `live_bytes` in the tier.
  uint64_t KeysToDrop(uint64_t keys, uint64_t live_bytes) const;
  DiskAdmission Admission() const;
  // The size of the tier's tables, and the amount that one step of a compaction rewrites.
  uint64_t TableBytes() const;
  uint64_t PieceBytes() const { return 2 * TableBytes(); }

 private:
  bool RoomIsComing() const;
  bool FarBelowLimit() const;
  uint64_t Scale() const;
};

}  // namespace holdfast
