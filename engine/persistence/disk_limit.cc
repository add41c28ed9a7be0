#include "engine/persistence/disk_limit.h"

#include <fmt/core.h>

#include <algorithm>
#include <span>
#include <string>
#include <tuple>
#include <utility>

#include "aof/write/log_front.h"
#include "engine/config/config.h"
#include "engine/core/core.h"
#include "engine/execution/execution.h"
#include "engine/persistence/data_directory.h"
#include "engine/persistence/disk_guard.h"
#include "engine/persistence/save_scheduler.h"
#include "engine/persistence/tier_reclaimer.h"
#include "engine/tier/cold_tier.h"
#include "holdfast/check.h"
#include "holdfast/start_thread.h"
#include "holdfast/thread_name.h"

namespace holdfast {
namespace {

constexpr int64_t kLimitedLookNs = 1'000'000'000;
constexpr int64_t kUnlimitedLookNs = 10 * kLimitedLookNs;  // only INFO depends on it
constexpr std::chrono::milliseconds kShortestWatchPause{10};
constexpr std::chrono::milliseconds kLongestWatchPause{500};
// Slowed writers are admitted for a moment this often. Held writers are refused in the end.
constexpr std::chrono::seconds kLongestSlowedWait{1};
constexpr std::chrono::seconds kLongestHeldWait{10};
constexpr std::chrono::seconds kFailedSnapshotPause{5};
constexpr std::chrono::seconds kShortestRoundPause{1};
constexpr std::chrono::seconds kLongestRoundPause{60};

// In this time even a fast writer adds only a small part of the limit.
std::chrono::milliseconds WatchPause(uint64_t limit) {
  constexpr uint64_t kLimitBytesPerMs = uint64_t{4} << 20;
  if (limit == 0) return kLongestWatchPause;
  return std::clamp(std::chrono::milliseconds(static_cast<int64_t>(limit / kLimitBytesPerMs)),
                    kShortestWatchPause, kLongestWatchPause);
}

}  // namespace

void DiskLimit::Join(Execution& execution) {
  execution_ = &execution;
  tier_ = execution.cold_tier();
}

void DiskLimit::Stop() {
  {
    const std::lock_guard lock(mutex_);
    if (std::exchange(stop_, true)) return;
  }
  stopped_.notify_all();
  if (watcher_.joinable()) watcher_.join();
  if (reclaimer_.joinable()) reclaimer_.join();
}

uint64_t DiskLimit::Limit() const {
  return core_.in_memory() ? 0 : static_cast<uint64_t>(core_.config().Integer("max-disk"));
}

DiskBudget DiskLimit::Budget() const {
  const std::lock_guard lock(mutex_);
  return BudgetLocked();
}

DiskBudget DiskLimit::BudgetLocked() const {
  const auto policy = core_.config().Enum<config::MaxDiskPolicy>("max-disk-policy");
  return {.limit = Limit(),
          .drops = tier_ != nullptr && policy == config::MaxDiskPolicy::kDropColdest,
          .usage = usage_,
          .outside_after_snapshot = outside_after_snapshots_.front(),
          .kept = std::min(std::ranges::min(outside_after_snapshots_), usage_.outside),
          .can_reclaim = tier_ != nullptr && can_reclaim_ && !stop_ &&
                         !scheduler_.SnapshotsFail() && !tier_->Failing(),
          .can_drop = can_drop_};
}

void DiskLimit::CountSuspension(int change) {
  suspensions_ += change;
  Follow();
}

void DiskLimit::Follow() {
  const std::lock_guard lock(mutex_);
  const DiskBudget budget = BudgetLocked();
  DiskAdmission admission =
      budget.limit == 0 || suspensions_ > 0 ? DiskAdmission::kOpen : budget.Admission();
  const Steady::time_point now = Steady::now();
  const Steady::duration waited = now - waiting_since_.value_or(now);
  if (admission == DiskAdmission::kSlowed && waited >= kLongestSlowedWait)
    admission = DiskAdmission::kOpen;
  bool waits = admission == DiskAdmission::kSlowed || admission == DiskAdmission::kHeld;
  waiting_since_ = waits ? std::optional(now - waited) : std::nullopt;
  if (waits && waited >= kLongestHeldWait) {
    admission = DiskAdmission::kRefused;
    waits = false;
  }
  full_.store(budget.limit != 0 && usage_.total > budget.limit, std::memory_order_relaxed);
  refuses_.store(admission == DiskAdmission::kRefused, std::memory_order_relaxed);
  core_.write_verdict().Set(WriteVerdict::kNoRoom, admission == DiskAdmission::kRefused);
  if (tier_ != nullptr) tier_->HoldWriters(waits);
}

// The live tier comes first, so that a table which a checkpoint shares with it counts there.
//
// Of a node's Raft log, only the part after the newest snapshot counts, as with an AOF. The rest is
// kept for other members, so neither a snapshot nor the deletion of keys would free it.
void DiskLimit::Measure() {
  const std::lock_guard measuring(measuring_mutex_);
  const std::string logs = directory_.LogDirectory();
  const std::string directories[] = {directory_.TierDirectory(), logs + "/raft", logs};
  const auto found = BytesInEach(directories);
  if (!found) return;
  HF_CHECK(found->size() == std::size(directories));
  const aof::LogFront* log = core_.log().writer();
  const aof::LogStats stats = log != nullptr ? log->Stats() : aof::LogStats();
  DiskUsage usage{.outside = found->back() - std::min(found->back(), stats.filled_bytes)};
  if (core_.role() != nullptr) usage.outside += stats.current_bytes;
  usage.total = found->front() + usage.outside;
  if (tier_ != nullptr) {
    const snapshot::LiveTierLayout layout = tier_->live_tier().Layout();
    usage.tier = layout.bytes;
    usage.unmerged = layout.unmerged_bytes;
  }
  const std::lock_guard lock(mutex_);
  usage_ = usage;
  bytes_.store(usage.total, std::memory_order_relaxed);
}

void DiskLimit::NoteSnapshot() {
  if (Limit() == 0) return;
  // The next snapshot releases what was logged during this one, except for a new file's header.
  constexpr uint64_t kEmptyLogBytes = 4096;
  Measure();
  const aof::LogFront* log = core_.log().active();
  const uint64_t logged = log != nullptr ? log->Stats().current_bytes : 0;
  const uint64_t released = logged - std::min(logged, kEmptyLogBytes);
  const std::lock_guard lock(mutex_);
  ++snapshots_;
  std::ranges::rotate(outside_after_snapshots_, outside_after_snapshots_.end() - 1);
  outside_after_snapshots_.front() = usage_.outside - std::min(usage_.outside, released);
}

void DiskLimit::Look() {
  const bool limited = Limit() != 0;
  const int64_t now_ns = core_.clock().MonotonicNs();
  if (!looked_ns_ || now_ns - *looked_ns_ >= (limited ? kLimitedLookNs : kUnlimitedLookNs) ||
      (limited && tier_ == nullptr)) {
    looked_ns_ = now_ns;
    Measure();
  }
  Follow();
  Announce();
  if (limited && tier_ != nullptr && !core_.loading()) StartThreads();
}

void DiskLimit::Announce() {
  const bool refuses = refuses_.load(std::memory_order_relaxed);
  if (std::exchange(announced_refusal_, refuses) == refuses) return;
  core_.Report(
      refuses ? LogLevel::kWarning : LogLevel::kNotice,
      fmt::format("The data takes {} bytes on disk, max-disk is {}: {}", bytes(), Limit(),
                  refuses ? "writes that add data are refused" : "writes are accepted again"));
}

// Without the threads no room is made, and writes are refused at the limit. The next Look retries.
void DiskLimit::StartThreads() {
  const std::lock_guard lock(mutex_);
  if (stop_ || reclaimer_.joinable()) return;
  can_reclaim_ = (watcher_.joinable() || StartThread(watcher_, [this] { Watch(); })) &&
                 StartThread(reclaimer_, [this] { Reclaim(); });
}

// Returns false when the store is closing.
bool DiskLimit::Sleep(Steady::duration time) {
  std::unique_lock lock(mutex_);
  return !stopped_.wait_for(lock, time, [this] { return stop_; });
}

void DiskLimit::Watch() {
  NameThisThread("disk-watch");
  std::optional<uint64_t> seen_changes;
  while (Sleep(tier_->HoldsWriters() ? std::min(WatchPause(Limit()), 5 * kShortestWatchPause)
                                     : WatchPause(Limit()))) {
    if (Limit() == 0) {
      tier_->live_tier().SetTableBytes(0);
      seen_changes.reset();
      continue;
    }
    // An idle store is measured by Look, once a second.
    const uint64_t changes = core_.statistics().Sum().changes;
    const bool changed = std::exchange(seen_changes, changes) != changes;
    if (changed || compacting_.load() || tier_->HoldsWriters()) Measure();
    Follow();
    const DiskBudget budget = Budget();
    if (budget.limit == 0) continue;
    tier_->live_tier().SetTableBytes(budget.TableBytes());
    // No round runs while snapshots fail, so the failed one has to be tried again.
    const bool retries = scheduler_.SnapshotsFail() && (full() || budget.CompactionDue());
    if (retries || budget.SnapshotDue(compacting_.load())) RequestSnapshot();
  }
  Follow();  // writers must not wait any longer
}

// Returns false if snapshots fail. One that is already in progress is good enough.
bool DiskLimit::RequestSnapshot() {
  const bool failing = scheduler_.SnapshotsFail();
  {
    const std::lock_guard lock(mutex_);
    const Steady::time_point now = Steady::now();
    if (failing && now - snapshot_requested_ < kFailedSnapshotPause) return false;
    snapshot_requested_ = now;
  }
  static_cast<void>(scheduler_.StartSave(false));
  return !failing;
}

// While the data does not fit, or after a failure, rounds may achieve nothing. Then they take at
// most a fifth of the time, and an unchanged store is not compacted again.
void DiskLimit::Reclaim() {
  NameThisThread("disk-reclaim");
  TierReclaimer reclaimer(*execution_);
  Steady::time_point next_attempt = Steady::now();
  std::tuple<uint64_t, uint64_t, uint64_t, bool> attempted;
  while (Sleep(WatchPause(Limit()))) {
    const DiskBudget budget = Budget();
    if (budget.limit == 0 || scheduler_.SnapshotsFail() || tier_->Failing()) continue;
    const bool promising =
        budget.CompactionDue() || (budget.can_drop && reclaimer.LeftTooMuch(budget));
    const Steady::time_point started = Steady::now();
    if (!promising || !budget.can_reclaim) {
      if (started < next_attempt || (budget.can_reclaim && !budget.Overfull())) continue;
      next_attempt = started + kShortestRoundPause;
      const std::tuple state(core_.statistics().Sum().changes, reclaimer.Keys(), budget.limit,
                             budget.drops);
      // A pause, or keys that were still in memory, may have kept the last round from dropping.
      const bool may_drop_now = budget.drops && !budget.can_drop && reclaimer.HasColdKeys();
      if (std::exchange(attempted, state) == state && budget.can_reclaim && !may_drop_now) continue;
    }
    RunRound(reclaimer);
    const Steady::time_point ended = Steady::now();
    next_attempt = ended + std::clamp<Steady::duration>(4 * (ended - started), kShortestRoundPause,
                                                        kLongestRoundPause);
  }
}

void DiskLimit::RunRound(TierReclaimer& reclaimer) {
  const DiskBudget budget = Budget();
  if (budget.limit == 0) return;
  tier_->live_tier().SetTableBytes(budget.TableBytes());
  compacting_.store(true);
  const Result<bool> dropped_enough = reclaimer.Round(
      budget, {.go_on = [this] { return GoOn(); }, .between = [this] { return AwaitSnapshots(); }});
  compacting_.store(false);
  Measure();
  if (!GoOn()) return;
  bool worked_before = false;
  {
    const std::lock_guard lock(mutex_);
    worked_before = std::exchange(can_reclaim_, dropped_enough.has_value());
    can_drop_ = dropped_enough.value_or(can_drop_);
  }
  Follow();
  if (dropped_enough && full()) static_cast<void>(scheduler_.StartSave(true));
  if (dropped_enough || !worked_before) return;
  core_.Report(LogLevel::kWarning, fmt::format("Could not free disk space in the cold tier: {}",
                                               dropped_enough.error().message));
}

Status DiskLimit::GoOn() const {
  const std::lock_guard lock(mutex_);
  if (!stop_ && Limit() != 0) return {};
  return MakeError(ErrorCode::kUnavailable, "the store is closing, or max-disk was turned off");
}

// The last checkpoint links the tables that a compaction replaces, until a snapshot replaces it.
// Fast writers can make one due again and again. Of two that end, the second began after this call.
Status DiskLimit::AwaitSnapshots() {
  Measure();
  for (const uint64_t before = snapshots_.load(); snapshots_.load() < before + 2;
       Sleep(kShortestWatchPause)) {
    HF_TRY_STATUS(GoOn());
    if (!Budget().SnapshotDue(true)) break;
    if (!RequestSnapshot()) return MakeError(ErrorCode::kIoError, "snapshots are failing");
  }
  return {};
}

}  // namespace holdfast
