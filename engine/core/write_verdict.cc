#include "engine/core/write_verdict.h"

#include <algorithm>

namespace holdfast {
namespace {

constexpr std::string_view kSnapshotsFailText =
    "MISCONF Redis is configured to save RDB snapshots, but it's currently unable to persist to "
    "disk. Commands that may modify the data set are disabled, because this instance is configured "
    "to report errors during writes if RDB snapshotting fails (stop-writes-on-bgsave-error "
    "option). "
    "Please check the Redis logs for details about the RDB error.";
constexpr std::string_view kLacksReplicasText = "NOREPLICAS Not enough good replicas to write.";
constexpr std::string_view kReadOnlyText = "READONLY You can't write against a read only replica.";
constexpr std::string_view kDiskFullText =
    "MAXDISK the data takes more disk space than 'max-disk' allows; commands that may add data are "
    "refused, but deletions are allowed";
constexpr std::string_view kVolumeIsFullText =
    "MISCONF Errors writing to the data directory: No space left on device; delete keys or free "
    "disk space, stop any other program that fills the disk, and writes resume by themselves. A "
    "cache with a cold tier can use "
    "'max-disk-policy drop-coldest', or 'redis-compatible yes' with a policy that evicts";

}  // namespace

// Redis's order, in which the disk's error comes first.
std::string_view WriteVerdict::Refusal(const Effects& command) const {
  const uint16_t reasons = reasons_.load(std::memory_order_relaxed);
  const bool hopeless = (reasons & kSnapshotsFail) != 0;
  const bool crowded = (reasons & kSnapshotsLackRoom) != 0 && (reasons & kExpectsRoom) == 0;
  const bool exhausted = (reasons & kVolumeIsExhausted) != 0;
  if (command.writes && (hopeless || (crowded && !command.frees))) return kSnapshotsFailText;
  if (command.writes && (reasons & kLacksReplicas) != 0) return kLacksReplicasText;
  if (command.writes && (reasons & kReadOnlyReplica) != 0) return kReadOnlyText;
  if (command.grows && (reasons & kNoRoom) != 0) return kDiskFullText;
  if (command.grows && (reasons & kVolumeIsFull) != 0) return kVolumeIsFullText;
  if (command.writes && !command.frees && exhausted) return kVolumeIsFullText;
  return {};
}

void WriteVerdict::AdmitUpTo(uint64_t bytes, uint64_t deletion_bytes, uint64_t deletion_burst,
                             uint64_t reserved) {
  reserved_.store(reserved, std::memory_order_relaxed);
  constexpr uint64_t kMostOwedBursts = 16;
  const uint64_t last_burst = deletion_burst_.exchange(deletion_burst, std::memory_order_relaxed);
  const uint64_t used = deletion_burst_used();
  const uint64_t owed = used - std::min(used, last_burst);
  dirtied_bytes_.store(admitted_bytes(), std::memory_order_relaxed);
  deletion_burst_used_.store(
      owed / kMostOwedBursts < last_burst ? owed : kMostOwedBursts * last_burst,
      std::memory_order_relaxed);
  deletion_bound_.store(deletion_bytes, std::memory_order_relaxed);
  bound_.store(std::min(bytes, deletion_bytes), std::memory_order_relaxed);
}

bool WriteVerdict::TryAdmit(uint64_t bytes, bool adds_data, int64_t waited_ms) {
  constexpr uint64_t kWaitForHalfMs = 60;
  const uint64_t bound = (adds_data ? bound_ : deletion_bound_).load(std::memory_order_relaxed);
  if (bound == kAnyBytes) return true;
  const bool yields = adds_data && waited_ms < kWaitForAllReservedMs;
  uint64_t for_others = yields ? reserved_.load(std::memory_order_relaxed) : 0;
  if (waited_ms > 0)
    for_others = for_others * kWaitForHalfMs / (kWaitForHalfMs + static_cast<uint64_t>(waited_ms));
  if (admitted_bytes() + for_others >= bound) return false;
  if (!adds_data) {
    if (deletion_burst_used() >= deletion_burst_.load(std::memory_order_relaxed)) return false;
    deletion_burst_used_.fetch_add(bytes, std::memory_order_relaxed);
    if (bound == kNoSharedBound) return true;
  }
  admitted_bytes_.fetch_add(bytes, std::memory_order_relaxed);
  return true;
}

void WriteVerdict::ChargeDirtied(uint64_t bytes, bool adds_data) {
  if (bytes == 0) return;
  if (!adds_data) {
    deletion_burst_used_.fetch_add(bytes, std::memory_order_relaxed);
    return;
  }
  const uint64_t dirtied = dirtied_bytes_.fetch_add(bytes, std::memory_order_relaxed) + bytes;
  for (uint64_t admitted = admitted_bytes(); admitted < dirtied;) {
    if (admitted_bytes_.compare_exchange_weak(admitted, dirtied, std::memory_order_relaxed)) return;
  }
}

void WriteVerdict::Set(Reason reason, bool holds) {
  if (holds) {
    reasons_.fetch_or(reason);
  } else {
    reasons_.fetch_and(static_cast<uint16_t>(~reason));
  }
}

}  // namespace holdfast
