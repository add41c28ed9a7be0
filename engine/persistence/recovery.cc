#include "engine/persistence/recovery.h"

#include <fmt/core.h>

#include <cstddef>
#include <span>
#include <utility>
#include <vector>

#include "aof/format/manifest.h"
#include "aof/write/log_writer.h"
#include "engine/config/storage_rules.h"
#include "engine/core/cluster_role.h"
#include "engine/core/core.h"
#include "engine/core/primary_position.h"
#include "engine/core/settings_keeper.h"
#include "engine/execution/execution.h"
#include "engine/execution/library_keeper.h"
#include "engine/keyspace/cut_walk.h"
#include "engine/keyspace/locked_shards.h"
#include "engine/persistence/directory/data_directory.h"
#include "engine/persistence/directory/group_data.h"
#include "engine/persistence/directory/log_catalog.h"
#include "engine/persistence/directory/start_findings.h"
#include "engine/persistence/directory/unread_data.h"
#include "engine/persistence/save/base_writer.h"
#include "engine/persistence/save/log_rewrite.h"
#include "engine/persistence/save/save_scheduler.h"
#include "engine/persistence/save/walk_progress.h"
#include "engine/persistence/sync_file.h"
#include "holdfast/check.h"
#include "snapshot/checkpoint/checkpoint.h"
#include "snapshot/checkpoint/checkpoint_reader.h"
#include "snapshot/checkpoint/library_file.h"
#include "snapshot/checkpoint/map_file.h"
#include "snapshot/checkpoint/position_file.h"
#include "snapshot/checkpoint/settings_file.h"
#include "snapshot/checkpoint/text_file.h"

namespace holdfast {
namespace {

constexpr char kImportCancelled[] = "cancelled: the import was not finished";
// The replay of a smaller log is not announced.
constexpr uint64_t kLargeLogBytes = uint64_t{1} << 20;

uint64_t KeysInCheckpoint(const std::optional<snapshot::RecoveryPoint>& point) {
  if (!point) return 0;
  uint64_t keys = 0;
  for (const snapshot::CheckpointDatabase& database : point->metadata.databases)
    for (const snapshot::CheckpointCounts& count : database.shards) keys += count.keys;
  return keys;
}

uint64_t KeysInKeyspace(keyspace::Keyspace& keyspace) {
  keyspace::LockedShards locks(keyspace);
  uint64_t keys = 0;
  for (int i = 0; i < keyspace.databases(); ++i) {
    const auto exact = keyspace.exact_counts().SettleSize(locks, i);
    keys += exact ? exact->keys : keyspace.SizeOf(locks, i).keys;
  }
  return keys;
}

// The count can be too high while keys are on disk, but an exact one might have to read them.
bool SurelyHasNoKeys(keyspace::Keyspace& keyspace) {
  keyspace::LockedShards locks(keyspace);
  for (int i = 0; i < keyspace.databases(); ++i) {
    if (keyspace.SizeOf(locks, i).keys > 0) return false;
  }
  return true;
}

// A directory without a data set was checked before anything in it was changed.
Status CheckForUnreadData(Core& core, const DataDirectory& directory, bool imported,
                          uint64_t commands) {
  const aof::LogLocation& location = *directory.location();
  const bool began_empty =
      !imported && commands == 0 && KeysInCheckpoint(directory.recovery_point()) == 0;
  HF_TRY_STATUS(CheckForMovedFile(core, location, began_empty));
  if ((!location.checkpoint && location.sources.empty()) || !SurelyHasNoKeys(core.keyspace()))
    return {};
  return CheckEmptyStart(core, &location,
                         commands > 0 || location.checkpoint || location.manifest.base);
}

aof::PreambleOpener PreamblesOfStore(Core& core, snapshot::RdbReadOptions options = {}) {
  options.skips_unsupported_types = core.config().Bool("skip-unsupported-types");
  return snapshot::RdbPreambles(options);
}

}  // namespace

Recovery::Recovery(Core& core, DataDirectory& directory, SaveScheduler& scheduler)
    : core_(core),
      directory_(directory),
      scheduler_(scheduler),
      read_meter_(core.clock(), core.logger()),
      write_meter_(core.clock(), core.logger()) {}

Status Recovery::Prepare() {
  HF_CHECK(!import_ && !directory_.has_tier());
  HF_TRY_STATUS(FindImport());
  const aof::LogLocation* location = directory_.location();
  if (location != nullptr && !location->has_manifest && (import_ || !location->sources.empty()) &&
      (config::KeepsTier(core_.config()) || directory_.recovery_point()))
    MarkFirstLoad(core_, *location);
  // These are set now because clients can ask for the progress before Run begins.
  started_ms_ = core_.clock().NowMs();
  started_ns_ = core_.clock().MonotonicNs();
  total_bytes_ = BytesToLoad();
  return {};
}

// A manifest that lists no files is not a data set. A crash during an import leaves one behind.
Status Recovery::FindImport() {
  if (core_.role() != nullptr) return {};  // A node gets its data only from its cluster.
  // An in-memory store must not pick up a dump from the current directory.
  if (core_.in_memory() && core_.config().Text("import").empty()) return {};
  const aof::LogLocation* location = directory_.location();
  const bool has_log = location != nullptr && (location->checkpoint || !location->sources.empty());
  if (!has_log && !core_.config().Text("import").empty())
    core_.failures().set_source(DataSource::kImport);
  import_ = HF_TRY(FindInitialData(core_.file_system(), core_.config(), has_log, core_.failures()));
  HF_CHECK(!import_ || !has_log);
  if (import_ && import_->checkpoint) HF_TRY_STATUS(UseImportedCheckpoint());
  const std::string name = core_.config().Text("dbfilename");
  if (!has_log || name.empty()) return {};
  const std::string dump = aof::JoinPath(core_.config().Text("dir"), name);
  if (!HF_TRY(core_.file_system().Exists(dump))) return {};
  if (directory_.has_redis_log() && !core_.config().Bool("appendonly")) {
    return MakeError(
        ErrorCode::kInvalidArgument,
        fmt::format("{} is next to a log that Redis wrote. With 'appendonly no', Redis would load "
                    "the dump, which may be newer: move one of the two away, or set 'appendonly "
                    "yes' to load the log",
                    dump));
  }
  return {};
}

// The store opens the checkpoint in place, as it would open its own.
Status Recovery::UseImportedCheckpoint() {
  if (directory_.catalog() == nullptr) {
    return core_.failures().Refuse(
        ErrorCode::kUnsupported,
        fmt::format("import {}: a checkpoint can only be imported by a store that keeps its data: "
                    "it needs a data directory, and a log, a cold tier or 'save' rules",
                    import_->path),
        FailureCause::kRefusalWithAdvice);
  }
  if (directory_.Contains(import_->checkpoint->checkpoint)) {
    return MakeError(ErrorCode::kInvalidArgument,
                     fmt::format("import {}: the checkpoint is in the data directory itself; move "
                                 "it away, or use another dir",
                                 import_->path));
  }
  directory_.UseImportedCheckpoint(*std::move(import_->checkpoint));
  core_.Report(LogLevel::kNotice,
               fmt::format("Importing the checkpoint {}: its tables are hard-linked, or copied if "
                           "they are on another file system",
                           directory_.recovery_point()->checkpoint));
  return {};
}

// This is only for the progress in INFO. An unreadable file counts as empty, and the replay reports
// the error later.
uint64_t Recovery::BytesToLoad() const {
  std::span<const aof::LogSource> sources;
  if (import_) {
    sources = import_->sources;
  } else if (directory_.location() != nullptr) {
    sources = directory_.location()->sources;
  }
  uint64_t bytes = 0;
  for (const aof::LogSource& source : sources) {
    const auto file = core_.file_system().Open(source.path, {});
    if (!file) continue;
    if (const Result<uint64_t> size = (*file)->Size()) bytes += *size;
  }
  return bytes;
}

void Recovery::Attach(Execution& execution) {
  HF_CHECK(execution_ == nullptr);
  execution_ = &execution;
}

Status Recovery::Run() {
  HF_CHECK(core_.loading() && execution_ != nullptr);
  aof::LogEnd end;
  const bool imported = import_.has_value();
  if (directory_.recovery_point()) {
    HF_TRY_STATUS(LoadLibraries());
    HF_TRY_STATUS(LoadPosition());
  }
  HF_TRY_STATUS(LoadSharedSettings());
  const std::optional<snapshot::RecoveryPoint>& point = directory_.recovery_point();
  bool must_save = false;
  if (point && snapshot::ListsTextFile(point->metadata, snapshot::kMapFile))
    must_save = HF_TRY(LoadGroupMap(*execution_, point->checkpoint));
  if (core_.role() != nullptr) return AttachToNode();
  if (imported) HF_TRY_STATUS(Import(end));
  const bool has_files = directory_.catalog() != nullptr;
  if (!imported && !core_.in_memory() && (!has_files || directory_.is_private()))
    HF_TRY_STATUS(CheckEmptyStart(core_, nullptr, /*is_emptied=*/false));
  if (!has_files) return {};
  end.next_frame = directory_.FirstFrame();
  if (!directory_.location()->sources.empty()) HF_TRY_STATUS(ReplayAndTruncate(end));
  HF_TRY_STATUS(CheckForUnreadData(core_, directory_, imported,
                                   progress_.commands.load(std::memory_order_relaxed)));
  HF_TRY_STATUS(directory_.FinishRecovery());
  const bool log_enabled = core_.config().Bool("appendonly");
  if (log_enabled) HF_TRY_STATUS(directory_.OpenLog(end));
  if (must_save && !imported) HF_TRY_STATUS(ReplaceCheckpointOfGroup());
  HF_TRY_STATUS(scheduler_.Start(log_enabled));
  if (!imported) ReportLoaded();  // An import has already reported what it loaded.
  return {};
}

// The store begins at its checkpoint. The node applies what the cluster has committed since.
Status Recovery::AttachToNode() {
  if (directory_.catalog() != nullptr) HF_TRY_STATUS(directory_.FinishRecovery());
  directory_.UseLog(core_.role()->log());
  if (directory_.catalog() == nullptr) return {};
  return scheduler_.Start(/*log_enabled=*/true);
}

// The checkpoint's function libraries are loaded before the log, which may change them.
Status Recovery::LoadLibraries() {
  const snapshot::RecoveryPoint& point = *directory_.recovery_point();
  const std::vector<std::string> codes =
      HF_TRY(snapshot::ReadLibraries(core_.file_system(), point.checkpoint, point.metadata));
  return execution_->libraries().TakeOver(codes);
}

Status Recovery::LoadPosition() {
  const snapshot::RecoveryPoint& point = *directory_.recovery_point();
  const std::string note =
      HF_TRY(snapshot::ReadPosition(core_.file_system(), point.checkpoint, point.metadata));
  if (note.empty()) return {};
  if (!ParseNote(note)) {
    return MakeError(ErrorCode::kUnsupported,
                     fmt::format("checkpoint {}: its file {} has an unknown format",
                                 point.checkpoint, snapshot::kPositionFile));
  }
  const std::string_view command[] = {kNoteCommand, note};
  core_.position().Observe(command);
  return {};
}

Status Recovery::LoadSharedSettings() {
  const std::optional<snapshot::RecoveryPoint>& point = directory_.recovery_point();
  if (!point) return core_.settings().Start({});
  Status started = core_.settings().Start(HF_TRY(
      snapshot::ReadSharedSettings(core_.file_system(), point->checkpoint, point->metadata)));
  if (!started)
    started.error().message.insert(0, fmt::format("checkpoint {}: ", point->checkpoint));
  return started;
}

// See LoadGroupMap. No client can write yet, as during an import.
Status Recovery::ReplaceCheckpointOfGroup() {
  core_.set_importing(true);
  const Result<std::string> saved = PersistAsCheckpoint();
  core_.set_importing(false);
  if (!saved) return std::unexpected(saved.error());
  return {};
}

Status Recovery::Replay(aof::LogReader& reader, std::string task_name) {
  const ProgressMeter::Task task(read_meter_, std::move(task_name), ProgressUnit::kBytes,
                                 total_bytes_.load(std::memory_order_relaxed));
  const Status replayed = ReplayLog(
      *execution_, reader, {.workers = core_.parts().replay_workers, .progress = &progress_});
  if (replayed) return {};
  return std::unexpected(
      RefusalOfReplay(core_, replayed.error(), reader, directory_.recovery_point().has_value()));
}

Status Recovery::ReplayAndTruncate(aof::LogEnd& end) {
  HF_CHECK(directory_.writer() == nullptr);
  FileSystem& files = core_.file_system();
  const aof::LogLocation& location = *directory_.location();
  aof::LogReader reader(files, location.sources,
                        {.first_frame = directory_.FirstFrame(),
                         .open_preamble = PreamblesOfStore(core_, {.counts = &rdb_counts_})});
  const int64_t started_ns = core_.clock().MonotonicNs();
  if (const uint64_t bytes = total_bytes_.load(std::memory_order_relaxed);
      bytes >= kLargeLogBytes) {
    core_.Report(LogLevel::kNotice,
                 fmt::format("Replaying {} MiB of log from {}", bytes >> 20, location.directory));
  }
  HF_TRY_STATUS(Replay(reader, "Replaying the log"));
  scheduler_.RecordReplay(progress_.commands.load(std::memory_order_relaxed),
                          progress_.bytes.load(std::memory_order_relaxed),
                          core_.clock().MonotonicNs() - started_ns);
  HF_TRY_STATUS(CheckVerdict(reader, "; the log is truncated there"));
  WarnIfClockIsBehind();
  end = HF_TRY(aof::CutTornEnd(files, reader));
  for (const std::string& side_file : end.side_files)
    core_.Report(LogLevel::kWarning, "The truncated part of the log is kept in " + side_file);
  for (const size_t source : end.to_list) {
    HF_CHECK(source < location.sources.size());
    const std::string& path = location.sources[source].path;
    HF_TRY_STATUS(
        directory_.catalog()->List(path.substr(path.rfind('/') + 1), reader.states()[source].id));
  }
  return {};
}

// Returns ok if the log is intact, or if it has a torn tail that may be dropped.
Status Recovery::CheckVerdict(const aof::LogReader& reader, std::string_view torn_tail_note) {
  for (size_t i = 0; i < reader.states().size(); ++i) {
    const std::string& preamble = reader.states()[i].preamble;
    if (preamble.contains("warning: "))
      core_.Report(LogLevel::kWarning, fmt::format("{}: {}", reader.sources()[i].path, preamble));
  }
  const aof::LogVerdict& verdict = reader.verdict();
  if (verdict.kind == aof::LogVerdict::Kind::kDamage) {
    if (HF_TRY(MayCutDamagedEnd(core_, reader, torn_tail_note))) return {};
    return std::unexpected(RefusalOfDamage(core_, reader, directory_.recovery_point().has_value()));
  }
  if (verdict.kind == aof::LogVerdict::Kind::kSound) return {};
  if (!core_.config().Bool("aof-load-truncated")) {
    return MakeError(ErrorCode::kCorruption,
                     verdict.Text() + " (aof-load-truncated is off, so the log is left as it is)");
  }
  core_.Report(LogLevel::kWarning, fmt::format("{}{}", verdict.Text(), torn_tail_note));
  return {};
}

// Expiry times are wall-clock times, so keys live too long if the clock has been set back.
void Recovery::WarnIfClockIsBehind() {
  constexpr int64_t kMsPerSecond = 1000;
  const int64_t newest_ms = progress_.newest_ms.load(std::memory_order_relaxed);
  const int64_t behind_ms = newest_ms - core_.clock().NowMs();
  if (behind_ms < kMsPerSecond) return;
  core_.Report(LogLevel::kWarning,
               fmt::format("the clock is {} s behind the newest record of the log: keys with a "
                           "time to live will expire late",
                           behind_ms / kMsPerSecond));
}

void Recovery::ReportLoaded() {
  const uint64_t commands = progress_.commands.load(std::memory_order_relaxed);
  if (!directory_.recovery_point() && commands == 0) return;
  const uint64_t keys = KeysInCheckpoint(directory_.recovery_point());
  const int64_t took_ms = (core_.clock().MonotonicNs() - started_ns_) / 1'000'000;
  core_.Report(LogLevel::kNotice,
               fmt::format("DB loaded: {} keys from the checkpoint and {} commands from the log in "
                           "{}.{:03} seconds",
                           keys, commands, took_ms / 1000, took_ms % 1000));
}

Status Recovery::Import(aof::LogEnd& end) {
  HF_CHECK(import_ && !core_.importing());
  core_.set_importing(true);
  Status imported = LoadImport();
  // Without persistence, `dbfilename` stays the data set until a client saves.
  const bool persists =
      config::PersistsByItself(core_.config()) || !core_.config().Text("import").empty();
  if (!persists) scheduler_.NoteUnlistedData();
  if (imported && persists && directory_.catalog() != nullptr) imported = PersistImport(end);
  core_.set_importing(false);
  import_.reset();
  return imported;
}

// Loads the data into memory, and into the tier if memory runs short. The source is not modified.
Status Recovery::LoadImport() {
  core_.Report(LogLevel::kNotice, fmt::format("Loading the initial data from {}", import_->path));
  const int64_t started_ns = core_.clock().MonotonicNs();
  if (directory_.recovery_point()) {
    HF_TRY_STATUS(
        core_.failures().Note(VerifyImportedCheckpoint(), FailureCause::kDamagedCheckpoint));
  }
  if (!import_->sources.empty()) HF_TRY_STATUS(ReplayImportedLog());
  if (core_.position().Get().position.incomplete) {
    return MakeError(ErrorCode::kInvalidArgument,
                     fmt::format("import {}: it holds only a part of a full synchronization with a "
                                 "primary; if its directory has a file {}, import that file",
                                 import_->path, SyncFile::kName));
  }
  core_.position().Set({});  // The new store follows no primary until it is told to.
  core_.Report(LogLevel::kNotice,
               fmt::format("Loaded {} keys from {} in {:.3f} seconds ({} more had expired)",
                           KeysInKeyspace(core_.keyspace()), import_->path,
                           static_cast<double>(core_.clock().MonotonicNs() - started_ns) / 1e9,
                           rdb_counts_.expired.load(std::memory_order_relaxed)));
  return {};
}

// The whole checkpoint is verified, because the user may delete it after the import. INFO shows the
// progress of this step first, and then starts again from zero for the log.
Status Recovery::VerifyImportedCheckpoint() {
  const ProgressMeter::Task task(read_meter_, "Verifying the imported checkpoint",
                                 ProgressUnit::kShare);
  const auto on_progress = [this](uint64_t done_bytes, uint64_t all_bytes) -> Status {
    read_meter_.SetTotal(all_bytes);
    total_bytes_.store(all_bytes, std::memory_order_relaxed);
    progress_.bytes.store(done_bytes, std::memory_order_relaxed);
    if (!progress_.cancelled.load(std::memory_order_relaxed)) return {};
    return MakeError(ErrorCode::kUnavailable, kImportCancelled);
  };
  HF_TRY_STATUS(snapshot::VerifyDataSet(core_.file_system(),
                                        directory_.recovery_point()->checkpoint, on_progress));
  return on_progress(0, BytesToLoad());
}

Status Recovery::ReplayImportedLog() {
  aof::LogReader reader(
      core_.file_system(), import_->sources,
      {.first_frame = directory_.FirstFrame(),
       .open_preamble = PreamblesOfStore(
           core_, {.drop_expired_at_ms = core_.clock().NowMs(), .counts = &rdb_counts_})});
  HF_TRY_STATUS(Replay(reader, "Importing " + import_->path));
  HF_TRY_STATUS(CheckVerdict(reader, "; the rest of the log is not imported"));
  WarnIfClockIsBehind();
  return {};
}

// Writes the checkpoint or the base that the store's own log will follow.
Status Recovery::PersistImport(aof::LogEnd& end) {
  // The manifest comes first, because a base without one would look like the remains of a lost log.
  HF_TRY_STATUS(directory_.catalog()->Write());
  HF_CHECK(end.next_frame == 1 && !end.source);
  const std::string name =
      HF_TRY(directory_.has_tier() ? PersistAsCheckpoint() : PersistAsBase(end));
  // An import happens once, so CONFIG REWRITE must not put it into the configuration file.
  const std::string nothing[] = {""};
  HF_CHECK(core_.config().SetAtStart("import", nothing));
  if (directory_.recovery_point()) HF_TRY_STATUS(directory_.UseOwnCheckpoint());
  core_.Report(LogLevel::kNotice,
               fmt::format("{} is written; {} is not needed any more", name, import_->path));
  return {};
}

Result<std::string> Recovery::PersistAsCheckpoint() {
  const RewriteOutcome outcome = HF_TRY(scheduler_.RunImportSnapshot(progress_.cancelled));
  if (outcome == RewriteOutcome::kCancelled)
    return MakeError(ErrorCode::kUnavailable, kImportCancelled);
  HF_CHECK(outcome == RewriteOutcome::kDone);  // No client can flush while the store is loading.
  return directory_.catalog()->manifest().checkpoints.back().name;
}

Result<std::string> Recovery::PersistAsBase(aof::LogEnd& end) {
  FileSystem& files = core_.file_system();
  LogCatalog& catalog = *directory_.catalog();
  const std::string directory = directory_.LogDirectory();
  BaseWriter base(files, core_.clock(), core_.random().NextRandom(), core_.log().congested(),
                  core_.keyspace().seed());
  const std::string temporary =
      aof::JoinPath(directory, "temp-" + core_.config().Text("appendfilename") + ".import");
  const ProgressMeter::Task task(write_meter_, "Saving the imported data", ProgressUnit::kKeys);
  HF_TRY_STATUS(base.Create(temporary));
  HF_TRY_STATUS(WriteKeyspace(base));
  HF_TRY_STATUS(base.Finish(0, 0));
  std::string name = catalog.NextBaseName();
  HF_TRY_STATUS(files.Rename(temporary, aof::JoinPath(directory, name)));
  HF_TRY_STATUS(files.SyncDirectory(directory));
  HF_TRY_STATUS(catalog.SetFirstBase(name, base.file_id()));
  end.log_bytes = base.bytes();
  return name;
}

// The keyspace does not change during the walk, because the store is still loading.
Status Recovery::WriteKeyspace(BaseWriter& base) {
  HF_CHECK(core_.loading());
  keyspace::CutWalk walk(core_.keyspace(), base);
  WalkProgress walked(core_.keyspace(), write_meter_);
  {
    keyspace::LockedShards all_shards(core_.keyspace());
    all_shards.LockGate();
    base.AddLibraries(execution_->libraries().Codes());
    walk.Begin(all_shards);
    walked.CountKeys();
  }
  while (walk.Step()) {
    walked.Update();
    if (progress_.cancelled.load(std::memory_order_relaxed))
      return MakeError(ErrorCode::kUnavailable, kImportCancelled);
    HF_TRY_STATUS(base.Drain(false));
  }
  HF_CHECK(!walk.aborted());
  return {};
}

void Recovery::Cancel() {
  progress_.cancelled.store(true, std::memory_order_relaxed);
  scheduler_.CancelImportSnapshot();
}

commands::LoadFigures Recovery::Progress() const {
  const int64_t elapsed_ns =
      core_.clock().MonotonicNs() - started_ns_.load(std::memory_order_relaxed);
  return {.loading = core_.loading(),
          .started_ms = started_ms_.load(std::memory_order_relaxed),
          .elapsed_seconds = elapsed_ns / 1'000'000'000,
          .total_bytes = total_bytes_.load(std::memory_order_relaxed),
          .loaded_bytes = progress_.bytes.load(std::memory_order_relaxed),
          .rdb_keys = rdb_counts_.loaded.load(std::memory_order_relaxed),
          .rdb_keys_expired = rdb_counts_.expired.load(std::memory_order_relaxed),
          .seconds_left = read_meter_.Read().seconds_left};
}

void Recovery::ReportProgress() {
  if (!core_.loading()) return;
  read_meter_.Update(progress_.bytes.load(std::memory_order_relaxed));
  write_meter_.Tick();
}

Status Recovery::VerifyLog(const aof::LogLocation& location) {
  aof::LogReader reader(core_.file_system(), location.sources,
                        {.open_preamble = PreamblesOfStore(core_)});
  aof::LogBatch batch;
  while (HF_TRY(reader.Next(batch))) continue;
  if (reader.verdict().kind == aof::LogVerdict::Kind::kSound) return {};
  return MakeError(ErrorCode::kCorruption, reader.verdict().Text());
}

Status Recovery::ReloadLog() {
  HF_CHECK(!directory_.has_tier() && !core_.loading());
  if (core_.log().active() == nullptr || directory_.catalog()->withheld())
    return MakeError(ErrorCode::kUnavailable, "ERR there is no log to load from");
  keyspace::Keyspace& keyspace = core_.keyspace();
  keyspace::LockedShards all_shards(keyspace);
  const auto script_lock = keyspace.LockWhole(all_shards);
  aof::LogWriter& writer = *directory_.writer();
  HF_TRY_STATUS(writer.WaitFor(writer.tail()));
  const aof::LogLocation location = HF_TRY(directory_.Locate());
  HF_TRY_STATUS(VerifyLog(location));
  for (int i = 0; i < keyspace.databases(); ++i) keyspace.Flush(all_shards, i, false);
  execution_->libraries().Flush();
  aof::LogReader reader(core_.file_system(), location.sources,
                        {.open_preamble = PreamblesOfStore(core_)});
  Status replayed = ReplayLogUnderGate(*execution_, reader);
  if (replayed && reader.verdict().kind != aof::LogVerdict::Kind::kSound)
    replayed = MakeError(ErrorCode::kCorruption, reader.verdict().Text());
  if (replayed) return {};
  // The first flag keeps a rewrite from replacing the log, and the position refuses commands.
  core_.set_loading(true);
  core_.position().Set({.incomplete = true});
  core_.Report(LogLevel::kWarning,
               fmt::format("The log was reloaded only in part: {}. Commands get LOADING until you "
                           "restart the server",
                           replayed.error().message));
  return replayed;
}

}  // namespace holdfast
