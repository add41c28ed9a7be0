// The arithmetic of a disk limit for a store with a cold tier: when to compact, when to take a
// snapshot, how much data to delete, and when writers have to wait or are refused. The limit is
// `max-disk`, or it follows from the size of the volume (volume_budget.h).
//
// Room is made ahead of the limit. With drop-coldest the live data stays at about 85% of it if the
// cache evicts in steps, and otherwise varies between three and four fifths. The rest is for the
// log, for the output of compactions, and for tables that only the last checkpoint still links.
//
// It is a plain value, and nothing here can fail.
#pragma once

#include <cstdint>
#include <optional>

namespace holdfast {

struct DiskUsage {
  // It stands for free space that is not known. No sum with it overflows.
  static constexpr uint64_t kUnlimited = uint64_t{1} << 60;

  uint64_t total = 0;            // all files; a file with several links counts once
  uint64_t tier = 0;             // the tables that the live tier uses
  uint64_t unmerged = 0;         // the part of `tier` above its bottom level
  uint64_t pieces = 0;           // the part of `tier` in piece tables
  uint64_t unmerged_pieces = 0;  // the part of `unmerged` in piece tables
  uint64_t large_keys = 0;       // the part of `tier` in pages and in strings above 1 MiB
  uint64_t newest = 0;           // the largest level 0 of any column family
  uint64_t outside = 0;          // the log, and files that only checkpoints have

  uint64_t pending = 0;        // The next snapshot or log rewrite writes about so much.
  uint64_t compacting = 0;     // The running compactions write at most so much.
  uint64_t largest_table = 0;  // This is the size of the largest table of the live tier.
  uint64_t merge_speed = 0;    // The recent merges have read so many bytes a second.
  uint64_t preallocated = 0;   // These zeros lie ahead of the log, and are not part of `total`.
  uint64_t retained = 0;       // Nor is this rest of a node's Raft directory.
  uint64_t history = 0;        // Nor are the files that only `history-keep` retains.
  uint64_t released = 0;       // Nor is this former history, which is being removed.
  uint64_t admitted = 0;       // This was WriteVerdict::admitted_bytes before the measurement.
  uint64_t frames = 0;         // This was LogStats::frames. A node has applied so many entries.

  uint64_t free = kUnlimited;  // This is the free space on the volume of the log.
  uint64_t reserve = 0;        // This is the size of the reserve file.
  bool lacks_inodes = false;   // No further file can be created there.
  bool saving = false;         // A save has asked for a loan of the reserve.
  // These were VolumeBudget::Occupied and `free` when the current loan of the reserve began.
  uint64_t occupied_before_loan = 0;
  uint64_t free_before_loan = 0;
  uint64_t kept_from_step = 0;  // This is VolumeBudget::KeptFromStep for the running step.
  bool is_saved = false;        // Nothing has changed since the last snapshot or rewrite.
  // The store has no keys, or its tier has yet to drop a flushed database. This is measured only
  // for a save.
  bool is_flushed = false;
  // These two apply if the tier is on another volume, so that a snapshot has to copy it.
  uint64_t free_for_tier = kUnlimited;
  uint64_t copied = 0;
};

enum class DiskAdmission : uint8_t {
  kOpen,
  kSlowed,  // writes that add data wait, and a few are admitted now and then
  kHeld,    // they all wait
  kRefused,
};

// The files stay within this size, unless the data that may not be deleted needs more. It is 103%
// of a limit from 1 GB, and 125% of a limit up to 400 MB.
uint64_t MostFileBytes(uint64_t limit);
uint64_t LargestLimitWithin(uint64_t file_bytes);

struct DiskBudget {
  uint64_t limit = 0;  // 0 means that the budget does not apply
  bool drops = false;  // max-disk-policy drop-coldest
  DiskUsage usage = {};
  uint64_t outside_after_snapshot = 0;  // as of the last snapshot
  uint64_t kept = 0;                    // the part of `outside` that snapshots do not release
  bool can_reclaim = true;              // compactions and snapshots work
  bool can_drop = true;                 // the last attempt found enough cold keys
  // Only the budget of the volume has this, which is VolumeBudget::Spare.
  uint64_t spare = 0;
  bool follows_volume = false;  // The limit is VolumeBudget::CacheLimit instead of `max-disk`.
  bool has_tier = true;
  bool evicts_in_steps = false;  // Steps make the room, and not rounds.

  // What is compared with the limit. On a volume it includes what the next snapshot adds.
  uint64_t Used() const;
  // What the limit leaves for the live tier.
  uint64_t Room() const;
  // The data does not fit, even right after a snapshot.
  bool Overfull() const { return usage.tier + kept > limit; }
  // The operator has changed the policy or made room. A volume's limit always varies a little.
  bool HasRelaxedSince(const DiskBudget& earlier) const {
    return !drops || limit - limit / 8 > earlier.limit;
  }
  // Returns true for a cache that frees space all the time, because it evicts in steps, or because
  // its tier is mostly piece tables, of which its rounds rewrite little.
  bool CleansSteadily() const;
  // Returns true if steps can make the room of a cache whose live data takes so much in the tier.
  bool SuitsSteps(uint64_t live_bytes) const;
  bool StepDue() const;
  // A cache keeps all keys up to the first of these sizes. Beyond the second, it needs a round.
  uint64_t LeastLiveBytes() const;
  uint64_t MostSteppedBytes() const;
  // Returns true if a compaction of a whole level may not fit, or soon will not. The answer depends
  // on the previous one, so that it seldom changes.
  bool NeedsSmallJobs(bool did_before) const;
  bool CompactionDue() const;
  // `compacting`: the live tier has temporary files, which no snapshot removes.
  bool SnapshotDue(bool compacting) const;
  // Returns the share of the live data that has to be deleted, if it takes so much in the tier.
  double ShareToDrop(uint64_t live_bytes) const;
  DiskAdmission Admission() const;
  // So many bytes may be free below the limit after the next snapshot and a compaction that is due.
  uint64_t ExpectedRoom() const;
  // Commands of so many bytes may be admitted before the next measurement.
  uint64_t Allowance() const;
  // So many bytes may one step of a compaction write now without going far beyond `max-disk`.
  uint64_t RoomForCompaction() const;
  // The size of the tier's tables, and the amount that one job of a compaction rewrites.
  uint64_t TableBytes() const;
  uint64_t RangeBytes() const;

 private:
  bool RoomIsComing() const;
  bool SnapshotLacksRoom() const;
  bool SteadyCacheIsFull() const;
  bool FarBelowLimit() const;
  std::optional<uint64_t> PaceByBacklog() const;
  uint64_t Scale() const;
  uint64_t WorkspaceScale() const;
  uint64_t Mark(uint64_t units) const;
  uint64_t Margin(uint64_t units) const;
  uint64_t BytesBetweenSnapshots() const;
  uint64_t Committed() const;
  uint64_t Ceiling() const;
};

struct DiskBudgets {
  DiskBudget configured;  // Its limit is `max-disk`, or a lower one for a cache on a small volume.
  DiskBudget volume;

  bool Any() const { return configured.limit != 0 || volume.limit != 0; }
  // Returns the budget with the lower limit. If neither applies, the limit is very high.
  DiskBudget Smaller() const;
  uint64_t Allowance() const;
};

}  // namespace holdfast
