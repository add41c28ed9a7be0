#include "engine/persistence/disk/writer_pacer.h"

#include <algorithm>
#include <utility>

#include "holdfast/check.h"

namespace holdfast {

// Steps and snapshots write to the tier's directory, and a rewrite to its new file. A growing log
// is no progress, because writes that are not held add to it.
bool WriterPacer::HasTimedOut(DiskAdmission admission, const DiskUsage& usage, Time now) {
  constexpr std::chrono::seconds kLongestWithoutProgress{10};
  const DiskUsage before = std::exchange(last_usage_, usage);
  if (admission != DiskAdmission::kHeld) {
    last_progress_.reset();
    return false;
  }
  if (!last_progress_ || usage.outside < before.outside ||
      usage.total - usage.outside != before.total - before.outside)
    last_progress_ = now;
  return now - *last_progress_ >= kLongestWithoutProgress;
}

uint64_t WriterPacer::Allowance(DiskAdmission admission, uint64_t allowance, uint64_t admitted,
                                Time now, uint64_t largest_step) {
  // This only keeps the products below from overflowing.
  constexpr uint64_t kMostPacedAllowanceBytes = uint64_t{1} << 40;
  // Credit that is not used does not pile up beyond what this time earns.
  constexpr std::chrono::microseconds kLongestStep{125'000};
  constexpr std::chrono::microseconds kTimePerAllowance{800'000};
  // Otherwise a huge command, or a stream of deletions, would stop all writers for long.
  constexpr std::chrono::seconds kLongestDebt{1};

  HF_CHECK(admitted >= admitted_);
  const uint64_t used = admitted - std::exchange(admitted_, admitted);
  const auto elapsed =
      std::chrono::duration_cast<std::chrono::microseconds>(now - std::exchange(last_call_, now));
  const bool is_open = admission == DiskAdmission::kOpen;
  const auto paced = static_cast<int64_t>(std::min(allowance, kMostPacedAllowanceBytes));
  const int64_t most =
      std::min(paced * kLongestStep / kTimePerAllowance,
               static_cast<int64_t>(std::min(largest_step, kMostPacedAllowanceBytes)));
  if (std::exchange(was_open_, is_open)) {
    credit_bytes_ = most;  // Writers that are slower than the pace then never wait.
    last_credit_ = now;
  } else {
    credit_bytes_ -= static_cast<int64_t>(used);
  }
  reserved_ = admission == DiskAdmission::kSlowed ? static_cast<uint64_t>(most / 2) : 0;
  pause_ = kLongestPause;
  if (admission != DiskAdmission::kSlowed) return is_open ? allowance : 0;

  // A small step has to come more often, or the writers would stay below their pace.
  pause_ = std::clamp(std::chrono::duration_cast<std::chrono::milliseconds>(
                          kTimePerAllowance * (most / 2) / (paced + 1)),
                      kShortestPause, kLongestPause);
  const int64_t earned = paced * std::min(elapsed, kLongestStep) / kTimePerAllowance;
  credit_bytes_ =
      now - last_credit_ >= kLongestDebt ? most : std::min(credit_bytes_ + earned, most);
  if (credit_bytes_ <= 0) return 0;
  last_credit_ = now;
  return static_cast<uint64_t>(credit_bytes_);
}

}  // namespace holdfast
