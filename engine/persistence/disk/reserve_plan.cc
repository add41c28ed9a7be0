#include "engine/persistence/disk/reserve_plan.h"

#include <algorithm>

namespace holdfast {
namespace {

constexpr uint64_t kVolumeMegabyte = uint64_t{1} << 20;
// A snapshot of an empty data set takes less than this.
constexpr uint64_t kEmptySnapshotBytes = kVolumeMegabyte / 2;

}  // namespace

// A job rewrites a range, which may have outgrown its size by half, or at least one table. It gets
// half of this, because the checkpoint keeps the tables that the last one replaced.
uint64_t ReservePlan::ForCompaction() const {
  const uint64_t two_ranges = usage.tier / 16 + std::min(usage.tier / 16, 4 * kVolumeMegabyte);
  return kVolumeMegabyte + two_ranges + std::max(usage.tier / 32, 2 * usage.largest_table);
}

uint64_t ReservePlan::ForDeletions() const {
  constexpr uint64_t kPartOfTier = 64;
  return std::min(kVolumeMegabyte + usage.tier / kPartOfTier, 16 * kVolumeMegabyte);
}

// A quota gives no warning, so the reserve is whole on any volume, and is ahead of the changes that
// come before the next measurement. A store on a large volume goes without only while deleting all
// of it would not make room for writes. A snapshot that copies all data has only a part of its room
// held, or the store would always take it twice.
uint64_t ReservePlan::WholeReserve() const {
  const uint64_t surplus = ExcessOver(usage.free, DiskUsage::kSuddenBytes);
  if (surplus > 0 && usage.total + usage.pending < Slack()) return 0;
  const bool copies_all = usage.lacks_tier || usage.copied > 0;
  const uint64_t left_out = copies_all ? ExcessOver(ForSnapshot(), 256 * kVolumeMegabyte) : 0;
  return Needed() - left_out + std::min({usage.pending, surplus / 8, 64 * kVolumeMegabyte});
}

uint64_t ReservePlan::Slack() const {
  constexpr uint64_t kPartOfTier = 64;
  return std::min(2 * kVolumeMegabyte + usage.tier / kPartOfTier, 256 * kVolumeMegabyte);
}

// A snapshot that fits only into the room for further deletions is worth more than those, because
// it frees the log. FLUSHALL must remain possible if it fails all the same, or if another program
// takes its room, so only the snapshot after a flush gets the last space. A compaction never gets
// the room for deletions, because it frees nothing before the next snapshot.
uint64_t ReservePlan::LeastReserve() const {
  if (!usage.saving || usage.compacting > 0) return ForDeletions();
  const uint64_t both = usage.free + usage.reserve;
  if (usage.pending < kEmptySnapshotBytes && both < 2 * ForDeletions()) {
    // Without a tier, nothing shows that the few keys are newer than a flush.
    const bool is_flushed =
        usage.is_flushed || (usage.tier == 0 && usage.pending < kEmptySnapshotBytes / 2);
    return std::clamp(ExcessOver(both, kVolumeMegabyte), is_flushed ? 0 : kEmptySnapshotBytes,
                      ForDeletions());
  }
  // The data usually takes less on disk than in memory.
  const bool may_fit = usage.pending < 2 * both;
  const bool fits_without = both >= ForDeletions() + ForSnapshot() + kVolumeMegabyte;
  return may_fit && !fits_without ? kEmptySnapshotBytes : ForDeletions();
}

uint64_t ReservePlan::ReserveTarget() const {
  const uint64_t wanted = WholeReserve();
  const bool works = usage.saving || usage.cleaning;
  uint64_t left_free = Slack();
  if (works) left_free += ForSnapshot() + usage.pending / 4;
  if (usage.cleaning) left_free += ForCompaction() / 2;
  // The file is not resized for every small change of the data. One that has to be written does not
  // follow each snapshot down either.
  const uint64_t tolerance = wanted / 16;
  const uint64_t most =
      wanted + 2 * tolerance + (usage.writes_reserve ? std::min(usage.total, usage.free) : 0);
  if (usage.reserve >= wanted && usage.reserve <= most && usage.free >= left_free)
    return usage.reserve;
  const uint64_t kept = std::min(works ? LeastReserve() : wanted, usage.reserve);
  return std::min(wanted + tolerance,
                  std::max(ExcessOver(usage.free + usage.reserve, left_free), kept));
}

}  // namespace holdfast
