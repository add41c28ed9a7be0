#include "engine/persistence/save/backup.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <system_error>
#include <thread>

#include "aof/format/manifest.h"
#include "aof/read/log_recovery.h"
#include "aof/write/reserve_file.h"
#include "engine/commands/persistence.h"
#include "engine/core/core.h"
#include "engine/core/primary_position.h"
#include "engine/execution/library_keeper.h"
#include "engine/keyspace/locked_shards.h"
#include "engine/persistence/directory/data_directory.h"
#include "engine/persistence/directory/log_catalog.h"
#include "engine/persistence/directory/temporary_places.h"
#include "engine/persistence/disk/disk_limit.h"
#include "engine/persistence/disk/disk_meter.h"
#include "engine/persistence/save/base_writer.h"
#include "engine/persistence/save/save_scheduler.h"
#include "engine/persistence/save/walk_progress.h"
#include "engine/support/at_scope_exit.h"
#include "engine/tier/cold_tier.h"
#include "engine/tier/tier_repair.h"
#include "holdfast/check.h"
#include "snapshot/checkpoint/backup.h"
#include "snapshot/checkpoint/checkpoint.h"
#include "snapshot/checkpoint/position_file.h"

namespace holdfast {
namespace {

Status RefuseIncompleteBackup(const std::string& position_note) {
  if (!ParseNote(position_note).value_or(PrimaryPosition()).incomplete) return {};
  return MakeError(ErrorCode::kUnavailable,
                   "the data is incomplete, because a full synchronization is replacing it: "
                   "repeat the backup when that has finished");
}

// Returns the size of the files in a directory that have no other link.
uint64_t UnsharedBytesBelow(const std::string& directory) {
  uint64_t bytes = 0;
  std::error_code failed;
  for (std::filesystem::recursive_directory_iterator entry(directory, failed), end;
       !failed && entry != end; entry.increment(failed)) {
    std::error_code unknown;
    const uint64_t size = entry->file_size(unknown);
    if (!unknown && entry->hard_link_count(unknown) == 1) bytes += size;
  }
  return bytes;
}

}  // namespace

Backup::Backup(Core& core, const DataDirectory& directory, SaveScheduler& scheduler,
               DiskLimit& disk)
    : core_(core),
      directory_(directory),
      scheduler_(scheduler),
      disk_(disk),
      progress_(core.clock(), core.logger()) {}

Status Backup::Run(std::string_view target, bool partial) {
  if (!directory_.has_tier() && core_.role() != nullptr)
    return MakeError(ErrorCode::kUnsupported, "ERR a node without a cold tier has no backups");
  if (core_.loading()) return MakeError(ErrorCode::kUnavailable, commands::kLoadingText);
  while (target.size() > 1 && target.ends_with('/')) target.remove_suffix(1);
  const std::string path(target);
  HF_TRY_STATUS(CheckTarget(path));
  if (running_.exchange(true)) return MakeError(ErrorCode::kBusy, "ERR a backup is in progress");
  const AtScopeExit finish([this] { running_ = false; });
  core_.Report(LogLevel::kNotice, fmt::format("Backup to {} started", path));
  const ProgressMeter::Task task(progress_, "Backup to " + path, ProgressUnit::kShare);
  Status copied = SaveAndCopy(path, partial);
  // The copy is verified, so it may be the first to meet damage. The next snapshot repairs that.
  if (!copied && copied.error().code == ErrorCode::kCorruption && directory_.has_tier()) {
    directory_.tier()->repair().NoteFailure(copied.error());
    if (core_.role() == nullptr) copied = SaveAndCopy(path, partial);
  }
  RecordOutcome(copied.has_value(), progress_.Read().elapsed_ms / 1000);
  core_.Report(copied ? LogLevel::kNotice : LogLevel::kWarning,
               copied ? fmt::format("Backup to {} finished successfully", path)
                      : fmt::format("Backup to {} failed: {}", path, copied.error().message));
  if (copied || copied.error().message.starts_with("ERR ")) return copied;
  return MakeError(copied.error().code, "ERR " + copied.error().message);
}

void Backup::RecordOutcome(bool succeeded, int64_t seconds) {
  const UnixMs now_ms = core_.clock().NowMs();
  const MutexLock lock(mutex_);
  history_.last_ok = succeeded;
  history_.last_seconds = seconds;
  ++(succeeded ? history_.successes : history_.failures);
  if (succeeded) history_.last_success_ms = now_ms;
}

// The meter is read first, so that a backup that is shown as finished has its outcome recorded.
commands::BackupFigures Backup::Figures() const {
  const ProgressMeter::Reading current = progress_.Read();
  const MutexLock lock(mutex_);
  commands::BackupFigures figures = history_;
  figures.in_progress = current.running;
  if (current.running) figures.current_seconds = current.elapsed_ms / 1000;
  if (current.seconds_left) figures.seconds_left = static_cast<int64_t>(*current.seconds_left);
  if (current.total > 0) {
    figures.current_percent =
        100 * static_cast<double>(current.done) / static_cast<double>(current.total);
  }
  return figures;
}

Status Backup::CheckTarget(const std::string& target) const {
  const auto invalid = [](const char* reply) {
    return MakeError(ErrorCode::kInvalidArgument, reply);
  };
  if (!target.starts_with('/')) return invalid("ERR BACKUP TO needs an absolute path");
  if (target.contains('\0')) return invalid("ERR the backup path must not contain a NUL byte");
  if (target.contains("/../") || target.ends_with("/.."))
    return invalid("ERR BACKUP TO needs a path without '..'");
  // A start removes files that it does not know from the data directory.
  if (!core_.in_memory() && directory_.Contains(target))
    return invalid("ERR BACKUP TO: the target is in the data directory itself");
  return RefuseTemporaryBackup(core_.parts(), target);
}

// The links take no space at first, but they keep every table that the store replaces later.
Status Backup::CheckRoom(const std::string& target) const {
  const auto ours = aof::VolumeOf(directory_.LogDirectory());
  const auto theirs = aof::VolumeOf(target);
  if (!ours || !theirs || ours->device != theirs->device) return {};
  const DiskUsage usage = disk_.meter().usage();
  const uint64_t bytes = usage.tier + usage.pending;
  HF_TRY(disk_.CheckRoomBesideStore(bytes - std::min(bytes, UnsharedBytesBelow(target)),
                                    "the backup"));
  return {};
}

// A full synchronization may begin between the admission of the command and the snapshot point.
Status Backup::CheckWhole(const std::string& checkpoint) const {
  FileSystem& files = core_.file_system();
  const snapshot::CheckpointMetadata metadata =
      HF_TRY(snapshot::ReadCheckpoint(files, checkpoint, snapshot::TableChecks::kNone));
  return RefuseIncompleteBackup(HF_TRY(snapshot::ReadPosition(files, checkpoint, metadata)));
}

Status Backup::CheckNotClosing() const {
  if (!scheduler_.closing().load()) return {};
  return MakeError(ErrorCode::kUnavailable, snapshot::kBackupCancelled);
}

// A keyspace allows only one walk at a time, and a log rewrite is one too.
Result<uint64_t> Backup::WriteBase(const std::string& path) {
  const auto pause = [this] {
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
    return CheckNotClosing();
  };
  while (!scheduler_.TrySuspendSaves()) HF_TRY_STATUS(pause());
  const AtScopeExit resume([this] { scheduler_.ResumeSaves(); });
  while (scheduler_.SaveIsRunning()) HF_TRY_STATUS(pause());
  const uint64_t id = core_.random().NextRandom();
  while (!HF_TRY(TryWriteBase(path, id))) HF_TRY_STATUS(CheckNotClosing());
  return id;
}

// Returns false if a flush has ended the walk.
Result<bool> Backup::TryWriteBase(const std::string& path, uint64_t id) {
  HF_CHECK(libraries_ != nullptr && !directory_.has_tier());
  keyspace::Keyspace& keyspace = core_.keyspace();
  const AtScopeExit release_writers([this] { core_.log().congested().store(false); });
  BaseWriter base(core_.file_system(), core_.clock(), id, core_.log().congested(), keyspace.seed());
  HF_TRY_STATUS(base.Create(path));
  keyspace::CutWalk walk(keyspace, base);
  WalkProgress walked(keyspace, progress_);
  {
    keyspace::LockedShards all_shards(keyspace);
    const auto script_lock = keyspace.LockWhole(all_shards);
    HF_TRY_STATUS(RefuseIncompleteBackup(core_.position().Note()));
    base.AddLibraries(libraries_->Codes());
    walk.Begin(all_shards);
    walked.CountKeys();
  }
  while (walk.Step()) {
    walked.Update();
    HF_TRY_STATUS(CheckNotClosing());
    HF_TRY_STATUS(base.Drain(false));
  }
  if (walk.aborted()) return false;
  HF_TRY_STATUS(base.Finish(0, 0));
  return true;
}

// The target is opened first, so that an unusable one costs no snapshot. The checkpoint is pinned,
// so that a newer snapshot does not remove it during the copy.
Status Backup::SaveAndCopy(const std::string& target, bool partial) {
  const auto on_progress = [this](uint64_t done, uint64_t total) {
    progress_.SetTotal(total);
    progress_.Update(done);
  };
  const auto backup =
      HF_TRY(snapshot::BeginBackup(core_.file_system(),
                                   {.hash_key = directory_.HashKey(),
                                    .append_dirname = core_.config().Text("appenddirname"),
                                    .append_filename = core_.config().Text("appendfilename"),
                                    .lock_name = std::string(DataDirectory::kLockName),
                                    .partial = partial},
                                   target, on_progress));
  if (!directory_.has_tier()) {
    return backup->TakeBase([this](const std::string& path) { return WriteBase(path); },
                            scheduler_.closing());
  }
  HF_TRY_STATUS(CheckRoom(target));
  HF_TRY_STATUS(scheduler_.SaveAfterOthers(SaveOrigin::kBackup));
  LogCatalog* catalog = directory_.catalog();
  HF_CHECK(catalog != nullptr);
  const auto checkpoint = catalog->PinNewestCheckpoint();
  HF_CHECK(checkpoint.has_value());
  const std::string path = aof::JoinPath(directory_.LogDirectory(), checkpoint->name);
  Status copied = CheckWhole(path);
  if (copied) copied = backup->Take(path, checkpoint->id, scheduler_.closing());
  catalog->Unpin(checkpoint->name);
  return copied;
}

}  // namespace holdfast
