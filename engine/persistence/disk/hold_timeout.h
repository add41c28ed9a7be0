// This class decides when writers that wait for disk space time out and are refused. That happens
// after ten seconds without progress, however long they have waited in total.
//
// Progress is a noticeable fall of the disk's use, or any work on the files. Work that repeats
// without making room stops counting after a few jobs, so that no writer waits for ever.
//
// The DiskLimit owns it, and calls it under its mutex. It has no clock, and nothing here can fail.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "engine/persistence/disk/disk_ledger.h"

namespace holdfast {

class HoldTimeout {
 public:
  using Time = std::chrono::steady_clock::time_point;

  // It is called for every admission. `jobs` is DiskMeter::finished_jobs.
  bool Expired(DiskAdmission admission, const DiskUsage& usage, uint64_t jobs, Time now);

 private:
  std::optional<Time> last_progress_;  // It is empty unless writers are held.
  // These two are as of the beginning of the hold, or of the last time that room was made.
  uint64_t lowest_bytes_ = 0;
  uint64_t jobs_at_lowest_ = 0;
  // These two are as of the previous call.
  uint64_t working_bytes_ = 0;
  uint64_t jobs_ = 0;
};

}  // namespace holdfast
