// Computes how much space a store needs to get out of a full disk by deleting, and how much of that
// its reserve file holds or lends. It needs room for its next snapshot, for one job of a
// compaction, and for logging deletions. The DiskLedger grants only what these floors leave of the
// volume.
//
// It is a plain value, and nothing here fails.
#pragma once

#include <cstdint>

#include "engine/persistence/disk/disk_usage.h"

namespace holdfast {

enum class ReserveLoan : uint8_t {
  kNone,
  kOnDemand,  // The tier takes what it needs write by write (ReserveFile::WriteWithRoom).
  kSnapshot,  // The room for a snapshot is released in advance.
  kRepair,    // So is the room for a copy of the largest table.
};

struct ReservePlan {
  // A store of at least four times this size holds this much on any volume, because another
  // program can use up a quota without warning.
  static constexpr uint64_t kLeastBytes = uint64_t{4} << 20;

  DiskUsage usage = {};

  uint64_t ForSnapshot() const { return usage.pending + usage.copied; }
  uint64_t ForCompaction() const;
  uint64_t ForDeletions() const;
  uint64_t Needed() const { return ForSnapshot() + ForCompaction() + ForDeletions(); }
  // The store holds only this much while its volume is not tight.
  uint64_t OnLargeVolume() const;
  // This much stays free while writes are accepted, for the log to grow and for evictions.
  uint64_t Slack() const;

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
  // The store has lost more space since the loan began than is free now. The estimate of a quota
  // cannot show that.
  bool LoanWasTaken() const;
};

}  // namespace holdfast
