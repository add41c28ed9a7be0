#include "engine/persistence/shutdown.h"

#include "aof/write/log_front.h"
#include "engine/commands/replication.h"
#include "engine/core/change_feed.h"
#include "engine/core/core.h"
#include "engine/execution/execution.h"
#include "engine/execution/script_scheduler.h"
#include "engine/persistence/directory/data_directory.h"
#include "engine/persistence/save/client_saves.h"
#include "engine/persistence/save/save_policy.h"
#include "engine/persistence/save/save_scheduler.h"
#include "holdfast/check.h"

namespace holdfast {
namespace {

SaveAtStop SaveModeOf(const commands::ShutdownRequest& request) {
  if (request.nosave) return SaveAtStop::kNo;
  return request.save ? SaveAtStop::kYes : SaveAtStop::kByRules;
}

// A store in a private folder has got its `save` rules from CONFIG SET. If it starts with the same
// options again, it reads only the RDB file.
bool WantsDumpAtStop(const config::Config& config, const commands::ShutdownRequest& request) {
  return request.save ||
         (config.StoreDirectory() != config.Text("dir") && !config.SavePoints().empty());
}

}  // namespace

void Shutdown::Attach(Execution& execution) {
  HF_CHECK(execution_ == nullptr);
  execution_ = &execution;
}

bool Shutdown::Request(const commands::ShutdownRequest& request) {
  if (!handler_) {
    core_.Report(LogLevel::kNotice, "SHUTDOWN is refused, because the store is embedded.");
    return false;
  }
  HF_CHECK(execution_ != nullptr);
  core_.Report(LogLevel::kWarning, "User requested shutdown...");
  if (!WaitsForReplicas(request)) return Finish(request);
  const uint64_t endings = endings_;
  core_.clients().HoldWrites(true);
  if (AwaitReplicas(endings) && (endings_ != endings || Finish(request))) return true;
  core_.clients().HoldWrites(false);
  return false;
}

bool Shutdown::MayWait(const commands::ShutdownRequest& request) const {
  return SavesFirst(request) || WaitsForReplicas(request);
}

bool Shutdown::WaitsForReplicas(const commands::ShutdownRequest& request) const {
  if (!handler_ || request.now || core_.config().Integer("shutdown-timeout") == 0) return false;
  const commands::Replication* replication = execution_->services().replication;
  return replication != nullptr && replication->HasReplicas();
}

// Returns false if the shutdown has been aborted.
bool Shutdown::AwaitReplicas(uint64_t endings) {
  uint64_t aborts = 0;
  {
    const MutexLock lock(wait_mutex_);
    ++waiting_;
    aborts = aborts_;
  }
  execution_->services().replication->AwaitReplicas(
      {.timeout = std::chrono::seconds(core_.config().Integer("shutdown-timeout")),
       .keep_going = [&] { return aborts_ == aborts && endings_ == endings; }});
  const MutexLock lock(wait_mutex_);
  if (aborts_ != aborts) return false;
  --waiting_;
  return true;
}

bool Shutdown::Abort() {
  const MutexLock lock(wait_mutex_);
  if (std::exchange(waiting_, 0) == 0) return false;
  ++aborts_;
  core_.Report(LogLevel::kNotice, "Shutdown manually aborted.");
  return true;
}

bool Shutdown::Finish(const commands::ShutdownRequest& request) {
  if (!execution_->script_scheduler().EndForStop() && AbandonScript(request)) {
    handler_(Ending::kAtOnce);
    return true;
  }
  if (request.save && !request.force && !scheduler_.CanSaveAtStop() &&
      !client_saves_.WritesDump()) {
    core_.Report(LogLevel::kWarning,
                 "Nothing can be saved, because the store has neither a log nor a cold tier.");
    return false;
  }
  if (!SavesFirst(request)) {
    scheduler_.SetSaveAtStop(SaveModeOf(request));
  } else if (!SaveBeforeExit(request)) {
    core_.Report(LogLevel::kWarning,
                 "Errors trying to shut down the server. Check the logs for more information.");
    return false;
  }
  ++endings_;
  handler_(Ending::kInOrder);
  return true;
}

bool Shutdown::SavesFirst(const commands::ShutdownRequest& request) const {
  if (!handler_ || request.nosave || core_.loading()) return false;
  return scheduler_.MayHaveUnloggedChanges() || client_saves_.RenewsDumpAtStop() ||
         (WantsDumpAtStop(core_.config(), request) && client_saves_.WritesDump());
}

// A script has written and does not finish. None of its writes are in the log, so exiting now
// discards them all. Returns false if the store has no log and must be saved, because the snapshot
// has to wait for the script.
bool Shutdown::AbandonScript(const commands::ShutdownRequest& request) {
  const bool has_log = core_.log().active() != nullptr;
  if (!has_log && !request.nosave) return false;
  core_.Report(LogLevel::kWarning, "A script is still running; exiting and discarding its writes.");
  if (has_log) {
    aof::LogFront* writer = core_.log().writer();
    HF_CHECK(writer != nullptr);
    static_cast<void>(writer->WaitFor(writer->tail()));
  }
  return true;
}

// Without a log, only a snapshot keeps the position in the replication stream, and that moves even
// if the data does not. A failure costs only a full synchronization.
void Shutdown::SavePosition(const commands::ShutdownRequest& request) {
  const bool saves = request.save || !core_.config().SavePoints().empty();
  if (saves && core_.log().active() == nullptr && core_.feed().Figures().active &&
      !scheduler_.HasUnsavedChanges())
    static_cast<void>(scheduler_.SaveAfterOthers(SaveOrigin::kShutdown));
}

// A write that was admitted before the pause may come too late for the first file.
bool Shutdown::WriteDump(const commands::ShutdownRequest& request) {
  if (!WantsDumpAtStop(core_.config(), request) || !client_saves_.WritesDump()) {
    if (client_saves_.RenewsDumpAtStop()) client_saves_.RenewDump();
    return true;
  }
  const uint64_t changes = core_.statistics().Sum().changes;
  return client_saves_.Save(/*schedule=*/true) &&
         (core_.statistics().Sum().changes == changes || client_saves_.Save(/*schedule=*/true));
}

// Returns false if the store must keep running. Otherwise writes stay paused until it closes.
bool Shutdown::SaveBeforeExit(const commands::ShutdownRequest& request) {
  HF_CHECK(!request.nosave);
  const MutexLock lock(save_mutex_);
  scheduler_.SetSaveAtStop(SaveModeOf(request));
  core_.clients().HoldWrites(true);
  SavePosition(request);
  if (WriteDump(request) && scheduler_.SaveUnloggedChanges()) return true;
  if (request.force) {
    core_.Report(LogLevel::kWarning, "Error trying to save the DB. Exit anyway.");
    // If only the RDB file has failed, the snapshot may still work.
    if (WantsDumpAtStop(core_.config(), request) && client_saves_.WritesDump())
      scheduler_.SaveUnloggedChanges();
    scheduler_.SetSaveAtStop(SaveAtStop::kNo);
    return true;
  }
  core_.Report(LogLevel::kWarning, "Error trying to save the DB, can't exit.");
  scheduler_.SetSaveAtStop(SaveAtStop::kByRules);
  core_.clients().HoldWrites(false);
  return false;
}

}  // namespace holdfast
