// Decides how many bytes slowed writers may write until the next measurement of the disk. They earn
// a little more than one grant of the DiskLedger each second, in as many steps as there are
// calls. A command that is larger than a step is admitted whole, and later steps pay for it.
//
// It also decides when writers that are held time out and are refused. That happens after ten
// seconds without progress, however long they have waited in total.
//
// The DiskLimit owns it, and calls it under its mutex. It has no clock, and nothing here can fail.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "engine/persistence/disk/disk_ledger.h"

namespace holdfast {

class WriterPacer {
 public:
  using Time = std::chrono::steady_clock::time_point;
  static constexpr std::chrono::milliseconds kShortestPause{10};
  static constexpr std::chrono::milliseconds kLongestPause{40};

  // It is called for every admission. Progress is any work on the files, or a fall of their size.
  bool HasTimedOut(DiskAdmission admission, const DiskUsage& usage, Time now);
  // Returns the bytes that may be admitted beyond `admitted`, which is DiskUsage::admitted. It is
  // called for every admission, and the result is never more than `allowance`. For slowed writers,
  // it is also at most `largest_step`.
  uint64_t Allowance(DiskAdmission admission, uint64_t allowance, uint64_t admitted, Time now,
                     uint64_t largest_step = UINT64_MAX);
  // So much of the credit is kept for the writers that have waited longest.
  uint64_t reserved() const { return reserved_; }
  // Waiting writers need the next call after this time.
  std::chrono::milliseconds pause() const { return pause_; }

 private:
  bool was_open_ = true;
  uint64_t admitted_ = 0;
  uint64_t reserved_ = 0;
  std::chrono::milliseconds pause_ = kLongestPause;
  int64_t credit_bytes_ = 0;  // It is negative after a command that was larger than the credit.
  Time last_call_;
  Time last_credit_;                   // Writers were last allowed something at this time.
  std::optional<Time> last_progress_;  // It is empty unless writers are held.
  DiskUsage last_usage_;
};

}  // namespace holdfast
