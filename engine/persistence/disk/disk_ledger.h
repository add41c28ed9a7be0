// The ledger of disk space. Everything that takes space asks it how much it may take, and it says
// when space has to be freed. Its limit is the smaller of `max-disk` and what the volume leaves
// beside the floors of the ReservePlan. resources.md, "Disk space", has the rules.
//
// It works on one measurement, which includes the work that admitted writes and running jobs have
// yet to do. Space is free only when the last link of a file is gone.
//
// It is a plain value that any thread may copy, and nothing here can fail.
#pragma once

#include <algorithm>
#include <cstdint>

#include "engine/persistence/disk/disk_usage.h"
#include "engine/persistence/disk/reserve_plan.h"

namespace holdfast {

enum class DiskAdmission : uint8_t {
  kOpen,
  kSlowed,  // Writes that add data wait, and a few are admitted now and then.
  kHeld,    // They all wait.
  kRefused,
};

class DiskLedger {
 public:
  struct Inputs {
    uint64_t max_disk = 0;  // It is 0 if there is none.
    bool drops = false;     // The policy is drop-coldest.
    DiskUsage usage = {};
    uint64_t outside_after_snapshot = 0;  // The last snapshot left so much of `usage.outside`.
    uint64_t kept = 0;                    // Snapshots do not release this part of it.
    uint64_t claimed = 0;                 // A job is waiting for so much room.
    bool has_tier = true;
    bool can_reclaim = true;     // Steps and snapshots work.
    bool can_drop = true;        // The steps find enough keys to delete.
    bool follows_cache = false;  // Only the deletions of its primary can make room.
    bool is_loading = false;     // The volume does not limit a store that loads.
    bool is_syncing = false;     // A full synchronization fills the volume only for a while.
  };
  // Commands that add data may have so many bytes before the next measurement. For slowed writers,
  // that is their pace (writer_pacer.h).
  struct WriteGrant {
    DiskAdmission admission = DiskAdmission::kOpen;
    uint64_t bytes = UINT64_MAX;
    uint64_t largest_step = UINT64_MAX;  // Slowed writers get at most so much at once.
  };

  explicit DiskLedger(const Inputs& inputs);

  const DiskUsage& usage() const { return in_.usage; }
  bool drops() const { return in_.drops; }
  bool can_reclaim() const { return in_.can_reclaim; }

  // A store without `max-disk` needs no control while its volume could hold it three times over.
  bool HasLimit() const {
    return in_.max_disk != 0 || limit_ < DiskUsage::kSuddenBytes + 3 * in_.usage.Committed();
  }
  // It is kUnlimited without `max-disk` if the size of the volume is not known.
  uint64_t limit() const { return limit_; }
  uint64_t LimitOrZero() const { return limit_ < DiskUsage::kUnlimited ? limit_ : 0; }
  // The files, with what the next snapshot adds, may take so much of the volume. It is never 0.
  uint64_t volume_limit() const { return volume_limit_; }
  // Returns what a limit leaves for the live tier.
  uint64_t TierCapacity(uint64_t limit) const { return limit - std::min(in_.kept, limit / 2); }
  uint64_t TierCapacity() const { return TierCapacity(limit_); }
  // Steps run only while the tier exceeds the first size. A cache keeps all keys up to the second.
  uint64_t FullTierBytes() const { return PercentOf(TierCapacity(), kFullPercent); }
  uint64_t LeastLiveBytes() const { return PercentOf(TierCapacity(), kLeastLivePercent); }
  // Each step has a fixed cost and takes about one table, so tables are as large as the room
  // allows.
  uint64_t TableBytes() const { return std::min(Scale() / 64, uint64_t{32} << 20); }
  // One job of a step rewrites about so much.
  uint64_t RangeBytes() const;

  // This has every reason for which a command that adds data waits for the disk or is refused.
  WriteGrant ForWriters() const;
  // The volume alone allows writers so many bytes before the next measurement.
  uint64_t ForWritersOnVolume() const;
  // Deletions may have so many bytes before the next measurement.
  uint64_t ForDeletions() const;
  // On the volume, they also have to fit into this amount, beside what the writers get.
  uint64_t ForDeletionsOnVolume() const;
  // One job of a step may write so much.
  uint64_t ForJob() const;
  // A job that writes more than this needs the space of the reserve.
  uint64_t ForJobBesideReserve() const;
  // A node may append so many bytes of entries, any of which may be a deletion.
  uint64_t ForEntries() const;
  // The rows of a landing need room twice, in the spill log and in a table.
  uint64_t ForLanding() const {
    return std::min(in_.usage.Available(), in_.usage.free_for_tier) / 8;
  }
  // `max-disk` does not count the zeros ahead of the log, so they have to fit into its margin.
  uint64_t ForPreallocation() const { return limit_ / 128; }
  uint64_t ForUseRecord() const;
  uint64_t ForHistory() const;
  uint64_t ForNameLists() const;
  // RDB files, backups and a replica's stream may take so much before they cost keys or writes.
  uint64_t ForOtherFiles() const;

  // The files exceed `max-disk`, or the limit that a cache takes from its volume.
  bool ExceedsOwnLimit() const { return in_.usage.total > own_limit_; }
  // The data does not fit, even right after a snapshot.
  bool IsOverfull() const { return TierAndKept() > limit_; }
  // The files exceed what the volume leaves for them.
  bool LacksVolume() const;
  bool ExceedsAnyLimit() const { return ExceedsOwnLimit() || LacksVolume(); }
  // The data does not fit on the volume, or the work that would show whether it does is failing.
  bool IsStuck() const { return TierAndKept() > volume_limit_ || !in_.can_reclaim; }
  // Deletions have used much of the space that is needed to apply them to the tier.
  bool DeletionsMustWait() const { return in_.usage.Available() < FloorOfDeletions(); }
  // Too little is free even for writes that add no data.
  bool IsExhausted() const;
  // So many bytes of the volume may be free after the next snapshot and the steps that are due.
  uint64_t ExpectedFreeBytes() const;
  // The operator has changed the policy or made room. A volume's limit always varies a little.
  bool HasRelaxedSince(const DiskLedger& earlier) const {
    return !in_.drops || limit_ - limit_ / 8 > earlier.limit_;
  }

  // Without `may_drop`, no deletion is permitted now.
  bool StepDue(bool may_drop) const;
  // `is_cleaning` means that the live tier has temporary files, which no snapshot removes.
  bool SnapshotDue(bool is_cleaning) const;
  // A snapshot would release more than a table.
  bool SnapshotFreesSpace() const { return in_.usage.outside > in_.kept + TableBytes(); }
  // A job of this size lacks room, and should first wait for the removal of obsolete tables.
  bool RemovalPrecedesJob(uint64_t job_bytes) const;
  // The writers wait for the volume, and a snapshot would let them go on if no job ran beside it.
  bool SnapshotPrecedesJobs() const;
  // If either of these is true, the older checkpoints of `snapshot-keep` have to go.
  bool LacksVolumeForJob(uint64_t job_bytes) const;
  bool LacksVolumeForNextCompaction() const;
  // A store without a tier should rewrite its log, because its volume is getting full.
  bool RewriteDue() const;
  // Returns true if a compaction of a whole level may not fit, or soon will not. The answer depends
  // on the previous one, so that it seldom changes.
  bool NeedsSmallJobs(bool did_before) const;

 private:
  static constexpr uint64_t kFullPercent = 85;
  static constexpr uint64_t kLeastLivePercent = 75;

  // Writers are slowed once less than `band` is left of some room.
  struct Headroom {
    uint64_t left = DiskUsage::kUnlimited;
    uint64_t band = 0;
  };

  ReservePlan Floors() const { return {in_.usage}; }
  uint64_t FloorOfDeletions() const { return Floors().Needed() - Floors().ForCompaction() / 2; }
  bool Evicts() const { return in_.drops && in_.can_drop; }
  uint64_t TierAndKept() const { return in_.usage.tier + in_.kept; }
  // The data takes at most so much after the next snapshot.
  uint64_t DataBytes() const { return TierAndKept() + in_.usage.pending; }
  // This leaves out temporary files, and the obsolete tables that RocksDB has yet to remove.
  uint64_t SettledBytes() const { return in_.usage.tier + in_.usage.outside + in_.usage.pending; }
  // Until they are merged, it is not known how many older rows the unmerged tables replace.
  uint64_t StayingBytes() const {
    return in_.kept + (Evicts() ? LeastLiveBytes() : in_.usage.tier - in_.usage.unmerged);
  }
  // After the limit was lowered, jobs that are sized by the limit alone would be far too many.
  uint64_t Scale() const { return std::max({limit_, in_.usage.tier, uint64_t{2} << 20}); }
  // Returns the size at which the files take so many sixteenths of the spare space.
  uint64_t WithSpare(uint64_t sixteenths) const {
    return full_bytes_ + spare_bytes_ / 16 * sixteenths;
  }
  uint64_t WithSpareOnVolume(uint64_t sixteenths) const;
  uint64_t VolumeBesideFloors() const;
  bool HasManyUnmerged() const;
  bool IsFarBelowLimit() const;
  Headroom RoomForFiles(uint64_t other_bytes = 0) const;

  Inputs in_;
  uint64_t volume_limit_;
  uint64_t own_limit_;  // This is `max-disk`, or a lower limit for a cache on a small volume.
  uint64_t limit_;
  // The log, the output of jobs and the replaced tables have to fit into the spare space, which
  // lies beyond the size of a full tier.
  uint64_t full_bytes_;
  uint64_t spare_bytes_;
};

}  // namespace holdfast
