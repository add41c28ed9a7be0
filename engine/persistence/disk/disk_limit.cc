#include "engine/persistence/disk/disk_limit.h"

#include <fmt/core.h>

#include <algorithm>
#include <string>
#include <utility>

#include "aof/write/log_front.h"
#include "aof/write/reserve_file.h"
#include "engine/config/config.h"
#include "engine/core/core.h"
#include "engine/execution/execution.h"
#include "engine/persistence/directory/data_directory.h"
#include "engine/persistence/disk/disk_budget.h"
#include "engine/persistence/disk/disk_meter.h"
#include "engine/persistence/disk/disk_reclaim.h"
#include "engine/persistence/disk/volume_budget.h"
#include "engine/persistence/save/save_scheduler.h"
#include "engine/tier/cold_tier.h"

namespace holdfast {
namespace {

constexpr int64_t kLimitedLookNs = 1'000'000'000;
constexpr int64_t kUnlimitedLookNs = 10 * kLimitedLookNs;
// This is also the time between two steps of slowed writers.
constexpr std::chrono::milliseconds kWaitingWatchPause{40};
constexpr std::chrono::milliseconds kIdleWatchPause{100};
constexpr std::chrono::seconds kLongestDeletionWait{1};
// Writers cannot use this much between two measurements, so their bytes need not be counted.
constexpr uint64_t kUncountedAllowanceBytes = uint64_t{512} << 20;
constexpr uint64_t kFirstAllowanceBytes = uint64_t{2} << 20;

// In this time even a fast writer adds only a small part of the limit.
std::chrono::milliseconds WatchPause(const DiskBudgets& budgets) {
  constexpr uint64_t kLimitBytesPerMs = uint64_t{4} << 20;
  constexpr uint64_t kShortestMs = 10;
  constexpr uint64_t kLongestMs = 500;
  if (!budgets.Any()) return std::chrono::milliseconds(kLongestMs);
  const uint64_t most_ms =
      budgets.Allowance() < kUncountedAllowanceBytes ? 2 * kShortestMs : kLongestMs;
  return std::chrono::milliseconds(
      std::clamp(budgets.Smaller().limit / kLimitBytesPerMs, kShortestMs, most_ms));
}

}  // namespace

DiskLimit::DiskLimit(Core& core, const DataDirectory& directory, SaveScheduler& scheduler)
    : core_(core),
      directory_(directory),
      scheduler_(scheduler),
      meter_(std::make_unique<DiskMeter>(core, directory, scheduler)),
      reclaim_(std::make_unique<DiskReclaim>(core, scheduler, *this)) {}

DiskLimit::~DiskLimit() { Stop(); }

void DiskLimit::Join(Execution& execution) {
  tier_ = execution.cold_tier();
  reclaim_->Join(execution);
}

void DiskLimit::Stop() {
  {
    const MutexLock lock(mutex_);
    if (std::exchange(stop_, true)) return;
  }
  watcher_.Stop();
  reclaim_->Stop();
  meter_->history().remover().Stop();
}

uint64_t DiskLimit::Limit() const {
  return core_.in_memory() ? 0 : static_cast<uint64_t>(core_.config().Integer("max-disk"));
}

// A replica that lacked a key would compute wrong values from its primary's next changes to it.
bool DiskLimit::DropsKeys() const {
  const config::Config& config = core_.config();
  return tier_ != nullptr &&
         config.Enum<config::MaxDiskPolicy>("max-disk-policy") ==
             config::MaxDiskPolicy::kDropColdest &&
         !(core_.write_verdict().HasPrimary() && config.Bool("replica-ignore-maxmemory"));
}

bool DiskLimit::TierWritesFail() const {
  return tier_ != nullptr && (scheduler_.SnapshotsFail() || tier_->Failing());
}

// A compaction may have taken the room of a snapshot or an eviction. If it has failed too, RocksDB
// removes its output only after a second.
bool DiskLimit::HasLastingFailure() const {
  constexpr std::chrono::seconds kLongestLackOfRoom{2};
  if (!TierWritesFail()) return false;
  return !VolumeBudget{meter_->usage()}.Tight() || reclaim_->DiskHasOtherErrors() ||
         (failing_since_ && Steady::now() - *failing_since_ >= kLongestLackOfRoom);
}

void DiskLimit::FillFigures(commands::LogFigures& figures) const {
  const DiskUsage usage = meter_->usage();
  figures.disk_bytes = usage.total + usage.history + usage.released;
  figures.history_bytes = usage.history;
  figures.history_earliest_ms = meter_->history().earliest_ms();
  const uint64_t configured = Limit();
  uint64_t on_volume = DropsKeys() ? VolumeBudget{usage}.CacheLimit() : VolumeBudget{usage}.Limit();
  if (usage.free == DiskUsage::kUnlimited) on_volume = 0;
  const auto [smaller, larger] = std::minmax(configured, on_volume);
  figures.disk_limit_bytes = smaller != 0 ? smaller : larger;
  figures.disk_full = exceeds_max_disk_.load(std::memory_order_relaxed) ||
                      refuses_.load(std::memory_order_relaxed) ||
                      volume_refuses_.load(std::memory_order_relaxed) || usage.lacks_inodes;
  figures.disk_reserve_bytes = usage.reserve;
  reclaim_->FillFigures(figures);
}

DiskBudgets DiskLimit::Budgets() const {
  const MutexLock lock(mutex_);
  return BudgetsLocked();
}

DiskBudgets DiskLimit::BudgetsLocked() const {
  const VolumeBudget volume{meter_->usage()};
  DiskBudget budget{
      .drops = DropsKeys(),
      .usage = volume.usage,
      .outside_after_snapshot = outside_after_snapshots_.front(),
      .kept = std::min(std::ranges::min(outside_after_snapshots_), volume.usage.outside),
      .can_reclaim = tier_ != nullptr && reclaim_->works() && !stop_ && !HasLastingFailure(),
      .can_drop = reclaim_->can_drop(),
      .has_tier = tier_ != nullptr};
  DiskBudgets budgets{.configured = budget, .volume = budget};
  budgets.configured.limit = Limit();
  budgets.configured.evicts_in_steps = budget.drops && reclaim_->evicts_in_steps();
  if (tier_ == nullptr) budgets.configured.usage.pending = 0;
  if (!volume.Tight() || core_.loading()) return budgets;
  budgets.volume.limit = volume.Limit();
  budgets.volume.spare = volume.Spare();
  // A full synchronization fills the volume only for a while.
  budgets.volume.drops = budget.drops && suspensions_ == 0;
  DiskBudget& configured = budgets.configured;
  configured.follows_volume =
      budgets.volume.drops && (configured.limit == 0 || volume.CacheLimit() < configured.limit);
  if (configured.follows_volume) configured.limit = volume.CacheLimit();
  if (tier_ == nullptr)
    budgets.volume.can_reclaim = reclaim_->works() && !stop_ && volume.RewriteDue();
  return budgets;
}

Result<uint64_t> DiskLimit::CheckRoomBesideStore(uint64_t bytes, std::string_view what) {
  if (!DropsKeys()) return DiskUsage::kUnlimited;
  meter_->Measure();
  const uint64_t room = VolumeBudget{meter_->usage()}.RoomBesideCache(Limit());
  if (room >= bytes) return room;
  return MakeError(
      ErrorCode::kNoSpace,
      fmt::format("{} does not fit on the volume unless the cache deletes keys: enlarge "
                  "the volume, set a lower max-disk, or use BACKUP TO with another "
                  "volume",
                  what));
}

void DiskLimit::CountSuspension(int change) {
  suspensions_ += change;
  Follow();
}

void DiskLimit::Follow() {
  const MutexLock lock(mutex_);
  const Steady::time_point now = Steady::now();
  failing_since_ = TierWritesFail() ? std::optional(failing_since_.value_or(now)) : std::nullopt;
  const DiskBudgets budgets = BudgetsLocked();
  const auto admission_by = [this](const DiskBudget& budget) {
    return budget.limit == 0 || suspensions_ > 0 ? DiskAdmission::kOpen : budget.Admission();
  };
  DiskAdmission by_volume = admission_by(budgets.volume);
  DiskAdmission by_max_disk = admission_by(budgets.configured);
  if (budgets.configured.follows_volume)
    by_volume = std::max(by_volume, std::exchange(by_max_disk, DiskAdmission::kOpen));
  DiskAdmission admission = std::max(by_volume, by_max_disk);
  const DiskUsage& usage = budgets.volume.usage;
  if (timeout_.Expired(admission, usage, meter_->finished_jobs(), now))
    admission = DiskAdmission::kRefused;
  const bool refuses = admission == DiskAdmission::kRefused;
  const bool volume_refuses = refuses && by_volume >= by_max_disk;
  full_.store(budgets.configured.limit != 0 && usage.total > budgets.configured.limit,
              std::memory_order_relaxed);
  const uint64_t max_disk = Limit();
  exceeds_max_disk_.store(max_disk != 0 && usage.total > max_disk, std::memory_order_relaxed);
  refuses_.store(refuses && by_max_disk >= by_volume, std::memory_order_relaxed);
  volume_refuses_.store(volume_refuses, std::memory_order_relaxed);
  WriteVerdict& verdict = core_.write_verdict();
  verdict.Set(WriteVerdict::kNoRoom, refuses && by_max_disk >= by_volume);
  verdict.Set(WriteVerdict::kVolumeIsFull, volume_refuses);
  verdict.Set(WriteVerdict::kVolumeIsExhausted, volume_refuses && VolumeBudget{usage}.Exhausted());
  SetAllowances(budgets, pacer_.Allowance(admission, budgets.Allowance(), usage.admitted, now),
                refuses);
  if (tier_ == nullptr) return;
  tier_->HoldWriters(admission != DiskAdmission::kOpen && !refuses);
  const uint64_t room = refuses ? 0 : budgets.volume.ExpectedRoom();
  directory_.reserve().ExpectRoomFor(room);
  verdict.Set(WriteVerdict::kExpectsRoom, room > 0);
}

// The bound that is set while the store loads holds for its first clients, until the next Look. It
// is small, because no reserve is made and no space is freed before that.
void DiskLimit::SetAllowances(const DiskBudgets& budgets, uint64_t allowance, bool refuses) {
  const VolumeBudget volume{budgets.volume.usage};
  const bool applies = !stop_ && suspensions_ == 0;
  if (core_.loading()) allowance = 0;
  const bool counts =
      applies && !refuses && !core_.loading() && allowance < kUncountedAllowanceBytes;
  const uint64_t for_deletions =
      std::min(volume.DeletionAllowance(), core_.loading() ? kFirstAllowanceBytes : UINT64_MAX);
  const bool counts_deletions =
      applies && volume.Tight() && std::max(allowance, for_deletions) < kUncountedAllowanceBytes;
  const uint64_t bound = volume.usage.admitted + allowance;
  core_.write_verdict().AdmitUpTo(
      counts ? bound : WriteVerdict::kAnyBytes,
      counts_deletions ? bound + for_deletions : WriteVerdict::kAnyBytes, volume.DeletionBurst(),
      pacer_.reserved());
}

void DiskLimit::NoteSnapshot() {
  meter_->Measure();
  if (!Budgets().Any()) return;
  // The next snapshot releases what was logged during this one, except for a new file's header.
  constexpr uint64_t kEmptyLogBytes = 4096;
  const uint64_t outside = meter_->usage().outside;
  const aof::LogFront* log = core_.log().active();
  const uint64_t logged = log != nullptr ? log->Stats().current_bytes : 0;
  uint64_t released = logged - std::min(logged, kEmptyLogBytes);
  reclaim_->NoteSnapshot();
  if (tier_ == nullptr) return;
  // It also releases the tables that steps have replaced meanwhile. If those counted as kept, a
  // burst of writes would shrink the cache.
  released += tier_->live_tier().ReplacedBytes();
  const MutexLock lock(mutex_);
  std::ranges::rotate(outside_after_snapshots_, outside_after_snapshots_.end() - 1);
  outside_after_snapshots_.front() = outside - std::min(outside, released);
}

void DiskLimit::Look() {
  const bool limited = Budgets().Any();
  const int64_t now_ns = core_.clock().MonotonicNs();
  if (!looked_ns_ || now_ns - *looked_ns_ >= (limited ? kLimitedLookNs : kUnlimitedLookNs) ||
      (Limit() != 0 && tier_ == nullptr) || meter_->FreeSpaceHasChanged() ||
      meter_->history().IsTrimDue() || meter_->usage().released > 0 ||
      (!is_watched_ && meter_->usage().admitted != core_.write_verdict().admitted_bytes())) {
    looked_ns_ = now_ns;
    meter_->Measure();
  }
  const DiskBudgets budgets = Budgets();
  const bool needs_threads = budgets.volume.limit != 0 || (budgets.Any() && tier_ != nullptr);
  is_watched_ = !core_.loading() && needs_threads && StartThreads();
  if (!is_watched_ && !core_.loading() && tier_ != nullptr) tier_->live_tier().SetRangeBytes(0);
  Follow();
  Announce();
}

// The limit of a volume changes all the time, so only the first one and large changes are logged.
void DiskLimit::AnnounceLimit() {
  commands::LogFigures figures;
  FillFigures(figures);
  const uint64_t limit = figures.disk_limit_bytes;
  const bool is_max_disk = limit == Limit();
  if (core_.loading() || limit == 0 || limit == announced_limit_) return;
  if (announced_limit_ && !is_max_disk && limit / 2 < *announced_limit_ &&
      limit > *announced_limit_ / 2)
    return;
  announced_limit_ = limit;
  const DiskUsage usage = meter_->usage();
  const std::string source =
      is_max_disk
          ? "is max-disk"
          : fmt::format("derives from the {} bytes that are free on the volume{}", usage.free,
                        Limit() != 0 ? ", which is too small for max-disk" : "");
  core_.Report(LogLevel::kNotice, fmt::format("The disk limit of {} bytes {}", limit, source));
}

void DiskLimit::Announce() {
  AnnounceLimit();
  const DiskUsage usage = meter_->usage();
  const auto report = [this](bool refuses, const std::string& state) {
    core_.Report(
        refuses ? LogLevel::kWarning : LogLevel::kNotice,
        fmt::format("{}: {}", state,
                    refuses ? "writes that add data are refused" : "writes are accepted again"));
  };
  if (const bool refuses = refuses_.load(); std::exchange(announced_refusal_, refuses) != refuses) {
    report(refuses,
           fmt::format("The data takes {} bytes on disk, max-disk is {}", usage.total, Limit()));
  }
  if (const bool refuses = volume_refuses_.load();
      std::exchange(announced_full_volume_, refuses) != refuses) {
    report(refuses, fmt::format("The disk has {} bytes free, beside a reserve of {} bytes",
                                usage.free, usage.reserve));
  }
  if (!std::exchange(announced_lack_of_inodes_, usage.lacks_inodes) && usage.lacks_inodes) {
    core_.Report(LogLevel::kWarning,
                 "The disk has no inodes left, so snapshots and evictions fail. Remove some other "
                 "files from it, and writes resume by themselves");
  }
}

// Without the threads no room is made, and writes are refused at the limit. The next Look retries.
bool DiskLimit::StartThreads() {
  const MutexLock lock(mutex_);
  if (stop_) return false;
  const auto release_writers = [this] {
    HoldDeletions(false);
    Follow();
  };
  if (!watcher_.started()) {
    static_cast<void>(watcher_.TryStart(
        {.name = "disk-watch", .step = [this] { return Watch(); }, .at_end = release_writers}));
  }
  return reclaim_->Start(/*is_watched=*/watcher_.started());
}

Status DiskLimit::Compact() {
  if (core_.loading()) return MakeError(ErrorCode::kUnavailable, commands::kLoadingText);
  if (!directory_.has_tier()) return scheduler_.SaveAfterOthers(SaveOrigin::kClientRewrite);
  if (!StartThreads())
    return MakeError(ErrorCode::kUnavailable, "ERR the compaction could not be started");
  return reclaim_->Compact();
}

// A measurement lists all tables. It can wait while the writers have used little of what they may
// write, unless the volume is short of space, which other programs can take too.
bool DiskLimit::SkipsMeasurement() {
  constexpr int kMostSkipped = 4;
  constexpr uint64_t kPartOfAllowance = 8;
  const DiskBudgets budgets = Budgets();
  const uint64_t allowance = budgets.Allowance();
  const uint64_t used = core_.write_verdict().admitted_bytes() - budgets.configured.usage.admitted;
  const bool skips = skipped_measurements_ < kMostSkipped && budgets.volume.limit == 0 &&
                     tier_ != nullptr && !tier_->HoldsWriters() && !refuses_.load() &&
                     allowance < kUncountedAllowanceBytes && used < allowance / kPartOfAllowance;
  skipped_measurements_ = skips ? skipped_measurements_ + 1 : 0;
  return skips;
}

// Returns the pause before the next call.
PeriodicThread::Duration DiskLimit::Watch() {
  // An idle store is measured by Look, once a second.
  const uint64_t changes = core_.statistics().Sum().changes;
  const bool written = std::exchange(seen_changes_, changes) != changes ||
                       meter_->usage().admitted != core_.write_verdict().admitted_bytes();
  const bool active = written || meter_->lends() || (tier_ != nullptr && tier_->HoldsWriters());
  if (active && Budgets().Any() && !SkipsMeasurement()) meter_->Measure();
  Follow();
  const DiskBudgets budgets = Budgets();
  std::chrono::milliseconds pause = WatchPause(budgets);
  if (!written) pause = std::max(pause, active ? kWaitingWatchPause : kIdleWatchPause);
  if (tier_ != nullptr) {
    if (tier_->HoldsWriters()) pause = kWaitingWatchPause;
    HoldDeletions(budgets.volume.limit != 0 && meter_->HasBorrower() &&
                  VolumeBudget{budgets.volume.usage}.DeletionsMustWait());
  }
  reclaim_->Follow(budgets);
  return pause;
}

// A deletion takes space before it frees any, so deletions must not use up the room of the snapshot
// or the compaction that applies the earlier ones. One allowance of them is admitted each second,
// because the next one may be FLUSHALL.
void DiskLimit::HoldDeletions(bool hold) {
  const Steady::time_point now = Steady::now();
  if (hold && now - deletions_held_since_.value_or(now) >= kLongestDeletionWait) hold = false;
  if (hold == deletions_held_since_.has_value()) return;
  deletions_held_since_ = hold ? std::optional(now) : std::nullopt;
  core_.log().congested().store(hold, std::memory_order_relaxed);
}

}  // namespace holdfast
