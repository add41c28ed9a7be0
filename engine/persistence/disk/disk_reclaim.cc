#include "engine/persistence/disk/disk_reclaim.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "engine/config/config.h"
#include "engine/core/core.h"
#include "engine/execution/execution.h"
#include "engine/execution/memory/disk_candidates.h"
#include "engine/keyspace/shard_size.h"
#include "engine/persistence/disk/disk_limit.h"
#include "engine/persistence/disk/disk_meter.h"
#include "engine/persistence/disk/steady_evictor.h"
#include "engine/persistence/save/save_scheduler.h"
#include "engine/tier/cold_tier.h"
#include "holdfast/check.h"
#include "holdfast/start_thread.h"
#include "holdfast/thread_name.h"

namespace holdfast {
namespace {

constexpr std::chrono::milliseconds kReclaimPoll{200};
constexpr std::chrono::seconds kShortestPassPause{1};

SaveOrigin OriginOfReclaim(Core& core) {
  return core.config().Integer("max-disk") > 0 ? SaveOrigin::kDiskLimit : SaveOrigin::kFullDisk;
}

}  // namespace

void DiskReclaim::Join(Execution& execution) {
  execution_ = &execution;
  tier_ = execution.cold_tier();
}

bool DiskReclaim::Start(bool is_watched) {
  HF_CHECK(execution_ != nullptr && !stop_.load());
  if (thread_.joinable()) return true;
  works_.store(is_watched);
  if (is_watched && !StartThread(thread_, [this] { Loop(); })) works_.store(false);
  has_thread_.store(thread_.joinable());
  return thread_.joinable();
}

void DiskReclaim::Stop() {
  {
    const MutexLock lock(mutex_);
    stop_.store(true);
  }
  changed_.NotifyAll();
  if (thread_.joinable()) thread_.join();
}

void DiskReclaim::Follow(const DiskLedger& ledger) {
  {
    const MutexLock lock(mutex_);
    may_be_due_ = ledger.HasLimit();
    // A thorough pass sets the size itself, and needs one even if there is no limit.
    if (tier_ != nullptr && !running_)
      tier_->live_tier().SetTableBytes(ledger.HasLimit() ? ledger.TableBytes() : 0);
  }
  if (tier_ != nullptr && has_thread_.load()) {
    needs_small_jobs_ = ledger.NeedsSmallJobs(needs_small_jobs_);
    tier_->live_tier().SetRangeBytes(needs_small_jobs_ ? ledger.RangeBytes() : 0);
  }
  if (!ledger.HasLimit()) return;
  changed_.NotifyAll();
  if (tier_ == nullptr || !limit_.meter().SnapshotsHelp(ledger.usage())) return;
  // Steps wait for snapshots to work, so a failed one has to be tried again.
  const bool retries =
      scheduler_.SnapshotsFail() && (ledger.ExceedsAnyLimit() || ledger.StepDue(/*may_drop=*/true));
  if (retries || ledger.SnapshotDue(is_cleaning_.load())) RequestSnapshot();
}

// A snapshot that is already in progress is good enough.
void DiskReclaim::RequestSnapshot() {
  constexpr std::chrono::seconds kFailedSnapshotPause{5};
  const bool failing = scheduler_.SnapshotsFail();
  {
    const MutexLock lock(mutex_);
    const Steady::time_point now = Steady::now();
    if (failing && now - snapshot_requested_ < kFailedSnapshotPause) return;
    snapshot_requested_ = now;
  }
  static_cast<void>(scheduler_.StartSave(false, OriginOfReclaim(core_)));
}

Status DiskReclaim::Compact() {
  const MutexLock lock(mutex_);
  const uint64_t request = ++requests_;
  changed_.NotifyAll();
  while (requests_served_ < request) {
    if (stop_.load() || scheduler_.closing().load())
      return MakeError(ErrorCode::kUnavailable, "ERR the store is closing");
    changed_.WaitUntil(mutex_, Steady::now() + kReclaimPoll);
  }
  if (outcome_of_request_) return {};
  const Error& error = outcome_of_request_.error();
  return MakeError(error.code, "ERR the compaction failed: " + error.message);
}

// The output of a pass is at most about as large as the tier, so the percentage may jump to its
// end.
void DiskReclaim::FillFigures(commands::LogFigures& figures) const {
  constexpr double kMostPercent = 99;
  std::optional<Beginning> running;
  {
    const MutexLock lock(mutex_);
    running = running_;
    figures.compactions = passes_;
  }
  figures.compaction_in_progress = running.has_value();
  if (!running) return;
  const uint64_t written = tier_->live_tier().Figures().compacted_bytes - running->compacted_bytes;
  figures.compaction_percent =
      std::min(100 * static_cast<double>(written) / static_cast<double>(running->tier_bytes + 1),
               kMostPercent);
}

void DiskReclaim::Loop() {
  NameThisThread("disk-reclaim");
  std::optional<SteadyEvictor> evictor;
  if (tier_ != nullptr) evictor.emplace(*execution_);
  DiskCandidates candidates(*execution_);
  while (true) {
    uint64_t requests = 0;
    {
      const MutexLock lock(mutex_);
      while (!stop_.load() && !may_be_due_ && requests_ == requests_served_) changed_.Wait(mutex_);
      if (stop_.load()) return;
      may_be_due_ = false;
      requests = requests_;
      requested_ = requests_ > requests_served_;
    }
    if (evictor) RemoveLeftoverTables();
    const DiskLedger ledger = limit_.Ledger();
    const Work work = requested_ ? Work::kThoroughPass
                                 : DueWork(ledger, ledger.drops() && candidates.IsPermitted());
    const bool needs_upkeep = evictor && evictor->cleaner().NeedsUpkeep();
    is_cleaning_.store(work != Work::kNone || needs_upkeep);
    if (!is_cleaning_.load()) continue;
    const Steady::time_point started = Steady::now();
    Status outcome;
    if (work != Work::kNone) outcome = evictor ? RunWithRepeats(work, *evictor) : Snapshot();
    if (work == Work::kThoroughPass || !outcome) NoteOutcome(outcome, started);
    if (evictor) KeepUp(*evictor);
    const MutexLock lock(mutex_);
    may_be_due_ = may_be_due_ || evictor.has_value();
    if (!requested_) continue;
    requests_served_ = requests;
    outcome_of_request_ = outcome;
    changed_.NotifyAll();
  }
}

// Other work may have taken the room of a job, and the next attempt begins with what this one has
// freed. So COMPACT and the writers wait for it, unless writes are refused already.
Status DiskReclaim::RunWithRepeats(Work work, SteadyEvictor& evictor) {
  constexpr int kMostRepeats = 3;
  for (int repeats = 0;; ++repeats) {
    Status outcome = [&]() -> Status {
      if (work == Work::kThoroughPass) return RunThoroughPass(evictor);
      HF_TRY(RunStep(evictor, /*is_thorough=*/false));
      return {};
    }();
    UseReserve(false);
    lacked_room_ = !outcome && outcome.error().code == ErrorCode::kNoSpace;
    if (!lacked_room_ || repeats == kMostRepeats) return outcome;
    const bool refuses = limit_.Ledger().ForWriters().admission == DiskAdmission::kRefused;
    if (!requested_ && (!works() || refuses)) return outcome;
    PauseAfterLackOfRoom();
    static_cast<void>(Snapshot());
    work = Work::kThoroughPass;
  }
}

// One of RocksDB's automatic compactions may have filled the disk. RocksDB removes the output of a
// failed one only after a second, and until then a step or a snapshot would fail too.
void DiskReclaim::PauseAfterLackOfRoom() {
  constexpr int kMostPauses = 7;
  for (int left = kMostPauses; left > 0 && !stop_.load(); --left) {
    std::this_thread::sleep_for(kReclaimPoll);
    limit_.meter().Measure();
    const DiskLedger ledger = limit_.Ledger();
    const DiskUsage& usage = ledger.usage();
    if (usage.total <= usage.tier + usage.outside + ledger.TableBytes()) return;
  }
}

// A lack of space is the only error that the steps can cure.
bool DiskReclaim::DiskHasOtherErrors() const {
  return (scheduler_.SnapshotsFail() && !scheduler_.DiskWasFull()) ||
         (tier_ != nullptr && tier_->Failing() && tier_->WriteError().code != ErrorCode::kNoSpace);
}

// Deleted keys and tolerated dead bytes do not show in the size of the unmerged tables, so a store
// whose data does not seem to fit gets a thorough pass. So does one whose work has failed. Such
// passes may achieve nothing, so there is a pause between them, and an unchanged store gets no
// further one.
DiskReclaim::Work DiskReclaim::DueWork(const DiskLedger& ledger, bool may_drop) {
  if (!ledger.HasLimit() || DiskHasOtherErrors()) return Work::kNone;
  const Steady::time_point now = Steady::now();
  if (tier_ == nullptr) {
    const bool due = ledger.RewriteDue() && scheduler_.HasUnsavedChanges();
    const bool writers_wait = works() && ledger.LacksVolume();
    return due && (writers_wait || now >= next_attempt_) ? Work::kThoroughPass : Work::kNone;
  }
  const Work step = ledger.can_reclaim() && ledger.StepDue(may_drop) ? Work::kStep : Work::kNone;
  if (ledger.can_reclaim() &&
      (!ledger.IsOverfull() || (step == Work::kStep && may_drop && can_drop())))
    return step;
  const bool urgent = works() && ledger.DeletionsMustWait() && attempted_ &&
                      attempted_->changes != core_.statistics().Sum().changes;
  if (now < next_attempt_ && !urgent) return step;
  next_attempt_ = now + kShortestPassPause;
  const State state{.changes = core_.statistics().Sum().changes,
                    .keys = keyspace::CountStoredKeys(core_.keyspace()),
                    .values_freed = tier_->live_tier().ValuesFreed(),
                    .limit = limit_.Limit(),
                    .drops = ledger.drops()};
  // Keys that were still in memory may have become cold.
  const bool may_drop_now = may_drop && !can_drop() && DiskCandidates::MayExist(core_);
  const bool unchanged = std::exchange(attempted_, state) == state;
  return unchanged && ledger.can_reclaim() && !may_drop_now ? step : Work::kThoroughPass;
}

// A collection gives up its removed pages only when it is written, so the pass begins with a
// snapshot. If that finds no room, the steps may still make some.
Status DiskReclaim::RunThoroughPass(SteadyEvictor& evictor) {
  const DiskLedger sizes = limit_.Ledger();
  const snapshot::LiveTierFigures figures = tier_->live_tier().Figures();
  {
    const MutexLock lock(mutex_);
    running_ = {.tier_bytes = figures.disk_bytes, .compacted_bytes = figures.compacted_bytes};
    tier_->live_tier().SetTableBytes(sizes.TableBytes());
  }
  UseReserve(true);
  const bool takes_snapshots = requested_ || limit_.Ledger().IsStuck();
  if (takes_snapshots && scheduler_.HasUnsavedChanges()) static_cast<void>(Snapshot());
  Status outcome = [&]() -> Status {
    const snapshot::RangeCleaner::Pass pass(tier_->live_tier(), sizes.RangeBytes());
    evictor.BeginThoroughPass();
    while (!HF_TRY(RunStep(evictor, /*is_thorough=*/true))) KeepUp(evictor);
    return {};
  }();
  if (outcome && takes_snapshots) outcome = Snapshot();
  if (outcome && takes_snapshots)
    outcome = ReleaseCheckpoints(&DiskLedger::LacksVolumeForNextCompaction);
  const MutexLock lock(mutex_);
  running_.reset();
  return outcome;
}

// Returns true if the step has ended a pass. It often seems due only because the last measurement
// is older than the previous step.
Result<bool> DiskReclaim::RunStep(SteadyEvictor& evictor, bool is_thorough) {
  limit_.meter().Measure();
  const DiskLedger ledger = limit_.Ledger();
  const bool is_due = ledger.HasLimit() && ledger.StepDue(/*may_drop=*/true);
  if (!is_due && !is_thorough) return false;
  if (ledger.LacksVolume()) UseReserve(true);
  const bool drops = ledger.drops() && ledger.usage().tier > ledger.FullTierBytes();
  const auto has_relaxed = [&] { return drops && limit_.Ledger().HasRelaxedSince(ledger); };
  const Result<SteadyEvictor::Outcome> outcome =
      evictor.Step({.room_bytes = ledger.TierCapacity(),
                    .full_bytes = ledger.FullTierBytes(),
                    .least_bytes = drops ? std::optional(ledger.LeastLiveBytes()) : std::nullopt,
                    .is_due = is_due},
                   {.range_bytes = ledger.RangeBytes(),
                    .room =
                        [this](uint64_t wanted_bytes) {
                          return MakeRoom(wanted_bytes, /*may_use_reserve=*/true);
                        },
                    .after_job = [&]() -> Status {
                      if (!has_relaxed()) return GoOn();
                      return MakeError(ErrorCode::kUnavailable, "the disk limit has changed");
                    }});
  can_drop_.store(evictor.can_drop());
  if (!outcome && outcome.error().code == ErrorCode::kUnavailable && has_relaxed()) return false;
  if (!HF_TRY(outcome).ends_pass) return false;
  const MutexLock lock(mutex_);
  ++passes_;
  return true;
}

// The upkeep can wait, so it leaves the reserve alone. Its errors are left for a step to report.
void DiskReclaim::KeepUp(SteadyEvictor& evictor) {
  const auto room = [this](uint64_t bytes) { return MakeRoom(bytes, /*may_use_reserve=*/false); };
  static_cast<void>(
      evictor.cleaner().KeepUp({.range_bytes = limit_.Ledger().RangeBytes(), .room = room}));
}

void DiskReclaim::UseReserve(bool uses) {
  if (std::exchange(uses_reserve_, uses) == uses) return;
  if (uses) return limit_.meter().BeginWork(DiskMeter::Work::kCleaning);
  limit_.meter().EndWork(DiskMeter::Work::kCleaning);
}

void DiskReclaim::NoteOutcome(const Status& outcome, Steady::time_point started) {
  limit_.meter().Measure();
  const Steady::time_point ended = Steady::now();
  // On a full volume, what was deleted during the pass must not wait long for the next one.
  const std::chrono::seconds longest{lacked_room_ || limit_.Ledger().LacksVolume() ? 2 : 60};
  next_attempt_ =
      ended + std::clamp<Steady::duration>(4 * (ended - started), kShortestPassPause, longest);
  if (!GoOn()) return;
  const bool worked_before = works_.exchange(outcome.has_value());
  limit_.Follow();
  if (outcome && tier_ != nullptr && limit_.full() &&
      limit_.meter().SnapshotsHelp(limit_.meter().usage()))
    static_cast<void>(scheduler_.StartSave(true, OriginOfReclaim(core_)));
  if (outcome || !worked_before) return;
  core_.Report(LogLevel::kWarning,
               fmt::format("Could not free disk space{}: {}",
                           tier_ != nullptr ? " in the cold tier" : "", outcome.error().message));
}

Status DiskReclaim::GoOn() const {
  if (!stop_.load() && (requested_ || limit_.Ledger().HasLimit())) return {};
  return MakeError(ErrorCode::kUnavailable, "the store is closing, or max-disk was turned off");
}

Status DiskReclaim::Snapshot() {
  HF_TRY_STATUS(GoOn());
  limit_.meter().Measure();
  if (!limit_.meter().SnapshotsHelp(limit_.meter().usage())) return {};
  if (scheduler_.SaveAfterOthers(requested_ ? SaveOrigin::kClientRewrite : OriginOfReclaim(core_)))
    return {};
  if (scheduler_.DiskWasFull()) return MakeError(ErrorCode::kNoSpace, "No space left on device");
  return MakeError(ErrorCode::kIoError, "a snapshot failed: see the server's log");
}

// Without the claim, the writers would take the room that the snapshot makes.
Status DiskReclaim::SnapshotForJob(uint64_t wanted_bytes) {
  claimed_bytes_.store(wanted_bytes);
  Status outcome = Snapshot();
  claimed_bytes_.store(0);
  return outcome;
}

// Older checkpoints keep deleted data and replaced tables. On a full volume, snapshots are repeated
// until `snapshot-keep` has let enough of them go.
Status DiskReclaim::ReleaseCheckpoints(const std::function<bool(const DiskLedger&)>& lacks_room) {
  for (int64_t older = core_.config().Integer("snapshot-keep") - 1; older > 0; --older) {
    limit_.meter().Measure();
    if (!lacks_room(limit_.Ledger())) break;
    HF_TRY_STATUS(Snapshot());
  }
  return {};
}

// Readers and other jobs keep obsolete tables only briefly. The wait is bounded all the same,
// because one of them may be waiting for a slow disk. Each attempt lists all files.
DiskLedger DiskReclaim::MeasureForJob(uint64_t wanted_bytes) {
  constexpr std::chrono::seconds kLongestWait{1};
  constexpr std::chrono::milliseconds kLongestPause{64};
  const Steady::time_point deadline = Steady::now() + kLongestWait;
  limit_.meter().Measure();
  std::chrono::milliseconds pause{0};
  while (limit_.Ledger().RemovalPrecedesJob(wanted_bytes) && !stop_.load() &&
         Steady::now() < deadline) {
    std::this_thread::sleep_for(pause);
    pause = std::min(2 * pause + std::chrono::milliseconds(1), kLongestPause);
    tier_->live_tier().RemoveObsoleteTables();
    limit_.meter().Measure();
  }
  return limit_.Ledger();
}

// Without a further job or snapshot, obsolete tables would stay, and could keep writes refused.
void DiskReclaim::RemoveLeftoverTables() {
  constexpr std::chrono::seconds kPause{1};
  const DiskLedger ledger = limit_.Ledger();
  if (ledger.usage().obsolete == 0 || !ledger.ExceedsAnyLimit() || Steady::now() < next_removal_)
    return;
  tier_->live_tier().RemoveObsoleteTables();
  next_removal_ = Steady::now() + kPause;
}

uint64_t DiskReclaim::RoomForJob(const DiskLedger& ledger) const {
  return std::min(ledger.ForJob(), uses_reserve_ ? UINT64_MAX : ledger.ForJobBesideReserve());
}

// A job is tried even if it may not fit, because its output can be far smaller than its input.
Result<uint64_t> DiskReclaim::MakeRoom(uint64_t wanted_bytes, bool may_use_reserve) {
  HF_TRY_STATUS(GoOn());
  const DiskLedger ledger = MeasureForJob(wanted_bytes);
  if (RoomForJob(ledger) < wanted_bytes || ledger.SnapshotPrecedesJobs()) {
    Status released;
    if (ledger.SnapshotFreesSpace()) released = SnapshotForJob(wanted_bytes);
    if (released && may_use_reserve) {
      released = ReleaseCheckpoints(
          [wanted_bytes](const DiskLedger& now) { return now.LacksVolumeForJob(wanted_bytes); });
    }
    if (!released && released.error().code != ErrorCode::kNoSpace)
      return std::unexpected(std::move(released).error());
    limit_.meter().Measure();
    if (may_use_reserve && limit_.Ledger().ForJobBesideReserve() < wanted_bytes) UseReserve(true);
  }
  return RoomForJob(limit_.Ledger());
}

}  // namespace holdfast
