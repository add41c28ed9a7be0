#include "engine/persistence/store_persistence.h"

#include "aof/write/log_front.h"
#include "aof/write/reserve_file.h"
#include "engine/core/core.h"
#include "engine/execution/execution.h"
#include "engine/persistence/disk/disk_meter.h"
#include "engine/tier/cold_tier.h"

namespace holdfast {

StorePersistence::StorePersistence(Core& core)
    : core_(core),
      directory_(core),
      save_progress_(core.clock(), core.logger()),
      runner_(core, directory_, checkpoint_order_, save_progress_),
      scheduler_(core, directory_, runner_, &disk_guard_),
      disk_guard_(core, directory_, scheduler_),
      damage_repair_(core, directory_, scheduler_),
      missing_files_(core, directory_, scheduler_),
      recovery_(core, directory_, scheduler_),
      sync_file_(core, directory_, scheduler_),
      backup_(core, directory_, scheduler_, disk_guard_.limit()),
      rdb_image_writer_(core, directory_, scheduler_, checkpoint_order_),
      dump_file_(core, directory_),
      client_saves_(core, directory_, scheduler_, rdb_image_writer_, dump_file_,
                    disk_guard_.limit()),
      use_recorder_(core, directory_, disk_guard_.limit()),
      shutdown_(core, scheduler_, client_saves_) {}

Result<memtable::HashSeed> StorePersistence::OpenDirectory(const std::string& borrowed_checkpoint) {
  HF_TRY_STATUS(directory_.Open());
  disk_guard_.limit().meter().history().ReleaseIfDiskIsFull();
  if (!borrowed_checkpoint.empty()) HF_TRY_STATUS(directory_.BorrowCheckpoint(borrowed_checkpoint));
  HF_TRY_STATUS(sync_file_.Find());
  HF_TRY_STATUS(dump_file_.Prepare());
  HF_TRY_STATUS(recovery_.Prepare());  // An imported checkpoint brings its own seed.
  return directory_.ChooseSeed();
}

Result<std::unique_ptr<ColdTier>> StorePersistence::OpenTier() { return directory_.OpenTier(); }

void StorePersistence::Attach(Execution& execution, HotListing* hot_listing) {
  runner_.Attach(execution.libraries(), hot_listing, damage_repair_);
  disk_guard_.limit().Join(execution);
  damage_repair_.Attach();
  recovery_.Attach(execution);
  backup_.Attach(execution.libraries());
  rdb_image_writer_.Attach(execution.libraries());
  shutdown_.Attach(execution);
}

Status StorePersistence::Recover() {
  HF_TRY_STATUS(recovery_.Run());
  HF_TRY_STATUS(dump_file_.Start());
  client_saves_.NoteLoaded();
  if (directory_.reserve().is_open()) {
    disk_guard_.limit().meter().Measure();
    disk_guard_.limit().Follow();
  }
  return damage_repair_.Start();
}

// The scheduler is not running if the start failed, if the store persists nothing, or if the store
// is already closed.
Status StorePersistence::Close() {
  client_saves_.Stop();
  rdb_image_writer_.AwaitCallers();
  damage_repair_.Stop();
  if (directory_.has_tier() && scheduler_.running()) directory_.tier()->CancelReclaiming();
  disk_guard_.limit().Stop();
  if (!scheduler_.running()) {
    use_recorder_.Stop();
    return {};
  }
  missing_files_.CheckBeforeStop();
  Status saved = scheduler_.Stop();
  use_recorder_.Stop();
  const bool has_own_copy = client_saves_.HasOwnCopy();
  HF_TRY_STATUS(directory_.CloseLog());
  client_saves_.NoteClosed(saved && has_own_copy);
  return saved;
}

Result<std::string> StorePersistence::StartSave(bool schedule) {
  Result<std::string> started = client_saves_.Start(schedule);
  if (started) use_recorder_.RequestSave();
  return started;
}

Status StorePersistence::Save() {
  HF_TRY_STATUS(client_saves_.Save(/*schedule=*/false));
  use_recorder_.SaveNow();
  return {};
}

commands::LogFigures StorePersistence::Log() const {
  commands::LogFigures figures;
  if (const aof::LogFront* writer = core_.log().writer()) {
    const aof::LogStats stats = writer->Stats();
    figures.last_write_ok = stats.last_write_ok;
    figures.current_bytes = stats.current_bytes;
    figures.base_bytes = stats.base_bytes;
    figures.pending_bytes = stats.pending_bytes;
    figures.unsynced_bytes = stats.retained_bytes;
    figures.delayed_syncs = stats.delayed_syncs;
    figures.syncs = stats.syncs;
  }
  disk_guard_.limit().FillFigures(figures);
  scheduler_.FillFigures(figures);
  client_saves_.FillFigures(figures);
  const ProgressMeter::Reading save = save_progress_.Read();
  figures.save_keys_total = save.total;
  figures.save_keys_processed = save.done;
  figures.backup = backup_.Figures();
  return figures;
}

void StorePersistence::ReportProgress() {
  recovery_.ReportProgress();
  save_progress_.Tick();
  backup_.ReportProgress();
  client_saves_.Tick();
}

// A store with a tier starts with every key cold, and its checkpoint consists of the tier's own
// files. Spilling every key therefore has the same effect as a restart.
Status StorePersistence::Reload(bool save) {
  if (core_.loading()) return MakeError(ErrorCode::kUnavailable, commands::kLoadingText);
  if (!directory_.has_tier()) return recovery_.ReloadLog();
  const bool logs = core_.log().active() != nullptr;
  if (save)
    HF_TRY_STATUS(scheduler_.SaveAfterOthers(logs ? SaveOrigin::kServer : SaveOrigin::kClientSave));
  return SpillAll();
}

Status StorePersistence::SetLogEnabled(bool enabled) {
  if (enabled) HF_TRY_STATUS(directory_.KeepPrivateFolder());
  HF_TRY_STATUS(scheduler_.SetLogEnabled(enabled));
  return enabled ? dump_file_.BeginRecord() : Status();
}

void StorePersistence::RequestSync() { core_.log().RequestSync(); }

Status StorePersistence::SpillAll() {
  if (!directory_.has_tier())
    return MakeError(ErrorCode::kUnsupported, "ERR there is no cold tier");
  return directory_.tier()->SpillAll();
}

bool StorePersistence::AdmitsWrites() const {
  return core_.log().AdmitsAll() && !core_.write_verdict().StopsWrites();
}

}  // namespace holdfast
