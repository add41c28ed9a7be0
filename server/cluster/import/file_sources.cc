#include "server/cluster/import/file_sources.h"

#include <fmt/core.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <optional>
#include <string_view>
#include <utility>

#include "aof/check/log_target.h"
#include "aof/format/manifest.h"
#include "aof/read/log_recovery.h"
#include "aof/volume_quirks.h"
#include "engine/scratch/scratch_replay.h"
#include "engine/support/whole_file.h"
#include "snapshot/checkpoint/settings_file.h"
#include "snapshot/rdb/rdb_preamble.h"

namespace holdfast::cluster {
namespace {

std::unexpected<Error> UnusableSource(std::string_view path, std::string_view reason) {
  return MakeError(ErrorCode::kInvalidArgument, fmt::format("{}: {}", path, reason));
}

// The name of a group may begin with a dot too. Its part must be refused if it is damaged, or if
// the disk fails. Only a folder that this user may not read, such as lost+found, is not examined.
bool IsForeign(FileSystem& files, const std::string& folder, const std::string& name) {
  if (!aof::IsForeignFolder(name)) return false;
  const std::string path = aof::JoinPath(folder, name);
  if (!files.IsDirectory(path).value_or(true) ||
      (::access(path.c_str(), R_OK | X_OK) != 0 && errno == EACCES))
    return true;
  const Result<aof::LogTarget> log = aof::FindLog(files, path);
  return !log && log.error().code == ErrorCode::kNotFound;
}

Status ReplayWholeFile(FileSystem& files, const std::string& path, ScratchReplay& replay,
                       const SkippedCommands::Report& report_skipped) {
  const bool skips = report_skipped != nullptr;
  aof::LogReader reader(
      files, {{.path = path, .base = path.ends_with(".base.aof"), .id = {}}},
      {.open_preamble = snapshot::RdbPreambles({.skips_unsupported_types = skips})});
  aof::LogBatch batch;
  SkippedCommands skipped(report_skipped);
  while (HF_TRY(reader.Next(batch))) {
    if (skips) skipped.Filter(batch);
    HF_TRY_STATUS(replay.Add(batch, path));
  }
  skipped.ReportTotal();
  if (const std::string& base = reader.states().front().preamble;
      skips && base.contains("warning: "))
    report_skipped(fmt::format("{}: {}", path, base));
  if (reader.verdict().kind == aof::LogVerdict::Kind::kSound) return {};
  return MakeError(ErrorCode::kCorruption,
                   fmt::format("{} cannot be imported: {}", path, reader.verdict().Text()));
}

}  // namespace

FileSources::~FileSources() {
  for (const std::string& path : temporary_checkpoints_)
    static_cast<void>(aof::RemoveCheckpointDirectory(files_, path));
}

Status FileSources::Find(std::span<const std::string> paths, const commands::ShardSet& wanted,
                         bool accepts_loss) {
  for (const std::string& path : paths) {
    if (!HF_TRY(files_.Exists(path)))
      return UnusableSource(path, "there is no such file; a live source is redis://HOST:PORT");
    const bool is_folder = HF_TRY(files_.IsDirectory(path));
    HF_TRY_STATUS(is_folder ? AddFolder(path) : AddFile(path));
  }
  for (const StoredBackup& part : backups_) {
    if (!wanted.all() && (part.shards & wanted).none()) continue;
    const auto is_its_root = [&part](const StoredBackup& other) {
      return other.is_root && other.root_id == part.root_id;
    };
    sources_.push_back({part.path, part.checkpoint, part.shards,
                        part.is_root || std::ranges::none_of(backups_, is_its_root)});
  }
  Status fit = CheckPartsFit(backups_, wanted, accepts_loss);
  if (fit) return {};
  fit.error().message += problems_;
  if (CheckPartsFit(backups_, wanted, /*accepts_loss=*/true))
    fit.error().message += "; name all parts of one backup, or add --accept-loss";
  return fit;
}

Status FileSources::AddFolder(const std::string& path) {
  const std::optional<ClusterBackup> backup = HF_TRY(ReadClusterBackup(files_, path));
  Result<StoredBackup> whole = ReadStoredBackup(files_, path);
  // If the folder has both, the unsharded backup is the older one.
  if (backup && (backup->manifest || whole)) {
    if (backup->parts.empty()) return UnusableSource(path, backup->problems.front());
    backups_.insert(backups_.end(), backup->parts.begin(), backup->parts.end());
    for (const std::string& problem : backup->problems) problems_.append("; ").append(problem);
    return {};
  }
  if (whole) {
    backups_.push_back(*std::move(whole));
    return {};
  }
  if (whole.error().code != ErrorCode::kNotFound) return std::unexpected(whole.error());
  std::vector<std::string> names = HF_TRY(files_.List(path));
  std::erase_if(names, [&](const std::string& name) {
    return name == kBackupStagingName || name == kBackupLockName || IsForeign(files_, path, name);
  });
  std::ranges::sort(names);
  for (const std::string& name : names) {
    const std::string part = aof::JoinPath(path, name);
    if (!HF_TRY(files_.IsDirectory(part)))
      return UnusableSource(part, "it is not a part of a backup; name each source by itself");
    backups_.push_back(HF_TRY(ReadStoredBackup(files_, part)));
  }
  if (names.empty()) return UnusableSource(path, "the folder is empty");
  return {};
}

// The export of a group without keys is an empty file, which only its name identifies.
Status FileSources::AddFile(const std::string& path) {
  // Each file is replayed by itself, so this one could not change or delete the keys of its base.
  if (path.ends_with(".incr.aof")) {
    return UnusableSource(
        path,
        "it is only a part of a log; export its directory with 'aof-check --export FILE', "
        "and import that file");
  }
  const std::string start = HF_TRY(ReadStartOfFile(files_, path, 1));
  FileSource source{.path = path};
  if (path.ends_with(".aof") || (!path.ends_with(".rdb") && (start == "*" || start == "#")))
    source.checkpoint = HF_TRY(ReplayLog(path));
  sources_.push_back(std::move(source));
  return {};
}

// The commands cannot go to the groups as they are, because one may flush or use several slots.
Result<std::string> FileSources::ReplayLog(const std::string& path) {
  if (const auto probe = scratch_.CreateFile(); !probe) return scratch_.Explain(probe.error());
  const std::string prefix = aof::JoinPath(
      scratch_.directory, fmt::format("import-{:016x}-", scratch_.random->NextRandom()));
  ScratchReplay replay(files_, /*in_place=*/false);
  Status replayed;
  do {
    replay.Begin(prefix, "");
    replayed = ReplayWholeFile(files_, path, replay, report_skipped_);
  } while (replay.NeedsRestart());
  HF_TRY_STATUS(std::move(replayed));
  const Result<std::string> checkpoint = replay.Finish();
  if (!checkpoint) return scratch_.Explain(checkpoint.error());
  return temporary_checkpoints_.emplace_back(*checkpoint);
}

Result<SettingsRecord> FileSources::ReadSettings() const {
  std::vector<std::string> records;
  for (const StoredBackup& source : backups_) {
    if (!source.is_root) continue;
    const auto metadata = HF_TRY(snapshot::ReadCheckpoint(files_, source.checkpoint));
    if (snapshot::HasSharedSettings(metadata))
      records.push_back(HF_TRY(snapshot::ReadSharedSettings(files_, source.checkpoint, metadata)));
  }
  if (records.size() == 1) return ParseSettings(records.front());
  return MakeError(ErrorCode::kInvalidArgument,
                   "--with-settings needs the backup of exactly one cluster of level 2 or higher, "
                   "with the part of its root; exported files have no users or parameters");
}

}  // namespace holdfast::cluster
