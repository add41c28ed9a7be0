#include "engine/persistence/key_rebuild.h"

#include <fmt/core.h>

#include <algorithm>
#include <ranges>

#include "aof/read/log_reader.h"
#include "aof/read/log_recovery.h"
#include "aof/write/log_front.h"
#include "engine/config/config.h"
#include "engine/core/core.h"
#include "engine/keyspace/locked_shards.h"
#include "engine/persistence/directory/data_directory.h"
#include "engine/persistence/directory/log_catalog.h"
#include "engine/persistence/replay/unsupported_types.h"
#include "engine/tier/cold_tier.h"
#include "engine/tier/tier_repair.h"
#include "snapshot/env/copy_file.h"
#include "snapshot/rdb/rdb_preamble.h"
#include "snapshot/repair/damaged_rows.h"

namespace holdfast {
namespace {

// Such an error comes again at each attempt. Others, such as a full disk, may pass.
bool IsErrorOfSource(const Error& error) {
  return error.code == ErrorCode::kCorruption || error.code == ErrorCode::kUnsupported ||
         error.code == ErrorCode::kNotFound;
}

}  // namespace

KeyRebuild::KeyRebuild(Core& core, const DataDirectory& directory, const OpenTarget& open_target,
                       const std::atomic<bool>& cancelled)
    : core_(core),
      directory_(directory),
      tier_(*directory.tier()),
      open_target_(open_target),
      cancelled_(cancelled) {}

bool KeyRebuild::HasDamagedKeys() const {
  return tier_.live_tier().ledger().Count({spaces_.begin(), spaces_.end()}) > 0;
}

// The log of an older checkpoint reaches the present only through the logs of all newer ones.
Result<uint64_t> KeyRebuild::Run(bool has_unlogged_changes) {
  HF_TRY_STATUS(EndLogFile());
  manifest_ = directory_.catalog()->manifest();
  if (manifest_.checkpoints.empty())
    return has_unlogged_changes ? 0 : HF_TRY(RebuildFrom(nullptr)).value_or(0);
  uint64_t rebuilt = 0;
  bool reaches_present = !has_unlogged_changes;
  for (const aof::CheckpointEntry& checkpoint : std::views::reverse(manifest_.checkpoints)) {
    if (!HasDamagedKeys()) break;
    const bool is_newest = &checkpoint == &manifest_.checkpoints.back();
    reaches_present = reaches_present && (is_newest || checkpoint.log_sequence);
    const std::optional<uint64_t> keys =
        reaches_present ? HF_TRY(RebuildFrom(&checkpoint)) : std::nullopt;
    rebuilt += keys.value_or(0);
    if (!keys) HF_TRY_STATUS(SetAsideIfNeeded(checkpoint));
  }
  return rebuilt;
}

Status KeyRebuild::EndLogFile() {
  keyspace::Keyspace& keyspace = core_.keyspace();
  aof::LogFront* writer = core_.log().active();
  if (writer != nullptr) HF_TRY_STATUS(writer->PrepareRotation());
  {
    keyspace::LockedShards gate(keyspace);
    const auto script_lock = keyspace.LockWhole(gate);
    if (writer != nullptr) HF_TRY_STATUS(writer->Rotate());
    for (int database = 0; database < keyspace.databases(); ++database)
      spaces_.push_back(keyspace.space(database));
  }
  if (writer != nullptr) next_log_file_ = HF_TRY(writer->FinishRotation()).name;
  return {};
}

Result<std::optional<uint64_t>> KeyRebuild::RebuildFrom(const aof::CheckpointEntry* checkpoint) {
  const std::string path =
      checkpoint != nullptr ? aof::JoinPath(directory_.LogDirectory(), checkpoint->name) : "";
  const std::string source = checkpoint != nullptr ? checkpoint->name + " and the log" : "the log";
  core_.Report(LogLevel::kNotice, "Rebuilding the damaged keys from " + source);
  std::unique_ptr<ReplayTarget> target;
  const auto replay = [&]() -> Result<snapshot::LiveTier*> {
    target = HF_TRY(
        open_target_(aof::JoinPath(core_.config().StoreDirectory(), kDirectoryPrefix), path));
    HF_TRY_STATUS(ReplayLog(checkpoint, *target));
    return target->Finish();
  };
  const Result<snapshot::LiveTier*> replayed = replay();
  if (!replayed && !IsErrorOfSource(replayed.error())) return std::unexpected(replayed.error());
  if (!replayed) {
    core_.Report(LogLevel::kWarning, fmt::format("The keys cannot be rebuilt from {}: {}", source,
                                                 replayed.error().message));
    return std::nullopt;
  }
  snapshot::DamagedRows::Source rows{
      .tier = **replayed, .spaces = {}, .before_row = [this](auto space, auto order) {
        tier_.repair().CountOneMore(space, order);
      }};
  for (size_t database = 0; database < spaces_.size(); ++database)
    rows.spaces[spaces_[database]] = target->SpaceOf(static_cast<int>(database));
  return HF_TRY(snapshot::DamagedRows(tier_.live_tier()).RebuildFrom(rows));
}

Status KeyRebuild::ReplayLog(const aof::CheckpointEntry* checkpoint, ReplayTarget& target) {
  FileSystem& files = core_.file_system();
  const std::string directory = directory_.LogDirectory();
  std::vector<aof::LogSource> sources =
      HF_TRY(aof::SourcesOf(files, manifest_, directory, "", checkpoint));
  const std::string end = aof::JoinPath(directory, next_log_file_);
  sources.erase(std::ranges::find(sources, end, &aof::LogSource::path), sources.end());
  if (sources.empty()) return {};
  const bool skips = core_.config().Bool("skip-unsupported-types");
  SkippedCommands skipped([](const std::string&) {});  // The start has reported them.
  aof::LogReadOptions options{.open_preamble =
                                  snapshot::RdbPreambles({.skips_unsupported_types = skips})};
  if (checkpoint != nullptr) {
    const std::string path = aof::JoinPath(directory, checkpoint->name);
    options.first_frame =
        HF_TRY(snapshot::ReadCheckpoint(files, path, snapshot::TableChecks::kNone)).cut_frame + 1;
  }
  aof::LogReader reader(files, sources, options);
  aof::LogBatch batch;
  while (HF_TRY(reader.Next(batch))) {
    if (cancelled_.load()) return MakeError(ErrorCode::kUnavailable, "the store is closing");
    if (skips) skipped.Filter(batch);
    HF_TRY_STATUS(target.Replay(batch, sources[batch.source].path));
  }
  if (reader.verdict().kind == aof::LogVerdict::Kind::kSound) return {};
  return MakeError(ErrorCode::kCorruption, reader.verdict().Text());
}

// D4: the value may be out of date, so it is not served, but it may be the last one there is.
Status KeyRebuild::SetAsideIfNeeded(const aof::CheckpointEntry& checkpoint) {
  FileSystem& files = core_.file_system();
  const std::string path = aof::JoinPath(directory_.LogDirectory(), checkpoint.name);
  if (!snapshot::DamagedRows(tier_.live_tier()).HasCopyIn(path)) return {};
  const std::string aside = tier_.repair().AsideDirectory();
  const std::string copy =
      aof::JoinPath(aside, fmt::format("{:016x}-{}", checkpoint.id, checkpoint.name));
  HF_TRY_STATUS(files.CreateDirectory(aside));
  HF_TRY_STATUS(aof::RemoveCheckpointDirectory(files, copy));
  HF_TRY_STATUS(snapshot::LinkDirectory(files, path, copy));
  HF_TRY_STATUS(files.SyncDirectory(aside));
  core_.Report(LogLevel::kWarning,
               fmt::format("No complete log leads from {} to the present, so its values of the "
                           "damaged keys may be out of date. It is kept as {}, which another "
                           "server can import",
                           checkpoint.name, copy));
  return {};
}

}  // namespace holdfast
