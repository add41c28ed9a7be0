#include "engine/persistence/disk/quota_estimate.h"

#include <algorithm>

#include "engine/persistence/disk/reserve_plan.h"

namespace holdfast {
namespace {

constexpr uint64_t kLeastMarginBytes = uint64_t{128} << 20;
constexpr uint64_t kNoticedBytes = uint64_t{16} << 20;
constexpr uint64_t kNoticedPart = 16;

// A probe reaches so far beyond the reserve that a tight volume would need. It grows with the
// store, so the number of probes is logarithmic.
uint64_t MarginOf(const DiskUsage& usage) { return std::max(kLeastMarginBytes, usage.total / 4); }

// The sizes of the files leave out their partly used blocks and the directories.
uint64_t UncountedBytes(uint64_t quota) { return std::min(quota / 128, 4 * kNoticedBytes); }

// The microseconds of the first probe decide the pause, so that two stores do not meet again.
QuotaEstimate::Time TimeToConfirm(QuotaEstimate::Time probed_at) {
  constexpr int64_t kSpreadMs = 2000;
  const int64_t microseconds = probed_at.time_since_epoch() / std::chrono::microseconds(1);
  return probed_at + std::chrono::milliseconds(1000 + microseconds % kSpreadMs);
}

// The store waits for a probe, so only one that lacks space anyway may write much.
uint64_t MostWrittenBytes(const DiskUsage& usage, bool lacks_space) {
  constexpr uint64_t kUsualBytes = uint64_t{64} << 20;
  constexpr uint64_t kMostBytes = uint64_t{512} << 20;
  if (usage.quota == 0) return std::min(ReservePlan{usage}.Needed() + kUsualBytes, kMostBytes);
  const uint64_t beyond_quota = usage.free + UncountedBytes(usage.quota) + 2 * kNoticedBytes;
  if (lacks_space) return std::min(beyond_quota, kMostBytes);
  return beyond_quota <= kUsualBytes ? beyond_quota : 0;
}

}  // namespace

// A small store has to notice when it needs its first reserve.
uint64_t QuotaEstimate::NoticedGrowth(const DiskUsage& usage) {
  return usage.reserve == 0 ? ReservePlan::kLeastBytes : MarginOf(usage) / 8;
}

void QuotaEstimate::Apply(DiskUsage& usage) const {
  const uint64_t quota = quota_bytes_.load();
  usage.hides_quota = has_to_write_.load();
  DiskUsage limited = usage;
  limited.free = ExcessOver(quota - UncountedBytes(quota), usage.Occupied());
  limited.quota = quota;
  limited.doubts_quota = is_doubtful_.load();
  if (quota != 0 && limited.free <= usage.free && limited.IsTight()) usage = limited;
}

std::optional<aof::ProbeLimits> QuotaEstimate::NextProbe(const DiskUsage& usage,
                                                         const Situation& situation) {
  if (usage.free == DiskUsage::kUnlimited) return std::nullopt;
  if (!IsProbeDue(usage, situation)) {
    const std::optional<aof::ProbeLimits> ahead = ProbeAhead(usage, situation.max_disk);
    if (ahead) probed_at_ = situation.now;
    return ahead;
  }
  probed_at_ = situation.now;
  // A failed job has removed its files, so the probe has to be larger than any job.
  const uint64_t bytes = ReservePlan{usage}.Needed() + MarginOf(usage);
  return aof::ProbeLimits{
      .bytes = usage.quota != 0 ? usage.free + bytes : bytes,
      .written_bytes = MostWrittenBytes(usage, situation.writes_fail || situation.lacks_volume)};
}

// A store on a tight volume holds its whole reserve already. Where space can only be claimed by
// writing, probes ahead would multiply the bytes written.
std::optional<aof::ProbeLimits> QuotaEstimate::ProbeAhead(const DiskUsage& usage,
                                                          uint64_t max_disk) {
  const uint64_t bound = max_disk != 0 ? max_disk - max_disk / 8 : DiskUsage::kUnlimited;
  const uint64_t needed = usage.Occupied() + ReservePlan{usage}.Needed();
  if (usage.IsTight() || std::min(needed + MarginOf(usage) / 2, bound) <= probed_end_)
    return std::nullopt;
  probed_end_ = std::min(needed + MarginOf(usage), bound);
  return aof::ProbeLimits{.bytes = ExcessOver(probed_end_, usage.Occupied())};
}

// A probe that reaches the quota takes all of it for a moment. A write of a job or of another
// program can fail then, so the pauses grow while the probes find nothing new. Each
// megabyte that had to be written adds a second.
bool QuotaEstimate::IsProbeDue(const DiskUsage& usage, const Situation& situation) const {
  const auto has_passed = [&](uint64_t seconds, int most_doublings) {
    const std::chrono::seconds pause((seconds + (written_bytes_ >> 20))
                                     << std::min(unchanged_probes_, most_doublings));
    return !probed_at_ || situation.now - *probed_at_ >= pause;
  };
  if (usage.quota == 0) return situation.writes_fail && !situation.lacks_volume && has_passed(1, 3);
  if (situation.has_job) return false;
  if (usage.doubts_quota && probed_at_) return situation.now >= TimeToConfirm(*probed_at_);
  return situation.writes_fail || situation.lacks_volume ? has_passed(1, 3) : has_passed(15, 8);
}

// A probe that passes the known quota does not show the new one. The estimate is doubled then, so
// the store keeps its whole reserve until a probe or a write reaches the quota again.
void QuotaEstimate::NoteProbe(const DiskUsage& usage, const aof::ProbeResult& result) {
  constexpr int kMostCountedProbes = 16;
  const uint64_t known = quota_bytes_.load();
  const uint64_t reached = std::max<uint64_t>(usage.Occupied() + result.granted_bytes, 1);
  const bool is_higher =
      known != 0 && reached > known + std::min(known / kNoticedPart, kNoticedBytes);
  const bool is_lower =
      result.reached_quota && (known == 0 || reached < known - known / kNoticedPart);
  is_doubtful_.store(is_lower);
  if (result.reached_quota || is_higher)
    quota_bytes_.store(result.reached_quota ? reached : 2 * reached);
  const bool was_in_vain =
      !is_lower && !is_higher && (known != 0 || (result.was_written && result.granted_bytes > 0));
  unchanged_probes_ = was_in_vain ? std::min(unchanged_probes_ + 1, kMostCountedProbes) : 0;
  if (result.was_written) has_to_write_.store(true);
  written_bytes_ = result.was_written ? result.granted_bytes : 0;
}

}  // namespace holdfast
