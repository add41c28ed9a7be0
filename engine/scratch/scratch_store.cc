#include "engine/scratch/scratch_store.h"

#include <fmt/core.h>

#include <deque>
#include <filesystem>
#include <system_error>
#include <utility>

#include "aof/read/map_commands.h"
#include "aof/write/reserve_file.h"
#include "engine/core/map_keeper.h"
#include "engine/execution/replayer.h"
#include "engine/persistence/directory/log_catalog.h"
#include "engine/persistence/replay/bulk_load.h"
#include "engine/persistence/replay/replay.h"
#include "engine/persistence/replay/replay_ahead.h"
#include "engine/persistence/replay/replay_failures.h"
#include "engine/persistence/store_persistence.h"
#include "engine/store.h"
#include "engine/support/mutex.h"
#include "engine/tier/cold_tier.h"
#include "holdfast/check.h"
#include "snapshot/checkpoint/checkpoint.h"

namespace holdfast {
namespace {

// A store adopts the hash key of a manifest, even if that lists no files.
Status WriteManifestWithHashKey(FileSystem& files, const config::Config& config,
                                const aof::HashKey& hash_key) {
  const std::string directory = aof::JoinPath(config.Text("dir"), config.Text("appenddirname"));
  const std::string name = aof::ManifestFileName(config.Text("appendfilename"));
  HF_TRY_STATUS(files.CreateDirectory(directory));
  aof::Manifest manifest;
  manifest.hash_key = hash_key;
  return aof::WriteManifest(files, aof::JoinPath(directory, name), manifest);
}

// The store's snapshot then has the map that belongs to its keys.
Status KeepLoggedMap(Core& core, std::span<const std::string_view> args, const std::string& file) {
  Result<GroupMap> map = ParseGroupMap(args[1], args[2]);
  if (!map) return MakeError(map.error().code, fmt::format("{}: {}", file, map.error().message));
  core.map().KeepForNewCluster(std::move(map->map), std::move(map->name));
  return {};
}

}  // namespace

// A failed snapshot reports its cause only to the server's log, which this store does not have.
class ScratchStore::LastWarning final : public Logger {
 public:
  void Write(LogLevel level, std::string_view line) override {
    const MutexLock lock(mutex_);
    if (level == LogLevel::kWarning) line_ = line;
  }
  std::string Take() {
    const MutexLock lock(mutex_);
    return std::exchange(line_, {});
  }

 private:
  Mutex mutex_;
  std::string line_ HF_GUARDED_BY(mutex_);
};

ScratchStore::ScratchStore() : warning_(std::make_unique<LastWarning>()) {}

ScratchStore::~ScratchStore() {
  bulk_.reset();
  ahead_.reset();
  replayer_.reset();
  if (store_ != nullptr) store_->log().SkipFinalSave();
  store_.reset();
  std::error_code ignored;
  if (!directory_.empty()) std::filesystem::remove_all(directory_, ignored);
}

Result<std::unique_ptr<ScratchStore>> ScratchStore::Open(FileSystem& files,
                                                         const Options& options) {
  std::unique_ptr<ScratchStore> scratch(new ScratchStore());
  scratch->directory_ =
      fmt::format("{}{:016x}", options.directory_prefix, scratch->random_.NextRandom());
  HF_TRY_STATUS(files.CreateDirectory(scratch->directory_));
  HF_TRY_STATUS(scratch->Configure(options));
  if (options.hash_key && options.checkpoint.empty())
    HF_TRY_STATUS(WriteManifestWithHashKey(files, scratch->config_, *options.hash_key));
  scratch->store_ = HF_TRY(Store::CreateTemporary({.config = &scratch->config_,
                                                   .clock = &scratch->clock_,
                                                   .random = &scratch->random_,
                                                   .file_system = &files,
                                                   .logger = scratch->warning_.get(),
                                                   .keeps_shared_settings = true},
                                                  options.in_place ? options.checkpoint : ""));
  Store& store = *scratch->store_;
  // A reserve would take the space that the work needs, and nobody deletes keys here to make room.
  store.log().directory().reserve().Close();
  if (options.hash_key && store.keyspace().seed() != snapshot::SeedOf(*options.hash_key))
    return MakeError(ErrorCode::kCorruption, "the checkpoint belongs to another data set");
  // A key whose time has passed must stay, because the log may extend its life.
  store.services().active_expire->store(false);
  HF_TRY_STATUS(store.Recover());
  // As during an import, a full disk then ends the replay instead of filling the memory.
  store.core().set_loading(true);
  store.core().set_importing(true);
  scratch->failures_ = std::make_unique<ReplayFailures>(store.core());
  scratch->replayer_ = std::make_unique<Replayer>(store.execution());
  scratch->ahead_ = std::make_unique<ReplayAhead>(store.execution());
  if (options.bulk_load) scratch->BeginBulkLoad();
  return scratch;
}

void ScratchStore::BeginBulkLoad() {
  const auto nothing = [] { return Status(); };
  const auto apply = [this](const aof::LogBatch& batch) -> Status {
    for (const aof::LogGroup& group : batch.groups)
      HF_TRY_STATUS(ReplayCommand(batch, group, batch.Commands(group).front(), directory_));
    return {};
  };
  bulk_ = std::make_unique<BulkLoad>(
      store_->execution(),
      BulkLoadTarget{.drain = nothing, .apply = apply, .log = nullptr, .proceed = nothing});
}

Status ScratchStore::Configure(const Options& options) {
  const std::pair<std::string_view, std::string> settings[] = {
      {"dir", directory_},
      {"import", options.in_place ? "" : options.checkpoint},
      {"databases", std::to_string(options.databases)},
      {"appendonly", "no"},
      {"save", ""},
      {"eviction-action", "spill"},
      {"maxmemory", std::to_string(options.memory_bytes)},
      {"warmup", "no"}};
  for (const auto& [name, value] : settings) {
    if (const auto set = config_.SetAtStart(name, {&value, 1}); !set)
      return MakeError(ErrorCode::kInvalidArgument, fmt::format("{}: {}", name, set.error()));
  }
  return {};
}

// The replay reports the commands that cannot be resolved.
void ScratchStore::LoadColdKeysOf(const aof::LogBatch& batch) {
  std::deque<ReplayShare> shares(1);
  for (const aof::LogCommand& logged : batch.commands) {
    ReplayItem item;
    item.command.args = batch.Args(logged);
    item.command.entry = store_->core().table().ResolveOriginal(item.command.args);
    const commands::CommandEntry* entry = item.command.entry;
    if (entry == nullptr || !entry->one_key || !entry->ArityFits(item.command.args.size()) ||
        logged.database >= int64_t{store_->keyspace().databases()})
      continue;
    item.database = static_cast<int>(logged.database);
    item.command.key = store_->keyspace().Handle(item.database, item.command.args[1]);
    shares.front().items.push_back(std::move(item));
  }
  ahead_->Load(shares);
}

Status ScratchStore::Replay(const aof::LogBatch& batch, const std::string& file) {
  HF_CHECK(replayer_ != nullptr);
  LoadColdKeysOf(batch);
  ColdPrefetcher& prefetcher = replayer_->cold_prefetcher();
  for (const aof::LogGroup& group : batch.groups) {
    if (prefetcher.IsDueBefore(group.command_count)) {
      prefetcher.AddFrom(batch, group.first_command);
      prefetcher.Read();
    }
    for (const aof::LogCommand& logged : batch.Commands(group)) {
      if (aof::IsMapCommand(batch.Args(logged))) {
        HF_TRY_STATUS(KeepLoggedMap(store_->core(), batch.Args(logged), file));
        continue;
      }
      if (bulk_ != nullptr && HF_TRY(bulk_->Take(logged.database, batch.Args(logged)))) continue;
      HF_TRY_STATUS(ReplayCommand(batch, group, logged, file));
    }
  }
  return {};
}

Status ScratchStore::ReplayCommand(const aof::LogBatch& batch, const aof::LogGroup& group,
                                   const aof::LogCommand& logged, const std::string& file) {
  const int64_t databases = store_->keyspace().databases();
  if (logged.database >= databases) needed_databases_ = int64_t{logged.database} + 1;
  PreparedCommand command{.args = batch.Args(logged), .entry = nullptr, .key = {}};
  const auto database = static_cast<int>(logged.database);
  HF_TRY_STATUS(ResolveLogged(store_->core(), command, database, file, group.offset));
  if (ChangesNoData(command)) return {};
  const Status applied = replayer_->Replay(database, command, batch.TimeOf(group));
  if (applied) return {};
  if (ClassifyReplayFailure(applied.error()) == ReplayFailure::kNeedsDatabase)
    needed_databases_ = databases + 1;
  return failures_->Judge(applied.error(), command.args, file, group.offset);
}

Store& ScratchStore::EndReplay() {
  ahead_.reset();
  replayer_.reset();
  store_->core().set_importing(false);
  store_->core().set_loading(false);
  return *store_;
}

Status ScratchStore::Save() {
  Status saved = EndReplay().log().Save();
  if (const std::string cause = warning_->Take(); !saved && !cause.empty())
    saved.error().message = "the temporary store could not be saved: " + cause;
  return saved;
}

Result<snapshot::LiveTier*> ScratchStore::Finish() {
  HF_TRY_STATUS(Save());
  return &store_->cold_tier()->live_tier();
}

Status ScratchStore::SaveAs(FileSystem& files, const std::string& path) {
  if (bulk_ != nullptr) HF_TRY_STATUS(bulk_->Finish());
  HF_TRY_STATUS(Save());
  const DataDirectory& directory = store_->log().directory();
  const std::string name = directory.catalog()->manifest().checkpoints.back().name;
  return files.Rename(aof::JoinPath(directory.LogDirectory(), name), path);
}

keyspace::SpaceId ScratchStore::SpaceOf(int database) {
  return store_->keyspace().SpaceNow(database);
}

}  // namespace holdfast
