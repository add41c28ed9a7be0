#include "engine/persistence/disk/disk_reclaim.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "engine/config/config.h"
#include "engine/core/cluster_role.h"
#include "engine/core/core.h"
#include "engine/execution/execution.h"
#include "engine/execution/memory/disk_candidates.h"
#include "engine/persistence/disk/disk_limit.h"
#include "engine/persistence/disk/disk_meter.h"
#include "engine/persistence/disk/tier_reclaimer.h"
#include "engine/persistence/save/save_scheduler.h"
#include "engine/tier/cold_tier.h"
#include "holdfast/check.h"
#include "holdfast/start_thread.h"
#include "holdfast/thread_name.h"

namespace holdfast {
namespace {

constexpr std::chrono::milliseconds kClosingPoll{100};
constexpr std::chrono::seconds kFailedSnapshotPause{5};
constexpr std::chrono::seconds kShortestRoundPause{1};
constexpr std::chrono::seconds kLongestRoundPause{60};
constexpr std::chrono::seconds kFullVolumePause{2};
constexpr int kMostRepeatedRounds = 3;
constexpr std::chrono::milliseconds kRepeatedRoundPause{200};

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
  const Workspace& sizes = ledger.workspace();
  bool compacting = false;
  {
    const MutexLock lock(mutex_);
    compacting = running_.has_value();
    may_be_due_ = ledger.HasLimit();
    // A round sets the size itself, and needs one even if there is no limit.
    if (tier_ != nullptr && !compacting)
      tier_->live_tier().SetTableBytes(ledger.HasLimit() ? sizes.TableBytes() : 0);
  }
  if (tier_ != nullptr && has_thread_.load()) {
    needs_small_jobs_ = ledger.NeedsSmallJobs(needs_small_jobs_);
    tier_->live_tier().SetRangeBytes(needs_small_jobs_ ? sizes.RangeBytes() : 0);
  }
  if (!ledger.HasLimit()) return;
  changed_.NotifyAll();
  if (tier_ == nullptr || !limit_.meter().SnapshotsHelp(ledger.usage())) return;
  // Rounds wait for snapshots to work, so a failed one has to be tried again.
  const bool retries =
      scheduler_.SnapshotsFail() && (ledger.ExceedsAnyLimit() || ledger.CompactionDue());
  if (retries || ledger.SnapshotDue(compacting || steps_.load())) RequestSnapshot();
}

// A snapshot that is already in progress is good enough.
void DiskReclaim::RequestSnapshot() {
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
    changed_.WaitUntil(mutex_, Steady::now() + kClosingPoll);
  }
  if (outcome_of_request_) return {};
  const Error& error = outcome_of_request_.error();
  return MakeError(error.code, "ERR the compaction failed: " + error.message);
}

// The output of a round is at most about as large as the tier, so the percentage may jump to its
// end.
void DiskReclaim::FillFigures(commands::LogFigures& figures) const {
  constexpr double kMostPercent = 99;
  std::optional<Beginning> running;
  {
    const MutexLock lock(mutex_);
    running = running_;
    figures.compactions = rounds_;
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
  std::optional<TierReclaimer> reclaimer;
  if (tier_ != nullptr) reclaimer.emplace(*execution_);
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
    if (tier_ != nullptr) RemoveLeftoverTables();
    Round round = requested_ ? Round::kThorough
                             : DueRound(limit_.Ledger(), reclaimer ? &*reclaimer : nullptr);
    if (round == Round::kNone && reclaimer) {
      if (evicts_in_steps()) reclaimer->ForgetLiveBytes();
      if (reclaimer->NeedsUpkeep()) round = Round::kUpkeep;
    }
    steps_.store(round == Round::kStep || round == Round::kUpkeep);
    if (round == Round::kNone) continue;
    if (steps_.load() && reclaimer) {
      RunWithoutLoan(round, *reclaimer);
      continue;
    }
    const Steady::time_point started = Steady::now();
    Status outcome = reclaimer ? RunRound(round, *reclaimer) : Snapshot();
    // Other work may have taken the room of a step, and the next round begins with what this one
    // has freed. So COMPACT and the writers wait for it, unless writes are refused already.
    for (int left = kMostRepeatedRounds; reclaimer && lacked_room_ && left > 0; --left) {
      const bool refuses = limit_.Ledger().ForWriters().admission == DiskAdmission::kRefused;
      if (!requested_ && (!works() || refuses)) break;
      PauseAfterLackOfRoom();
      static_cast<void>(Snapshot());
      outcome = RunRound(round, *reclaimer);
    }
    NoteOutcome(outcome, started);
    if (!requested_) continue;
    const MutexLock lock(mutex_);
    requests_served_ = requests;
    outcome_of_request_ = outcome;
    changed_.NotifyAll();
  }
}

// One of RocksDB's automatic compactions may have filled the disk. RocksDB removes the output of a
// failed one only after a second, and until then a round or a snapshot would fail too.
void DiskReclaim::PauseAfterLackOfRoom() {
  constexpr int kMostPauses = 7;
  for (int left = kMostPauses; left > 0 && !stop_.load(); --left) {
    std::this_thread::sleep_for(kRepeatedRoundPause);
    limit_.meter().Measure();
    const DiskLedger ledger = limit_.Ledger();
    const DiskUsage& usage = ledger.usage();
    if (usage.total <= usage.tier + usage.outside + ledger.workspace().TableBytes()) return;
  }
}

// A lack of space is the only error that a round can cure.
bool DiskReclaim::DiskHasOtherErrors() const {
  return (scheduler_.SnapshotsFail() && !scheduler_.DiskWasFull()) ||
         (tier_ != nullptr && tier_->Failing() && tier_->WriteError().code != ErrorCode::kNoSpace);
}

// While the data does not fit, or after a failure, rounds may achieve nothing. Then there is a
// pause between them, and an unchanged store is not compacted again.
DiskReclaim::Round DiskReclaim::DueRound(const DiskLedger& ledger, const TierReclaimer* reclaimer) {
  evicts_in_steps_.store(reclaimer != nullptr && reclaimer->EvictsInSteps(ledger));
  if (!ledger.HasLimit() || DiskHasOtherErrors()) return Round::kNone;
  const Steady::time_point now = Steady::now();
  if (reclaimer == nullptr) {
    const bool due = ledger.RewriteDue() && scheduler_.HasUnsavedChanges();
    const bool writers_wait = works() && ledger.LacksVolume();
    return due && (writers_wait || now >= next_attempt_) ? Round::kThorough : Round::kNone;
  }
  if (evicts_in_steps()) return ledger.StepDue() ? Round::kStep : Round::kNone;
  const Round round = ledger.IsStuckOnVolume() ? Round::kThorough : Round::kRoutine;
  const bool promising = ledger.CompactionDue() || (can_drop() && reclaimer->LeftTooMuch(ledger));
  if (promising && ledger.can_reclaim()) return round;
  if (!ledger.IsOverfull() && ledger.can_reclaim()) return Round::kNone;
  const bool urgent = ledger.IsTight() && works() && ledger.DeletionsMustWait() && attempted_ &&
                      attempted_->changes != core_.statistics().Sum().changes;
  if (now < next_attempt_ && !urgent) return Round::kNone;
  next_attempt_ = now + kShortestRoundPause;
  const State state{.changes = core_.statistics().Sum().changes,
                    .keys = reclaimer->Keys(),
                    .values_freed = tier_->live_tier().ValuesFreed(),
                    .limit = limit_.Limit(),
                    .drops = ledger.drops()};
  // A pause, or keys that were still in memory, may have kept the last round from dropping. A
  // follower never drops keys.
  const bool may_drop_now = ledger.drops() && !can_drop() && DiskCandidates::MayExist(core_) &&
                            (core_.role() == nullptr || core_.role()->TryPermit() != nullptr);
  const bool unchanged = std::exchange(attempted_, state) == state;
  return unchanged && ledger.can_reclaim() && !may_drop_now ? Round::kNone : round;
}

// A collection gives up its removed pages only when it is written, so a thorough round begins with
// a snapshot. If that finds no room, the compaction may still make some.
Status DiskReclaim::RunRound(Round round, TierReclaimer& reclaimer) {
  const Workspace sizes = limit_.Ledger().workspace();
  const snapshot::LiveTierFigures figures = tier_->live_tier().Figures();
  {
    const MutexLock lock(mutex_);
    running_ = {.tier_bytes = figures.disk_bytes, .compacted_bytes = figures.compacted_bytes};
    tier_->live_tier().SetTableBytes(sizes.TableBytes());
  }
  limit_.meter().BeginLoan(DiskMeter::Borrower::kCompaction);
  const bool thorough = round == Round::kThorough;
  if (thorough && scheduler_.HasUnsavedChanges()) static_cast<void>(Snapshot());
  const auto postponable = [&](uint64_t live_bytes) {
    return thorough ? 0 : limit_.Ledger().ForDeadStrings(live_bytes);
  };
  const Result<bool> dropped_enough =
      reclaimer.Round({.cleaner = {.range_bytes = sizes.RangeBytes(),
                                   .room = [this](uint64_t wanted) { return PrepareStep(wanted); },
                                   .after_job = [this] { return GoOn(); },
                                   .postponable = postponable},
                       .sweeps_hints = thorough,
                       .ledger = [this] { return limit_.Ledger(); },
                       .go_on = [this] { return GoOn(); }});
  can_drop_.store(dropped_enough.value_or(can_drop()));
  Status outcome = dropped_enough ? Status() : std::unexpected(dropped_enough.error());
  if (outcome && thorough) outcome = Snapshot();
  if (outcome && thorough) outcome = ReleaseCheckpoints(&DiskLedger::LacksVolumeForNextCompaction);
  limit_.meter().EndLoan(DiskMeter::Borrower::kCompaction);
  lacked_room_ = !outcome && outcome.error().code == ErrorCode::kNoSpace;
  const MutexLock lock(mutex_);
  running_.reset();
  if (outcome) ++rounds_;
  return outcome;
}

// After a failure, rounds take over and report what is wrong. A step often seems due only because
// the last measurement is older than the previous step.
void DiskReclaim::RunWithoutLoan(Round round, TierReclaimer& reclaimer) {
  limit_.meter().Measure();
  const DiskLedger ledger = limit_.Ledger();
  const snapshot::RangeCleaner::Hooks cleaner{
      .range_bytes = ledger.workspace().RangeBytes(),
      .room = [this](uint64_t wanted) { return MakeRoomWithoutLoan(wanted); }};
  bool ends_pass = false;
  if (round == Round::kStep && ledger.HasLimit() && ledger.drops() && ledger.StepDue()) {
    ends_pass = reclaimer.Step(ledger, cleaner, [&]() -> Status {
      if (!limit_.Ledger().HasRelaxedSince(ledger)) return GoOn();
      return MakeError(ErrorCode::kUnavailable, "the disk limit has changed");
    });
  }
  reclaimer.KeepUp(cleaner);
  const MutexLock lock(mutex_);
  if (ends_pass) ++rounds_;
  may_be_due_ = true;
}

void DiskReclaim::NoteOutcome(const Status& outcome, Steady::time_point started) {
  limit_.meter().Measure();
  const Steady::time_point ended = Steady::now();
  // On a full volume, what was deleted during the round must not wait long for the next one.
  const Steady::duration longest =
      lacked_room_ || limit_.Ledger().IsStuckOnVolume() ? kFullVolumePause : kLongestRoundPause;
  next_attempt_ =
      ended + std::clamp<Steady::duration>(4 * (ended - started), kShortestRoundPause, longest);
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

// A step is tried even if it may not fit, because its output can be far smaller than its input.
Result<uint64_t> DiskReclaim::MakeRoom(uint64_t wanted_bytes) {
  HF_TRY_STATUS(GoOn());
  const DiskLedger ledger = MeasureForJob(wanted_bytes);
  if (ledger.ForJob() >= wanted_bytes && !ledger.SnapshotPrecedesJobs()) return ledger.ForJob();
  Status released;
  if (ledger.SnapshotFreesSpace()) released = SnapshotForJob(wanted_bytes);
  if (released) {
    released = ReleaseCheckpoints(
        [wanted_bytes](const DiskLedger& now) { return now.LacksVolumeForJob(wanted_bytes); });
  }
  if (!released && released.error().code != ErrorCode::kNoSpace)
    return std::unexpected(std::move(released).error());
  limit_.meter().Measure();
  return limit_.Ledger().ForJob();
}

Result<uint64_t> DiskReclaim::MakeRoomWithoutLoan(uint64_t wanted_bytes) {
  HF_TRY_STATUS(GoOn());
  DiskLedger ledger = MeasureForJob(wanted_bytes);
  const auto room = [&ledger] { return std::min(ledger.ForJobWithoutLoan(), ledger.ForJob()); };
  if (room() < wanted_bytes && ledger.SnapshotFreesSpace()) {
    HF_TRY_STATUS(SnapshotForJob(wanted_bytes));
    ledger = limit_.Ledger();
  }
  if (ledger.ForJobWithoutLoan() >= wanted_bytes) return room();
  return MakeError(ErrorCode::kNoSpace, "the volume is too full");
}

// A step that does not fit into its room is too rare to plan for. The round then fails, and the
// next one may borrow all that a compaction can get.
Result<uint64_t> DiskReclaim::PrepareStep(uint64_t wanted_bytes) {
  const uint64_t room = HF_TRY(MakeRoom(wanted_bytes));
  if (limit_.meter().LendForStep(lacked_room_ ? DiskUsage::kUnlimited : room)) return room;
  return MakeError(ErrorCode::kNoSpace, "another program is filling the disk");
}

}  // namespace holdfast
