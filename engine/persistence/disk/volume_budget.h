// The arithmetic of the volume on which a store lies: how much space the store needs to get out of
// a full disk by deleting, how much of that it holds in its reserve file, and how large its files
// may therefore become.
//
// The store needs room for its next snapshot, for one step of a compaction, and for logging
// deletions. The remaining space is the limit of a DiskBudget, which works as it does for
// `max-disk`.
//
// It is a plain value, and nothing here fails.
#pragma once

#include <algorithm>
#include <cstdint>

#include "engine/persistence/disk/disk_budget.h"

namespace holdfast {

enum class ReserveLoan : uint8_t {
  kNone,
  kOnDemand,  // The tier takes what it needs write by write (ReserveFile::WriteWithRoom).
  kSnapshot,  // The room for a snapshot is released in advance.
  kRepair,    // So is the room for a copy of the largest table.
};

struct VolumeBudget {
  DiskUsage usage = {};

  // Whether the volume may fill up soon, or could not hold a second copy of the data for long.
  bool Tight() const;
  // The store's files, with what the next snapshot adds, may take so much. It is never 0.
  uint64_t Limit() const;
  // A cache works as if this were its `max-disk`. It is never 0.
  uint64_t CacheLimit() const;
  // Other files may take so much of the volume before a cache has to delete keys for them.
  // `max_disk` is 0 if there is none.
  uint64_t RoomBesideCache(uint64_t max_disk) const;
  // Compactions may use so much beyond that limit before writers have to wait for them.
  uint64_t Spare() const;
  // So many bytes may one step of a compaction write now.
  uint64_t RoomForCompaction() const;
  // One landing may have so many bytes. Its rows need room twice, in the spill log and in a table.
  uint64_t RoomForLanding() const { return std::min(Available(), usage.free_for_tier) / 8; }
  // The space that no other program can take from the store.
  uint64_t Occupied() const;
  // The size that the reserve file should have. During a loan, it gives up what the borrower
  // needs in advance beyond the free space. What another program takes of that space is not
  // replaced before the next loan.
  uint64_t ReserveTarget(ReserveLoan loan) const;
  // No loan takes the reserve below this size.
  uint64_t NeverLent() const;
  // A step of a compaction that writes so many bytes may borrow only what is not free now, and has
  // to leave this much. If another program takes the free space meanwhile, the step fails instead
  // of turning the reserve into files whose space that program gets later.
  uint64_t KeptFromStep(uint64_t bytes) const;
  // The store has lost more space since the loan began than is free now.
  bool LoanWasTaken() const;
  // Deletions have used much of the space that is needed to apply them to the tier.
  bool DeletionsMustWait() const;
  // Deletions of so many bytes may be admitted before the next measurement.
  uint64_t DeletionAllowance() const;
  // Another program may take all free space before the next measurement. Deletions then run on the
  // reserve, so they may take only this much in that time, however much is free now.
  uint64_t DeletionBurst() const;
  // Too little is free even for writes that add no data.
  bool Exhausted() const;
  // For a store without a tier: a rewrite would shrink the log by at least an eighth, and by more
  // than the log may still grow.
  bool RewriteDue() const;

 private:
  uint64_t ForSnapshot() const { return usage.pending + usage.copied; }
  uint64_t ForCompaction() const;
  uint64_t ForDeletions() const;
  uint64_t Needed() const { return ForSnapshot() + ForCompaction() + ForDeletions(); }
  uint64_t Slack() const;
  uint64_t Available() const;
};

}  // namespace holdfast
