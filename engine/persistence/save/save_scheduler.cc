#include "engine/persistence/save/save_scheduler.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>

#include "aof/write/log_writer.h"
#include "engine/core/core.h"
#include "engine/persistence/directory/data_directory.h"
#include "engine/persistence/directory/log_catalog.h"
#include "engine/persistence/disk/disk_guard.h"
#include "engine/persistence/disk/disk_meter.h"
#include "engine/tier/cold_tier.h"
#include "engine/tier/tier_repair.h"
#include "holdfast/check.h"
#include "holdfast/start_thread.h"
#include "holdfast/thread_name.h"

namespace holdfast {
namespace {

constexpr auto kMaintenancePollInterval = std::chrono::milliseconds(100);
constexpr auto kIdlePollInterval = std::chrono::seconds(1);
constexpr char kClosing[] = "ERR the store is closing";

// Whether such a save only keeps the log short or the disk in order, so that nobody wants its data.
bool IsRoutine(SaveOrigin origin) {
  return origin == SaveOrigin::kRule || origin == SaveOrigin::kLogLength ||
         origin == SaveOrigin::kCluster || origin == SaveOrigin::kDiskLimit ||
         origin == SaveOrigin::kFullDisk;
}

std::string_view SaveOriginName(SaveOrigin origin) {
  switch (origin) {
    case SaveOrigin::kServer:
      return "internal request";
    case SaveOrigin::kRule:
      return "save rule";
    case SaveOrigin::kLogLength:
      return "growth of the AOF or the cold tier";
    case SaveOrigin::kLogTurnedOn:
      return "appendonly";
    case SaveOrigin::kFlush:
      return "flush";
    case SaveOrigin::kCluster:
      return "cluster";
    case SaveOrigin::kReplication:
      return "replication";
    case SaveOrigin::kExport:
      return "RDB file";
    case SaveOrigin::kBackup:
      return "backup";
    case SaveOrigin::kDiskLimit:
      return "max-disk";
    case SaveOrigin::kFullDisk:
      return "low disk space";
    case SaveOrigin::kRepair:
      return "repair";
    case SaveOrigin::kShutdown:
      return "shutdown";
    case SaveOrigin::kClientRewrite:
      return "BGREWRITEAOF or COMPACT";
    case SaveOrigin::kClientSave:
      return "SAVE or BGSAVE";
  }
  return "";
}

}  // namespace

SaveScheduler::SaveScheduler(Core& core, DataDirectory& directory, SaveRunner& runner,
                             DiskGuard* disk_guard)
    : core_(core),
      directory_(directory),
      runner_(runner),
      disk_guard_(disk_guard),
      policy_(core, directory),
      last_save_ms_(core.clock().NowMs()) {}

void SaveScheduler::RecordReplay(uint64_t commands, uint64_t bytes, int64_t took_ns) {
  const MutexLock lock(mutex_);
  policy_.RecordReplay(commands, bytes, took_ns);
}

Result<RewriteOutcome> SaveScheduler::RunImportSnapshot(const std::atomic<bool>& cancelled) {
  HF_CHECK(core_.importing() && directory_.has_tier());
  const std::unique_ptr<BackgroundRewrite> snapshot = runner_.Make({});
  {
    const MutexLock lock(mutex_);
    HF_CHECK(current_save_ == nullptr);
    current_save_ = snapshot.get();
    policy_.RecordStart();
    if (cancelled.load(std::memory_order_relaxed)) snapshot->Cancel();
  }
  Result<RewriteOutcome> outcome = runner_.Run(*snapshot, {});
  if (outcome == RewriteOutcome::kDamaged)
    outcome = MakeError(ErrorCode::kCorruption, "the imported data was damaged on this disk");
  const MutexLock lock(mutex_);
  current_save_ = nullptr;
  return outcome;
}

void SaveScheduler::CancelImportSnapshot() {
  const MutexLock lock(mutex_);
  if (current_save_ != nullptr && core_.importing()) current_save_->Cancel();
}

Status SaveScheduler::Start(bool log_enabled) {
  if (log_enabled) {
    HF_CHECK(core_.log().active() != nullptr);
    const MutexLock lock(mutex_);
    log_enabled_ = true;
  }
  return StartMaintenance();
}

Status SaveScheduler::StartMaintenance() {
  HF_CHECK(!running());
  return StartThread(thread_, [this] { RunMaintenance(); });
}

void SaveScheduler::RunMaintenance() {
  NameThisThread("maintenance");
  while (true) {
    // The disk is queried outside the mutex, so that a stalled disk does not block INFO.
    const auto free_bytes = core_.file_system().FreeBytes(core_.config().Text("dir"));
    const uint64_t longest_log = disk_guard_->LongestLogForHistory();
    Task task = Task::kNone;
    SaveOptions options;
    {
      const MutexLock lock(mutex_);
      task = WaitForTask(free_bytes ? std::optional(*free_bytes) : std::nullopt, longest_log);
      busy_ = task == Task::kSave;
      options = {.turns_log_on = log_enabled_ && core_.log().active() == nullptr,
                 .at_stop = phase_ == Phase::kFinalSaveStarted};
    }
    switch (task) {
      case Task::kNone:
        break;
      case Task::kSave: {
        const bool repairs = directory_.has_tier() && directory_.tier()->repair().HasNewDamage();
        DiskMeter& meter = disk_guard_->limit().meter();
        if (repairs) meter.BeginWork(DiskMeter::Work::kCleaning);
        meter.BeginWork(DiskMeter::Work::kSave);
        RunSave(options);
        meter.EndWork(DiskMeter::Work::kSave);
        if (repairs) meter.EndWork(DiskMeter::Work::kCleaning);
        break;
      }
      case Task::kTurnLogOff:
        runner_.TurnLogOff();
        break;
      case Task::kStop:
        return;
    }
  }
}

bool SaveScheduler::HasUrgentTask() const {
  if (opening_log_ || suspended_) return false;
  const bool log_switched = log_enabled_ != (core_.log().active() != nullptr);
  return Stopping() || save_requested_ || (log_switched && policy_.consecutive_failures() == 0);
}

// Waits for at most one poll interval.
SaveScheduler::Task SaveScheduler::WaitForTask(std::optional<uint64_t> free_bytes,
                                               uint64_t longest_log) {
  HF_CHECK(!busy_);
  std::chrono::milliseconds pause = kMaintenancePollInterval;
  if (core_.idle_detector().is_idle()) {
    // A `save` rule can become due by time alone.
    const bool awaits_rule = !core_.config().SavePoints().empty() &&
                             policy_.HasUnsavedChanges(core_.statistics().Sum().changes);
    pause = awaits_rule ? kIdlePollInterval : IdleDetector::kIdlePause;
  }
  const auto deadline = std::chrono::steady_clock::now() + pause;
  while (!HasUrgentTask() && !std::exchange(polls_now_, false)) {
    if (!changed_.WaitUntil(mutex_, deadline)) break;
  }
  polls_.fetch_add(1, std::memory_order_release);
  if (opening_log_ || suspended_) return Task::kNone;
  if (Stopping()) {
    const bool needs_save = LogNeedsBase() || LacksFiles() || policy_.NeedsSnapshotAtStop();
    if (!needs_save || phase_ == Phase::kFinalSaveStarted) return Task::kStop;
    phase_ = Phase::kFinalSaveStarted;
    requested_by_ = std::max(requested_by_, SaveOrigin::kShutdown);
    return Task::kSave;
  }
  if (!log_enabled_ && core_.log().active() != nullptr) return Task::kTurnLogOff;
  if (!log_enabled_ && !directory_.has_tier()) {
    // If the log was turned off before a requested rewrite began, its waiters get an error.
    if (std::exchange(save_requested_, false)) changed_.NotifyAll();
    requested_by_ = SaveOrigin::kServer;
    return Task::kNone;
  }
  if (save_requested_) return Task::kSave;
  if (policy_.SnapshotDue()) {
    requested_by_ = SaveOrigin::kRule;
    return Task::kSave;
  }
  if (!log_enabled_ || policy_.BackingOff()) return Task::kNone;
  if (!LogNeedsBase() && !policy_.LogTooLong(free_bytes, longest_log)) return Task::kNone;
  requested_by_ = LogNeedsBase() ? SaveOrigin::kLogTurnedOn : SaveOrigin::kLogLength;
  return Task::kSave;
}

// The log is not open yet if it was turned on during another save.
Result<std::unique_ptr<BackgroundRewrite>> SaveScheduler::MakeSave(const SaveOptions& options) {
  if (options.turns_log_on && core_.log().writer() == nullptr)
    HF_TRY_STATUS(directory_.OpenLogAtRunTime());
  HF_TRY_STATUS(directory_.CheckOwnership());
  HF_TRY_STATUS(directory_.RecreateLogDirectory());
  return runner_.Make(options);
}

void SaveScheduler::RunSave(SaveOptions options) {
  SavePolicy::Baseline baseline = SavePolicy::TakeBaseline(core_, directory_);
  bool keeps_all_values = false;
  options.before_cut = [&] {
    if (keeps_all_values || !core_.keyspace().admission().rejects()) return;
    disk_guard_->limit().RejectNewValues();
    baseline = SavePolicy::TakeBaseline(core_, directory_);  // The snapshot has these deletions.
  };
  Result<std::unique_ptr<BackgroundRewrite>> made = MakeSave(options);
  std::unique_ptr<BackgroundRewrite> save = made ? std::move(*made) : nullptr;
  SaveOrigin origin = SaveOrigin::kServer;
  {
    const MutexLock lock(mutex_);
    HF_CHECK(busy_ && !opening_log_ && current_save_ == nullptr);
    save_requested_ = false;
    std::swap(origin, requested_by_);
    keeps_all_values = std::exchange(keeps_all_values_, false) || !IsRoutine(origin);
    current_save_ = save.get();
    ++saves_begun_;
    if (directory_.has_tier()) {
      directory_.catalog()->set_lists_checkpoint(origin == SaveOrigin::kClientSave ||
                                                 options.turns_log_on ||
                                                 policy_.ListsUnrequestedCheckpoint(copies_ > 0));
    }
    policy_.RecordStart();
  }
  disk_guard_->limit().meter().history().PrepareSave();
  core_.Report(LogLevel::kNotice,
               fmt::format("{} started ({})", runner_.Name(), SaveOriginName(origin)));
  const int64_t started_ms = core_.clock().MonotonicMs();
  const Result<RewriteOutcome> outcome =
      made ? runner_.Run(*save, options) : std::unexpected(made.error());
  if (!directory_.has_tier()) core_.log().congested().store(false, std::memory_order_relaxed);
  if (outcome && *outcome == RewriteOutcome::kDone) disk_guard_->limit().NoteSnapshot();
  disk_guard_->limit().meter().history().FinishSave();
  const SaveSize size = save != nullptr ? save->size() : SaveSize();
  const std::string summary =
      fmt::format("{} keys, {} bytes, {:.2f} seconds", size.keys, size.bytes,
                  static_cast<double>(core_.clock().MonotonicMs() - started_ms) / 1000);

  const MutexLock lock(mutex_);
  HF_CHECK(busy_ && current_save_ == save.get());
  busy_ = false;
  current_save_ = nullptr;
  save.reset();  // This closes its files, so that they do not count as used disk space below.
  RecordOutcome(outcome, std::move(baseline), summary);
  // Turning the log off cancels a snapshot, but a request for that snapshot still stands.
  const bool is_still_wanted = outcome == RewriteOutcome::kCancelled && directory_.has_tier() &&
                               origin > SaveOrigin::kLogTurnedOn;
  if (is_still_wanted || outcome == RewriteOutcome::kFlushed ||
      outcome == RewriteOutcome::kDamaged) {
    save_requested_ = true;
    requested_by_ = std::max(requested_by_, origin);
    keeps_all_values_ |= keeps_all_values;
  }
  const bool disk_full = !outcome && outcome.error().code == ErrorCode::kNoSpace;
  if (disk_full) {
    last_save_without_space_ = saves_begun_;
    disk_guard_->NoteLackOfRoom();
  }
  snapshots_fail_.store(policy_.consecutive_failures() > 0 && directory_.has_tier(),
                        std::memory_order_relaxed);
  disk_was_full_.store(disk_full, std::memory_order_relaxed);
  disk_guard_->Follow();
  changed_.NotifyAll();
}

void SaveScheduler::RecordOutcome(const Result<RewriteOutcome>& outcome,
                                  SavePolicy::Baseline baseline, const std::string& summary) {
  if (!outcome) {
    policy_.RecordFailure(LogNeedsBase());
    core_.Report(LogLevel::kWarning,
                 fmt::format("{} failed: {}", runner_.Name(), outcome.error().message));
    return;
  }
  switch (*outcome) {
    case RewriteOutcome::kDone:
      policy_.RecordSuccess(std::move(baseline));
      last_successful_save_ = saves_begun_;
      policy_.set_has_unlisted_data(!directory_.catalog()->lists_checkpoint());
      if (!policy_.has_unlisted_data()) last_save_ms_ = core_.clock().NowMs();
      core_.Report(LogLevel::kNotice,
                   fmt::format("{} finished successfully: {}", runner_.Name(), summary));
      return;
    case RewriteOutcome::kFlushed:
    case RewriteOutcome::kDamaged:
      policy_.RecordAbort();
      if (Stopping()) phase_ = Phase::kStopRequested;  // The final save is repeated too.
      core_.Report(LogLevel::kNotice,
                   fmt::format("{} starts again: {}", runner_.Name(),
                               *outcome == RewriteOutcome::kFlushed ? "the data set was flushed"
                                                                    : "it has met damage"));
      return;
    case RewriteOutcome::kCancelled:
      policy_.RecordAbort();
      core_.Report(LogLevel::kNotice, fmt::format("{} cancelled", runner_.Name()));
      return;
  }
}

// A store without a tier takes no snapshots, but it can rewrite its log.
Status SaveScheduler::CheckCanSave() const {
  if (core_.loading()) return MakeError(ErrorCode::kUnavailable, commands::kLoadingText);
  if (directory_.has_tier() || core_.log().active() != nullptr) return {};
  return MakeError(ErrorCode::kUnsupported,
                   "ERR this store has nowhere to save to: its log is off, and it was started "
                   "without a cold tier (eviction-action drop)");
}

// Returns true if another save is already running or requested.
bool SaveScheduler::RequestSave(SaveOrigin origin) {
  const bool queued = Saving();
  save_requested_ = true;
  requested_by_ = std::max(requested_by_, origin);
  keeps_all_values_ |= !IsRoutine(origin);
  changed_.NotifyAll();
  return queued;
}

Result<std::string> SaveScheduler::RequestBackgroundSave(bool schedule, SaveOrigin origin) {
  HF_TRY_STATUS(CheckCanSave());
  if (!schedule && Saving())
    return MakeError(ErrorCode::kBusy, "ERR Background save already in progress");
  return RequestSave(origin) ? "Background saving scheduled" : "Background saving started";
}

Result<std::string> SaveScheduler::StartRewrite() {
  const MutexLock lock(mutex_);
  HF_TRY_STATUS(CheckCanSave());
  return RequestSave(SaveOrigin::kClientRewrite) ? "Background append only file rewriting scheduled"
                                                 : "Background append only file rewriting started";
}

Result<std::string> SaveScheduler::StartSave(bool schedule, SaveOrigin origin) {
  const MutexLock lock(mutex_);
  return RequestBackgroundSave(schedule, origin);
}

// If the save has to start again, this waits for the new attempt too.
Status SaveScheduler::Save(SaveOrigin origin) {
  const MutexLock lock(mutex_);
  HF_TRY(RequestBackgroundSave(false, origin));
  const uint64_t before = policy_.successes();
  while (!Stopping() && !closing_ && policy_.successes() == before && Saving())
    changed_.Wait(mutex_);
  if (policy_.successes() > before) return {};
  if (closing_) return MakeError(ErrorCode::kUnavailable, kClosing);
  return MakeError(ErrorCode::kIoError, "ERR the snapshot failed: see the server's log");
}

Status SaveScheduler::SaveAfterOthers(SaveOrigin origin) {
  while (true) {
    Status saved = Save(origin);
    if (saved || saved.error().code != ErrorCode::kBusy) return saved;
    const MutexLock lock(mutex_);
    while (!Stopping() && !closing_ && Saving()) changed_.Wait(mutex_);
    if (Stopping() || closing_) return MakeError(ErrorCode::kUnavailable, kClosing);
  }
}

void SaveScheduler::AwaitSaves() {
  const MutexLock lock(mutex_);
  const uint64_t awaited = saves_begun_ + (save_requested_ ? 1 : 0);
  while (!Stopping() && !closing_ && last_successful_save_ < awaited && Saving())
    changed_.Wait(mutex_);
}

void SaveScheduler::PollNow() {
  const MutexLock lock(mutex_);
  polls_now_ = true;
  changed_.NotifyAll();
}

void SaveScheduler::RetryAfterDiskFull() {
  const MutexLock lock(mutex_);
  if (!DiskWasFull() || Saving()) return;
  snapshots_fail_.store(false, std::memory_order_relaxed);
  disk_was_full_.store(false, std::memory_order_relaxed);
  RequestSave(SaveOrigin::kFullDisk);
}

void SaveScheduler::NoteLostFiles(bool saves_now) {
  const MutexLock lock(mutex_);
  if (last_successful_save_ >= save_for_lost_files_) save_for_lost_files_ = saves_begun_ + 1;
  if (saves_now && !Saving() && !policy_.BackingOff()) RequestSave(SaveOrigin::kRepair);
}

bool SaveScheduler::LacksFiles() const {
  return last_successful_save_ < save_for_lost_files_ &&
         policy_.save_at_stop() != SaveAtStop::kNo && CheckCanSave().has_value();
}

Status SaveScheduler::SetLogEnabled(bool enabled) {
  const Status opened = enabled && core_.log().writer() == nullptr ? OpenLog() : Status{};
  const MutexLock lock(mutex_);
  HF_CHECK(!opening_log_ || !busy_);
  opening_log_ = false;
  if (!opened) {
    return MakeError(opened.error().code,
                     fmt::format("Unable to turn on AOF: {}", opened.error().message));
  }
  if (log_enabled_ == enabled) return {};
  log_enabled_ = enabled;
  policy_.ForgetFailures();
  if (!enabled && current_save_ != nullptr) current_save_->Cancel();
  changed_.NotifyAll();
  return {};
}

// The log cannot be opened during a save. This cannot wait for one to finish, because the caller
// may hold locks that a snapshot needs, so it leaves the work to the next save. The caller clears
// `opening_log_` in the same step in which it enables the log.
Status SaveScheduler::OpenLog() {
  if (core_.in_memory())
    return MakeError(ErrorCode::kUnsupported, "the store was opened without a data directory");
  {
    const MutexLock lock(mutex_);
    if (log_enabled_ || busy_) return {};
    opening_log_ = true;
  }
  // A store that persisted nothing has no thread yet. The thread idles until the log is open.
  if (!running()) HF_TRY_STATUS(StartMaintenance());
  return directory_.OpenLogAtRunTime();
}

bool SaveScheduler::TrySuspendSaves() {
  const MutexLock lock(mutex_);
  return !std::exchange(suspended_, true);
}

bool SaveScheduler::SaveIsRunning() const {
  const MutexLock lock(mutex_);
  return busy_;
}

void SaveScheduler::ResumeSaves() {
  const MutexLock lock(mutex_);
  HF_CHECK(suspended_);
  suspended_ = false;
  changed_.NotifyAll();
}

// Whether the log is enabled but does not hold the whole data set yet.
bool SaveScheduler::LogNeedsBase() const {
  return log_enabled_ && (core_.log().active() == nullptr || directory_.catalog()->withheld());
}

bool SaveScheduler::StopWouldLoseChanges() const {
  return LogNeedsBase() || (core_.log().active() == nullptr && policy_.NeedsSnapshotAtStop());
}

bool SaveScheduler::CanSaveAtStop() const {
  const MutexLock lock(mutex_);
  return core_.loading() || CheckCanSave().has_value();
}

bool SaveScheduler::MayHaveUnloggedChanges() const {
  const MutexLock lock(mutex_);
  return LogNeedsBase() || (core_.log().active() == nullptr && directory_.has_tier());
}

void SaveScheduler::SetSaveAtStop(SaveAtStop mode) {
  const MutexLock lock(mutex_);
  policy_.SetSaveAtStop(mode);
}

SaveAtStop SaveScheduler::save_at_stop() const {
  const MutexLock lock(mutex_);
  return policy_.save_at_stop();
}

// The caller has paused writes, but a write that was admitted earlier may still land after the
// snapshot point. The loop then saves again. The result is also true if another thread closes the
// store meanwhile, or turns off the log that had to be completed.
bool SaveScheduler::SaveUnloggedChanges() {
  const MutexLock lock(mutex_);
  while (true) {
    // A save that is already running may lack the latest changes.
    while (!closing_ && Saving()) changed_.Wait(mutex_);
    if (closing_ || !StopWouldLoseChanges()) return true;
    core_.Report(LogLevel::kNotice, "Saving the final snapshot before exiting.");
    const uint64_t before = policy_.successes();
    RequestSave(SaveOrigin::kShutdown);
    while (!closing_ && Saving()) changed_.Wait(mutex_);
    const bool saved = policy_.successes() > before;
    if (!closing_ && !saved && StopWouldLoseChanges()) return false;
  }
}

void SaveScheduler::ReleaseWaiters() {
  {
    const MutexLock lock(mutex_);
    closing_ = true;
  }
  changed_.NotifyAll();
}

Status SaveScheduler::Stop() {
  HF_CHECK(running());
  {
    const MutexLock lock(mutex_);
    HF_CHECK(!Stopping());
    phase_ = Phase::kStopRequested;
    // Only an ordinary log rewrite is cancelled. A log that is being turned on is useless without
    // its base, and a snapshot would only have to be taken again.
    if (current_save_ != nullptr && !LogNeedsBase() && !directory_.has_tier())
      current_save_->Cancel();
    if (aof::LogFront* log = core_.log().writer()) log->AbandonRotations();
  }
  changed_.NotifyAll();
  thread_.join();

  const MutexLock lock(mutex_);
  HF_CHECK(!busy_ && current_save_ == nullptr);
  if (LogNeedsBase())
    return MakeError(ErrorCode::kUnavailable, "the log that was turned on could not be completed");
  if (LacksFiles())
    return MakeError(ErrorCode::kIoError,
                     "files of the data set are missing, and saving it failed");
  if (StopWouldLoseChanges()) {
    return MakeError(ErrorCode::kIoError,
                     "the last snapshot failed: the changes since the previous snapshot are lost");
  }
  return {};
}

// Recovery ignores a log that is being turned on until its base is complete.
std::optional<uint64_t> SaveScheduler::SyncedPosition() const {
  const MutexLock lock(mutex_);
  const aof::LogFront* log = core_.log().active();
  if (log == nullptr || !log_enabled_ || LogNeedsBase()) return std::nullopt;
  return log->synced();
}

SaveScheduler::Mark SaveScheduler::TakeMark() const {
  const MutexLock lock(mutex_);
  const aof::LogFront* log = core_.log().writer();
  return {.log_position = log != nullptr ? log->tail() : 0, .saves_begun = saves_begun_};
}

bool SaveScheduler::IsDurable(const Mark& mark) const {
  const std::optional<uint64_t> synced = SyncedPosition();
  const MutexLock lock(mutex_);
  HF_CHECK(mark.saves_begun <= saves_begun_);
  return (synced && *synced >= mark.log_position) || last_successful_save_ > mark.saves_begun;
}

bool SaveScheduler::RanOutOfSpaceSince(const Mark& mark) const {
  const MutexLock lock(mutex_);
  return last_save_without_space_ > mark.saves_begun;
}

void SaveScheduler::FillFigures(commands::LogFigures& figures) const {
  const uint64_t changes = core_.statistics().Sum().changes;
  const MutexLock lock(mutex_);
  const bool in_progress = current_save_ != nullptr;
  policy_.FillFigures(changes, in_progress, figures);
  figures.enabled = log_enabled_;
  figures.complete = log_enabled_ && !LogNeedsBase();
  figures.save_scheduled = save_requested_ || (busy_ && !in_progress);
  figures.rewrite_in_progress = in_progress;
  figures.rewrite_scheduled = !in_progress && (figures.save_scheduled || LogNeedsBase());
}

bool SaveScheduler::HasUnsavedChanges() const {
  const uint64_t changes = core_.statistics().Sum().changes;
  const MutexLock lock(mutex_);
  return policy_.HasUnsavedChanges(changes);
}

void SaveScheduler::NoteUnlistedData() {
  const MutexLock lock(mutex_);
  policy_.set_has_unlisted_data(true);
}

bool SaveScheduler::HasUnlistedData() const {
  const MutexLock lock(mutex_);
  return policy_.has_unlisted_data();
}

bool SaveScheduler::LastSaveFailed() const {
  const MutexLock lock(mutex_);
  return policy_.consecutive_failures() > 0;
}

}  // namespace holdfast
