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
#include "engine/execution/memory/rejection_walk.h"
#include "engine/persistence/directory/data_directory.h"
#include "engine/persistence/disk/disk_meter.h"
#include "engine/persistence/disk/disk_reclaim.h"
#include "engine/persistence/disk/lack_of_space.h"
#include "engine/persistence/save/save_scheduler.h"
#include "engine/tier/cold_tier.h"

namespace holdfast {
namespace {

constexpr int64_t kLimitedLookNs = 1'000'000'000;
constexpr int64_t kUnlimitedLookNs = 10 * kLimitedLookNs;
constexpr std::chrono::milliseconds kActiveWatchPause{40};
constexpr std::chrono::milliseconds kIdleWatchPause{100};
constexpr std::chrono::seconds kLongestDeletionWait{1};
// Writers cannot use this much between two measurements, so their bytes need not be counted.
constexpr uint64_t kUncountedAllowanceBytes = uint64_t{512} << 20;
constexpr uint64_t kFirstAllowanceBytes = uint64_t{2} << 20;

// In this time even a fast writer adds only a small part of the limit.
std::chrono::milliseconds WatchPause(const DiskLedger& ledger) {
  constexpr uint64_t kLimitBytesPerMs = uint64_t{4} << 20;
  constexpr uint64_t kShortestMs = 10;
  constexpr uint64_t kLongestMs = 500;
  if (!ledger.HasLimit()) return std::chrono::milliseconds(kLongestMs);
  const uint64_t most_ms =
      ledger.ForWriters().bytes < kUncountedAllowanceBytes ? 2 * kShortestMs : kLongestMs;
  return std::chrono::milliseconds(
      std::clamp(ledger.limit() / kLimitBytesPerMs, kShortestMs, most_ms));
}

// The default exists to protect clients, so it is lifted while compactions slow their writes.
int64_t CompactionRate(const config::Config& config, bool slows_writers) {
  if (slows_writers && !config.IsChosen("compaction-rate-limit")) return 0;
  return config.Integer("compaction-rate-limit");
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
  execution_ = &execution;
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

bool DiskLimit::HasPolicyOfCache() const {
  return tier_ != nullptr && core_.config().Enum<config::MaxDiskPolicy>("max-disk-policy") ==
                                 config::MaxDiskPolicy::kDropColdest;
}

bool DiskLimit::DropsKeys() const {
  return HasPolicyOfCache() &&
         !(core_.write_verdict().HasPrimary() && core_.config().Bool("replica-ignore-maxmemory"));
}

bool DiskLimit::TierWritesFail() const {
  return tier_ != nullptr && (scheduler_.SnapshotsFail() || tier_->Failing());
}

bool DiskLimit::HasFailures() const { return TierWritesFail() || !reclaim_->works(); }

// A compaction may have taken the room of a snapshot or an eviction. If it has failed too, RocksDB
// removes its output only after a second.
bool DiskLimit::HasLastingFailure() const {
  constexpr std::chrono::seconds kLongestLackOfRoom{2};
  if (!TierWritesFail()) return false;
  return reclaim_->DiskHasOtherErrors() ||
         (failing_since_ && Steady::now() - *failing_since_ >= kLongestLackOfRoom);
}

void DiskLimit::FillFigures(commands::LogFigures& figures) const {
  const DiskUsage usage = meter_->usage();
  figures.disk_bytes = usage.total + usage.history + usage.released;
  figures.history_bytes = usage.history;
  figures.history_earliest_ms = meter_->history().earliest_ms();
  figures.disk_limit_bytes = LedgerOfLimits().LimitOrZero();
  figures.disk_full = exceeds_max_disk_.load(std::memory_order_relaxed) ||
                      refuses_.load(std::memory_order_relaxed) ||
                      volume_refuses_.load(std::memory_order_relaxed) || usage.lacks_inodes;
  figures.disk_reserve_bytes = usage.reserve;
  reclaim_->FillFigures(figures);
}

// It does not lock `mutex_`, and knows only what the limits derive from.
DiskLedger DiskLimit::LedgerOfLimits() const {
  return DiskLedger({.max_disk = Limit(), .drops = DropsKeys(), .usage = meter_->usage()});
}

DiskLedger::Inputs DiskLimit::LedgerInputs() const {
  const MutexLock lock(mutex_);
  return InputsLocked();
}

DiskLedger::Inputs DiskLimit::InputsLocked() const {
  const DiskUsage usage = meter_->usage();
  return {.max_disk = Limit(),
          .drops = DropsKeys(),
          .usage = usage,
          .outside_after_snapshot = outside_after_snapshots_.front(),
          .kept = std::min(std::ranges::min(outside_after_snapshots_), usage.outside),
          .claimed = reclaim_->claimed_bytes(),
          .has_tier = tier_ != nullptr,
          .can_reclaim = reclaim_->works() && !stop_ && !HasLastingFailure(),
          .can_drop = reclaim_->can_drop(),
          .follows_cache = !DropsKeys() && HasPolicyOfCache(),
          .is_loading = core_.loading(),
          .is_syncing = suspensions_ > 0};
}

Result<uint64_t> DiskLimit::CheckRoomBesideStore(uint64_t bytes, std::string_view what) {
  if (!DropsKeys()) return DiskUsage::kUnlimited;
  meter_->Measure(/*doubts_quota=*/true);
  const uint64_t room = LedgerOfLimits().ForOtherFiles();
  if (room >= bytes) return room;
  return MakeError(
      ErrorCode::kNoSpace,
      fmt::format("{} does not fit on the volume unless the cache deletes keys: enlarge "
                  "the volume, set a lower max-disk, or use BACKUP TO with another "
                  "volume",
                  what));
}

void DiskLimit::MakeRoomForOtherFiles() {
  meter_->Measure();
  const DiskLedger ledger = Ledger();
  if (tier_ != nullptr && meter_->SnapshotsHelp(ledger.usage()) &&
      ledger.usage().outside > ledger.TableBytes())
    static_cast<void>(scheduler_.StartSave(false, SaveOrigin::kFullDisk));
}

void DiskLimit::CountSuspension(int change) {
  suspensions_ += change;
  Follow();
}

void DiskLimit::Follow() {
  const MutexLock lock(mutex_);
  const Steady::time_point now = Steady::now();
  failing_since_ = TierWritesFail() ? std::optional(failing_since_.value_or(now)) : std::nullopt;
  const DiskLedger ledger(InputsLocked());
  const DiskUsage& usage = ledger.usage();
  auto [admission, granted_bytes, largest_step] = ledger.ForWriters();
  if (suspensions_ > 0) admission = DiskAdmission::kOpen;
  if (pacer_.HasTimedOut(admission, usage, now)) admission = DiskAdmission::kRefused;
  const bool refuses = admission == DiskAdmission::kRefused;
  const uint64_t max_disk = Limit();
  const bool exceeds_max_disk = max_disk != 0 && usage.total > max_disk;
  const bool volume_refuses = refuses && (ledger.limit() != max_disk || ledger.LacksVolume());
  const bool max_disk_refuses = refuses && (exceeds_max_disk || !volume_refuses);
  full_.store(ledger.ExceedsOwnLimit(), std::memory_order_relaxed);
  exceeds_max_disk_.store(exceeds_max_disk, std::memory_order_relaxed);
  refuses_.store(max_disk_refuses, std::memory_order_relaxed);
  volume_refuses_.store(volume_refuses, std::memory_order_relaxed);
  WriteVerdict& verdict = core_.write_verdict();
  // Refused writers have no bound. So a refusal begins before the bound is lifted, and ends only
  // after it is set again.
  if (max_disk_refuses) verdict.Set(WriteVerdict::kNoRoom, true);
  if (volume_refuses) verdict.Set(WriteVerdict::kVolumeIsFull, true);
  SetAllowances(ledger,
                pacer_.Allowance(admission, granted_bytes, usage.admitted, now, largest_step),
                refuses);
  verdict.Set(WriteVerdict::kNoRoom, max_disk_refuses);
  verdict.Set(WriteVerdict::kVolumeIsFull, volume_refuses);
  verdict.Set(WriteVerdict::kVolumeIsExhausted, volume_refuses && ledger.IsExhausted());
  if (tier_ == nullptr) return;
  core_.keyspace().admission().threshold().NoteDisk(
      usage.tier,
      ledger.HasLimit() && ledger.drops() ? std::optional(ledger.LeastLiveBytes()) : std::nullopt);
  if (aof::LogFront* log = core_.log().active()) log->BoundPreallocation(ledger.ForPreallocation());
  tier_->live_tier().SetNameListBudget(ledger.ForNameLists());
  tier_->HoldWriters(admission != DiskAdmission::kOpen && !refuses);
  if (!stop_) tier_->SetCompactionRate(CompactionRate(core_.config(), tier_->HoldsWriters()));
  const uint64_t room = refuses ? 0 : ledger.ExpectedFreeBytes();
  directory_.reserve().ExpectRoomFor(room);
  verdict.Set(WriteVerdict::kExpectsRoom, room > 0);
}

// The bound that is set while the store loads holds for its first clients, until the next Look. It
// is small, because no reserve is made and no space is freed before that.
void DiskLimit::SetAllowances(const DiskLedger& ledger, uint64_t allowance, bool refuses) {
  const bool applies = !stop_ && suspensions_ == 0;
  if (core_.loading()) allowance = 0;
  const bool counts =
      applies && !refuses && !core_.loading() && allowance < kUncountedAllowanceBytes;
  uint64_t on_volume = ledger.ForDeletionsOnVolume();
  if (core_.loading()) on_volume = std::min(on_volume, kFirstAllowanceBytes + on_volume / 64);
  const uint64_t bound = ledger.usage().admitted + allowance;
  uint64_t deletion_bound = WriteVerdict::kAnyBytes;
  if (applies && std::max(allowance, on_volume) < kUncountedAllowanceBytes) {
    deletion_bound = bound + on_volume;
  } else if (applies && !core_.loading() && (counts || refuses)) {
    deletion_bound = WriteVerdict::kNoSharedBound;
  }
  core_.keyspace().dirtied_bytes().SetOn(tier_ != nullptr &&
                                         (counts || deletion_bound != WriteVerdict::kAnyBytes));
  core_.write_verdict().AdmitUpTo(counts ? bound : WriteVerdict::kAnyBytes, deletion_bound,
                                  ledger.ForDeletions(), pacer_.reserved());
}

void DiskLimit::NoteSnapshot() {
  meter_->Measure();
  if (!Ledger().HasLimit()) return;
  // The next snapshot releases what was logged during this one, except for a new file's header.
  constexpr uint64_t kEmptyLogBytes = 4096;
  const uint64_t outside = meter_->usage().outside;
  const aof::LogFront* log = core_.log().active();
  const uint64_t logged = log != nullptr ? log->Stats().current_bytes : 0;
  uint64_t released = logged - std::min(logged, kEmptyLogBytes);
  if (tier_ == nullptr) return;
  // It also releases the tables that steps have replaced meanwhile. If those counted as kept, a
  // burst of writes would shrink the cache.
  released += tier_->live_tier().ReplacedBytes();
  {
    const MutexLock lock(mutex_);
    std::ranges::rotate(outside_after_snapshots_, outside_after_snapshots_.end() - 1);
    outside_after_snapshots_.front() = outside - std::min(outside, released);
  }
  Follow();  // Slowed writers get the freed room at once.
}

void DiskLimit::RejectNewValues() { RejectBeforeSnapshot(*execution_, scheduler_.closing()); }

void DiskLimit::Look() {
  const bool limited =
      Ledger().HasLimit() || WritesOrPreallocationsLackSpace(core_, directory_, scheduler_);
  const int64_t now_ns = core_.clock().MonotonicNs();
  if (!looked_ns_ || now_ns - *looked_ns_ >= (limited ? kLimitedLookNs : kUnlimitedLookNs) ||
      (Limit() != 0 && tier_ == nullptr) || meter_->FreeSpaceHasChanged() ||
      meter_->history().IsTrimDue() || meter_->usage().released > 0 ||
      (!is_watched_ && meter_->usage().admitted != core_.write_verdict().admitted_bytes())) {
    looked_ns_ = now_ns;
    // A replay or a follower admits no commands, and the next client must not pay for its changes.
    core_.keyspace().dirtied_bytes().Take();
    meter_->Measure();
  }
  is_watched_ = !core_.loading() && Ledger().HasLimit() && StartThreads();
  if (!is_watched_ && !core_.loading() && tier_ != nullptr) tier_->live_tier().SetRangeBytes(0);
  Follow();
  Announce();
}

// The limit of a volume changes all the time, so only the first one and large changes are logged.
void DiskLimit::AnnounceLimit() {
  const uint64_t limit = LedgerOfLimits().LimitOrZero();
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
  if (!std::exchange(announced_quota_, usage.quota != 0) && usage.quota != 0) {
    core_.Report(LogLevel::kWarning,
                 fmt::format("A quota leaves the store about {} bytes, so that counts as the size "
                             "of its volume",
                             usage.quota));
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
// write, unless the limit comes from the volume, whose space other programs can take too.
bool DiskLimit::SkipsMeasurement() {
  constexpr int kMostSkipped = 4;
  constexpr uint64_t kPartOfAllowance = 8;
  const DiskLedger ledger = Ledger();
  const uint64_t allowance = ledger.ForWriters().bytes;
  const uint64_t used = core_.write_verdict().admitted_bytes() - ledger.usage().admitted;
  const bool skips =
      skipped_measurements_ < kMostSkipped && ledger.limit() == Limit() && tier_ != nullptr &&
      !tier_->HoldsWriters() && !refuses_.load() && allowance < kUncountedAllowanceBytes &&
      used < allowance / kPartOfAllowance &&
      core_.write_verdict().deletion_burst_used() < ledger.ForDeletions() / kPartOfAllowance;
  skipped_measurements_ = skips ? skipped_measurements_ + 1 : 0;
  return skips;
}

// Returns the pause before the next call.
PeriodicThread::Duration DiskLimit::Watch() {
  // An idle store is measured by Look, once a second.
  const uint64_t changes = core_.statistics().Sum().changes;
  const bool written = std::exchange(seen_changes_, changes) != changes ||
                       meter_->usage().admitted != core_.write_verdict().admitted_bytes();
  const bool active = written || meter_->has_work() ||
                      core_.write_verdict().deletion_burst_used() > 0 ||
                      (tier_ != nullptr && tier_->HoldsWriters());
  if (active && Ledger().HasLimit() && !SkipsMeasurement()) meter_->Measure();
  Follow();
  const DiskLedger ledger = Ledger();
  std::chrono::milliseconds pause = WatchPause(ledger);
  if (!written) pause = std::max(pause, active ? kActiveWatchPause : kIdleWatchPause);
  if (!active && core_.idle_detector().is_idle()) pause = IdleDetector::kIdlePause;
  if (tier_ != nullptr) {
    if (tier_->HoldsWriters()) {
      const MutexLock lock(mutex_);
      pause = pacer_.pause();
    }
    HoldDeletions(meter_->has_work() && ledger.DeletionsMustWait());
  }
  reclaim_->Follow(ledger);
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
