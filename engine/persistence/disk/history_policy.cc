#include "engine/persistence/disk/history_policy.h"

#include <algorithm>

#include "engine/persistence/disk/disk_ledger.h"
#include "holdfast/check.h"

namespace holdfast {
namespace {

// This bounds the size of the manifest.
constexpr size_t kMostHistoryLogs = 10'000;
constexpr uint64_t kTenth = 10;

// A period is released as a whole, so it must not grow to a large part of any limit.
bool ShouldMergePeriods(const MeasuredPeriod& older, const MeasuredPeriod& newer,
                        const HistoryLimits& limits) {
  HF_CHECK(!older.has_gap && !newer.has_gap);
  return newer.lacks_start || (newer.end_ms - older.begin_ms <= limits.keep_ms / 2 &&
                               older.log_bytes + newer.log_bytes <= limits.bytes / 4 &&
                               older.log_files + newer.log_files <= kMostHistoryLogs / 4);
}

// The next checkpoint has the same data, so the other tables hold only what compactions have freed.
bool KeepsOnlyGarbage(const MeasuredPeriod& period) {
  constexpr uint64_t kToleratedBytes = uint64_t{8} << 20;
  return period.is_idle && period.start_bytes >= kToleratedBytes;
}

}  // namespace

uint64_t LongestRetainedLog(const DiskUsage& usage) {
  constexpr uint64_t kLeastAllowanceBytes = uint64_t{8} << 20;
  const uint64_t allowance = DiskLedger({.drops = true, .usage = usage}).ForHistory();
  const bool has_room = allowance >= kLeastAllowanceBytes && allowance == usage.free / kTenth;
  return has_room ? allowance / 2 : UINT64_MAX;
}

std::optional<HistoryStep> NextHistoryStep(std::span<const MeasuredPeriod> periods,
                                           const HistoryLimits& limits) {
  HF_CHECK(limits.keep_ms >= 0);
  uint64_t bytes = 0;
  size_t files = 0;
  for (size_t i = periods.size(); i-- > 0;) {
    const MeasuredPeriod& period = periods[i];
    bytes += period.start_bytes + period.log_bytes;
    files += period.log_files;
    const bool is_too_old = limits.keep_ms == 0 || limits.now_ms - period.end_ms >= limits.keep_ms;
    const bool is_too_large = bytes >= limits.bytes || files > kMostHistoryLogs;
    const bool is_useless =
        period.has_gap || (i == 0 && (period.lacks_start || KeepsOnlyGarbage(period)));
    if (is_too_old || is_too_large || is_useless)
      return HistoryStep{.kind = HistoryStep::Kind::kRelease, .period = i};
  }
  for (size_t i = 1; i < periods.size(); ++i) {
    if (ShouldMergePeriods(periods[i - 1], periods[i], limits))
      return HistoryStep{.kind = HistoryStep::Kind::kMerge, .period = i};
  }
  return std::nullopt;
}

}  // namespace holdfast
