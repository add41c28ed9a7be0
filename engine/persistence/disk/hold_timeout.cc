#include "engine/persistence/disk/hold_timeout.h"

#include <utility>

namespace holdfast {

bool HoldTimeout::Expired(DiskAdmission admission, const DiskUsage& usage, uint64_t jobs,
                          Time now) {
  constexpr std::chrono::seconds kLongestWithoutProgress{10};
  // It can take two rounds to make room, with snapshots before, between and after them.
  constexpr uint64_t kMostFruitlessJobs = 6;
  // The small files of two checkpoints differ in size, which is no progress.
  constexpr uint64_t kLeastFreedPart = 256;

  if (admission != DiskAdmission::kHeld) {
    last_progress_.reset();
    return false;
  }
  // Compactions and snapshots write to the tier's directory, and a rewrite to its new file. The log
  // is left out, because it also grows by the writes that are not held.
  const uint64_t working_bytes = usage.total - usage.outside;
  const bool wrote = std::exchange(working_bytes_, working_bytes) != working_bytes;
  const bool finished = std::exchange(jobs_, jobs) != jobs;
  const uint64_t bytes = usage.total + usage.pending;
  if (!last_progress_ || bytes < lowest_bytes_ - lowest_bytes_ / kLeastFreedPart) {
    lowest_bytes_ = bytes;
    jobs_at_lowest_ = jobs;
    last_progress_ = now;
  } else if ((wrote || finished) && jobs - jobs_at_lowest_ < kMostFruitlessJobs) {
    last_progress_ = now;
  }
  return now - *last_progress_ >= kLongestWithoutProgress;
}

}  // namespace holdfast
