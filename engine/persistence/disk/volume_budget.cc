#include "engine/persistence/disk/volume_budget.h"

#include <algorithm>

namespace holdfast {
namespace {

constexpr uint64_t kVolumeMegabyte = uint64_t{1} << 20;
constexpr uint64_t kPlentyOfFreeBytes = 1024 * kVolumeMegabyte;
// A snapshot of an empty data set takes less than this.
constexpr uint64_t kEmptySnapshotBytes = kVolumeMegabyte / 2;

constexpr uint64_t ExcessOver(uint64_t bytes, uint64_t bound) {
  return bytes - std::min(bytes, bound);
}

}  // namespace

// A step rewrites at least one table, and the share of the tier bounds the number of passes over
// it. A step gets half of this, because the checkpoint keeps the tables that the last one replaced.
uint64_t VolumeBudget::ForCompaction() const {
  constexpr uint64_t kPartOfTier = 8;
  return kVolumeMegabyte + usage.tier / kPartOfTier + 2 * usage.largest_table;
}

uint64_t VolumeBudget::ForDeletions() const {
  constexpr uint64_t kPartOfTier = 64;
  return std::min(kVolumeMegabyte + usage.tier / kPartOfTier, 16 * kVolumeMegabyte);
}

// This much stays free while writes are accepted, for the log to grow and for evictions.
uint64_t VolumeBudget::Slack() const {
  constexpr uint64_t kPartOfTier = 32;
  return std::min(2 * kVolumeMegabyte + usage.tier / kPartOfTier, 256 * kVolumeMegabyte);
}

// A tier on another file system has no reserve there, so its free space counts alone.
uint64_t VolumeBudget::Available() const {
  return std::min(usage.free + usage.reserve + usage.preallocated,
                  usage.free_for_tier + usage.copied);
}

bool VolumeBudget::Tight() const {
  return Available() < kPlentyOfFreeBytes + 2 * usage.total + 4 * usage.pending;
}

uint64_t VolumeBudget::Limit() const {
  const uint64_t kept_free = usage.copied + ForCompaction() + ForDeletions() + Slack();
  return std::max<uint64_t>(ExcessOver(usage.total + usage.released + Available(), kept_free), 1);
}

// A cache is always at its limit, which its files exceed. Beyond Limit, snapshots and compactions
// would compete with the log for the last free space, and writes would be refused.
uint64_t VolumeBudget::CacheLimit() const {
  return std::max<uint64_t>(LargestLimitWithin(Limit()), 1);
}

// A cache keeps all keys up to three quarters of its limit, and the history yields before that.
uint64_t VolumeBudget::RoomBesideCache(uint64_t max_disk) const {
  const uint64_t used = usage.total + usage.pending;
  const uint64_t cache_limit = std::min(used + used / 3, max_disk != 0 ? max_disk : UINT64_MAX);
  return ExcessOver(Limit() + usage.history, MostFileBytes(cache_limit));
}

uint64_t VolumeBudget::Spare() const { return ForCompaction() / 2; }

uint64_t VolumeBudget::RoomForCompaction() const {
  return ExcessOver(Available(), usage.preallocated + ForSnapshot() + ForDeletions()) / 2;
}

uint64_t VolumeBudget::Occupied() const {
  return usage.reserve + usage.preallocated + usage.retained + usage.history + usage.released +
         (usage.copied == 0 ? usage.total : usage.outside);
}

// A snapshot that fits only into the room for further deletions is worth more than those, because
// it frees the log. FLUSHALL must remain possible if it fails all the same, or if another program
// takes its room, so only the snapshot after a flush gets the last space. A compaction never gets
// the room for deletions, because it frees nothing before the next snapshot.
uint64_t VolumeBudget::NeverLent() const {
  if (!usage.saving) return std::max(ForDeletions(), usage.kept_from_step);
  if (usage.compacting > 0) {
    return std::max(ForDeletions(),
                    ExcessOver(usage.kept_from_step, ForSnapshot() + kEmptySnapshotBytes));
  }
  const uint64_t both = usage.free + usage.reserve;
  if (usage.pending < kEmptySnapshotBytes && both < 2 * ForDeletions()) {
    return std::clamp(ExcessOver(both, kVolumeMegabyte), usage.is_flushed ? 0 : kEmptySnapshotBytes,
                      ForDeletions());
  }
  // The data usually takes less on disk than in memory.
  const bool may_fit = usage.pending < 2 * both;
  const bool fits_without = both >= ForDeletions() + ForSnapshot() + kVolumeMegabyte;
  return may_fit && !fits_without ? kEmptySnapshotBytes : ForDeletions();
}

uint64_t VolumeBudget::KeptFromStep(uint64_t bytes) const {
  return ExcessOver(usage.reserve, ExcessOver(bytes + kEmptySnapshotBytes, usage.free));
}

bool VolumeBudget::LoanWasTaken() const {
  constexpr uint64_t kToleranceBytes = kVolumeMegabyte / 4;
  return usage.occupied_before_loan != 0 && Occupied() + 2 * usage.free + kToleranceBytes <
                                                usage.occupied_before_loan + usage.free_before_loan;
}

uint64_t VolumeBudget::ReserveTarget(ReserveLoan loan) const {
  constexpr uint64_t kPartOnLargeVolume = 32;
  constexpr uint64_t kLeastOnLargeVolume = 4 * kVolumeMegabyte;
  constexpr uint64_t kPartOfTolerance = 16;
  constexpr uint64_t kPartOfSlackOnDemand = 4;  // Only the next log file and the hot list need it.
  uint64_t wanted = Needed();
  if (!Tight()) {
    wanted = usage.total / kPartOnLargeVolume;
    if (wanted < kLeastOnLargeVolume) return 0;
  }
  const uint64_t both = usage.free + usage.reserve;
  if (loan != ReserveLoan::kNone) {
    uint64_t lent = Slack() / kPartOfSlackOnDemand;
    if (loan != ReserveLoan::kOnDemand) lent = Slack() + ForSnapshot() + usage.pending / 4;
    if (loan == ReserveLoan::kRepair) lent += ForCompaction() / 2;
    const uint64_t released = ExcessOver(lent, usage.free_before_loan);
    const uint64_t unlent =
        ExcessOver(usage.occupied_before_loan, released + Occupied() - usage.reserve);
    const uint64_t kept = std::min(std::max(NeverLent(), unlent), usage.reserve);
    const uint64_t taken_back = usage.saving ? 0 : std::min(ForDeletions(), both / 2);
    return std::min(wanted, std::max({ExcessOver(both, lent), kept, taken_back}));
  }
  // The file is not resized for every small change of the data.
  const uint64_t tolerance = wanted / kPartOfTolerance;
  if (usage.reserve >= wanted && usage.reserve <= wanted + 2 * tolerance && usage.free >= Slack())
    return usage.reserve;
  const uint64_t possible = ExcessOver(both, Slack());
  return std::min(wanted + tolerance, std::max(possible, std::min(wanted, usage.reserve)));
}

bool VolumeBudget::DeletionsMustWait() const { return Available() < Needed() - Spare(); }

// A deletion takes space in the log, and its tombstone takes about as much again. The allowance is
// never 0, because only further deletions may make a compaction worthwhile.
uint64_t VolumeBudget::DeletionAllowance() const {
  constexpr uint64_t kLeastBytes = uint64_t{16} << 10;
  constexpr uint64_t kLeastPart = 32;
  return std::max(
      {ExcessOver(Available(), Needed() - Spare()) / 4, Available() / kLeastPart, kLeastBytes});
}

uint64_t VolumeBudget::DeletionBurst() const {
  constexpr uint64_t kPartOfReserve = 8;
  return Needed() / kPartOfReserve;
}

bool VolumeBudget::Exhausted() const {
  return std::min(usage.free, usage.free_for_tier) < Slack() / 2 || DeletionsMustWait();
}

// A log that was just rewritten can be larger than its data is in memory, but would not shrink.
bool VolumeBudget::RewriteDue() const {
  constexpr uint64_t kLeastPart = 8;
  const uint64_t obsolete = ExcessOver(usage.outside, usage.pending);
  return !usage.is_saved && obsolete > usage.outside / kLeastPart &&
         obsolete > ExcessOver(Limit(), usage.outside + usage.pending);
}

}  // namespace holdfast
