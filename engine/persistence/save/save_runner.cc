#include "engine/persistence/save/save_runner.h"

#include <fmt/core.h>

#include <string>
#include <utility>

#include "aof/write/log_writer.h"
#include "engine/core/core.h"
#include "engine/keyspace/locked_shards.h"
#include "engine/persistence/directory/data_directory.h"
#include "engine/persistence/save/snapshot_run.h"
#include "holdfast/check.h"

namespace holdfast {

void SaveRunner::Attach(LibraryKeeper& libraries, HotListing* hot_listing, DamageRepair& repair) {
  HF_CHECK(libraries_ == nullptr);
  HF_CHECK((hot_listing != nullptr) == directory_.has_tier());
  libraries_ = &libraries;
  hot_listing_ = hot_listing;
  repair_ = &repair;
}

std::unique_ptr<BackgroundRewrite> SaveRunner::Make(const SaveOptions& options) const {
  HF_CHECK(libraries_ != nullptr && directory_.catalog() != nullptr);
  const bool logs = options.turns_log_on || core_.log().active() != nullptr;
  const auto& recovery_point = directory_.recovery_point();
  RewriteEnvironment environment{.core = &core_,
                                 .libraries = libraries_,
                                 .hot_listing = hot_listing_,
                                 .writer = logs ? core_.log().writer() : nullptr,
                                 .catalog = directory_.catalog(),
                                 .directory = directory_.LogDirectory(),
                                 .append_filename = core_.config().Text("appendfilename"),
                                 .began_with = recovery_point ? recovery_point->checkpoint : "",
                                 .turns_log_on = options.turns_log_on,
                                 .at_stop = options.at_stop || core_.clients().HoldsWrites(),
                                 .order = &order_,
                                 .progress = &progress_,
                                 .repair = repair_,
                                 .before_cut = options.before_cut};
  if (directory_.has_tier())
    return std::make_unique<SnapshotRun>(std::move(environment), *directory_.tier());
  HF_CHECK(logs);
  return std::make_unique<LogRewrite>(std::move(environment), core_.log().congested());
}

Result<RewriteOutcome> SaveRunner::Run(BackgroundRewrite& save, const SaveOptions& options) {
  const ProgressMeter::Task task(progress_, std::string(Name()), ProgressUnit::kKeys);
  order_.NoteStart();
  Result<RewriteOutcome> outcome = options.turns_log_on ? RunAndTurnLogOn(save) : save.Run();
  order_.NoteEnd(outcome, *directory_.catalog());
  return outcome;
}

Result<RewriteOutcome> SaveRunner::RunAndTurnLogOn(BackgroundRewrite& save) {
  aof::LogWriter* writer = directory_.writer();
  HF_CHECK(writer != nullptr && core_.log().active() == nullptr);
  HF_TRY_STATUS(writer->Wake([this] { return directory_.WithholdLog(); }));
  core_.log().SetTurnedOff(false, core_.keyspace().budget());
  Result<RewriteOutcome> outcome = save.Run();
  if (core_.log().active() == nullptr) {  // The save ended before its snapshot point.
    core_.log().SetTurnedOff(true, core_.keyspace().budget());
    static_cast<void>(writer->Rest());
  }
  return outcome;
}

void SaveRunner::TurnLogOff() {
  HF_CHECK(core_.log().active() != nullptr && core_.log().active() == directory_.writer());
  {
    keyspace::LockedShards all_shards(core_.keyspace());
    const auto script_lock = core_.keyspace().LockWhole(all_shards);
    core_.log().set_active(nullptr);
  }
  if (!directory_.has_tier()) {
    core_.Report(LogLevel::kWarning,
                 "Changes are no longer persisted: this store was started without a cold tier for "
                 "snapshots (eviction-action drop)");
  }
  core_.log().SetTurnedOff(true, core_.keyspace().budget());
  const Status flushed = directory_.writer()->Rest();
  if (flushed) return core_.Report(LogLevel::kNotice, "The append only file is off");
  core_.Report(LogLevel::kWarning,
               fmt::format("The append only file is off, but its last records are not written "
                           "yet: {}",
                           flushed.error().message));
}

std::string_view SaveRunner::Name() const {
  return directory_.has_tier() ? "Background saving" : "Background AOF rewrite";
}

}  // namespace holdfast
