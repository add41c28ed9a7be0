#include "engine/persistence/disk_budget.h"

#include <algorithm>
#include <cmath>

#include "holdfast/check.h"

namespace holdfast {
namespace {

// All of these are percentages of the limit.
constexpr uint64_t kIdlePercent = 40;  // below this, even a full compaction fits
constexpr uint64_t kDropAbovePercent = 75;
constexpr uint64_t kDropDownToPercent = 60;
// A compaction rewrites all live data, so a smaller share would multiply the bytes written.
constexpr uint64_t kUnmergedPercent = 20;
constexpr uint64_t kLeastUnmergedPercent = 2;
constexpr uint64_t kMostUnmergedPercent = 28;
constexpr uint64_t kSnapshotPercent = 12;
constexpr uint64_t kUrgentSnapshotPercent = 6;
constexpr uint64_t kDroppingSlowedPercent = 112;
constexpr uint64_t kDroppingHeldPercent = 125;

constexpr uint64_t kTablesPerLimit = 64;
constexpr uint64_t kLeastScaleBytes = uint64_t{2} << 20;
constexpr uint64_t kLargestTableBytes = uint64_t{32} << 20;

// Limits go up to 2^63, so the product must not be formed first.
constexpr uint64_t PercentOf(uint64_t bytes, uint64_t percent) {
  return bytes / 100 * percent + bytes % 100 * percent / 100;
}

}  // namespace

uint64_t DiskBudget::Room() const { return limit - std::min(kept, limit / 2); }

bool DiskBudget::FarBelowLimit() const { return usage.total < PercentOf(limit, kIdlePercent); }

// After the limit was lowered, steps that are sized by the limit alone would be far too many.
uint64_t DiskBudget::Scale() const { return std::max({limit, usage.tier, kLeastScaleBytes}); }

uint64_t DiskBudget::TableBytes() const {
  return std::min(Scale() / kTablesPerLimit, kLargestTableBytes);
}

// Near the limit a compaction starts when half of the room that the last one left is used.
bool DiskBudget::CompactionDue() const {
  HF_CHECK(limit > 0);
  if (FarBelowLimit() || usage.unmerged < PercentOf(Scale(), kLeastUnmergedPercent)) return false;
  const uint64_t left = Room() - std::min(Room(), usage.tier);
  return usage.unmerged >= std::min(left, PercentOf(limit, kUnmergedPercent));
}

bool DiskBudget::SnapshotDue(bool compacting) const {
  if (FarBelowLimit()) return false;
  if (usage.outside >= outside_after_snapshot + PercentOf(Scale(), kSnapshotPercent)) return true;
  if (usage.total <= limit || !RoomIsComing()) return false;
  // A compaction waits for each snapshot, so it gets extra ones only if writers wait as well.
  if (compacting && drops && usage.total <= PercentOf(limit, kDroppingSlowedPercent)) return false;
  const bool worth_waiting = compacting || Overfull();
  return usage.outside > kept + (worth_waiting ? PercentOf(Scale(), kUrgentSnapshotPercent) : 0);
}

uint64_t DiskBudget::KeysToDrop(uint64_t keys, uint64_t live_bytes) const {
  if (!drops || live_bytes <= PercentOf(Room(), kDropAbovePercent)) return 0;
  const uint64_t excess = live_bytes - PercentOf(Room(), kDropDownToPercent);
  HF_CHECK(excess <= live_bytes);
  return static_cast<uint64_t>(std::ceil(static_cast<double>(keys) * static_cast<double>(excess) /
                                         static_cast<double>(live_bytes)));
}

// Until they are compacted, it is not known how many older rows the unmerged tables replace.
bool DiskBudget::RoomIsComing() const {
  HF_CHECK(usage.unmerged <= usage.tier);
  if (!can_reclaim) return false;
  if (!Overfull() || (drops && can_drop && kept <= limit / 2)) return true;
  return CompactionDue() && usage.tier - usage.unmerged + kept <= limit;
}

DiskAdmission DiskBudget::Admission() const {
  HF_CHECK(limit > 0);
  const bool over = usage.total > (drops ? PercentOf(limit, kDroppingSlowedPercent) : limit);
  if (!RoomIsComing()) return over ? DiskAdmission::kRefused : DiskAdmission::kOpen;
  if (usage.total > (drops ? PercentOf(limit, kDroppingHeldPercent) : limit))
    return DiskAdmission::kHeld;
  const bool lags = CompactionDue() && usage.unmerged > PercentOf(limit, kMostUnmergedPercent);
  return over || lags ? DiskAdmission::kSlowed : DiskAdmission::kOpen;
}

}  // namespace holdfast
