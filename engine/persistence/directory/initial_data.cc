#include "engine/persistence/directory/initial_data.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <utility>

#include "aof/check/log_target.h"
#include "aof/read/preamble.h"
#include "aof/read/single_file.h"
#include "aof/read/unknown_format.h"
#include "engine/persistence/directory/checkpoint_map.h"

namespace holdfast {
namespace {

constexpr char kRedisDump[] = "dump.rdb";

// Which of two data sets is the newer one only a person knows.
Status CheckOneDataSet(FileSystem& files, const aof::LogTarget& found, const std::string& path) {
  if (!HF_TRY(files.IsDirectory(path))) return {};
  const std::string dump = aof::JoinPath(path, kRedisDump);
  const std::string& first = found.location.sources.empty() ? found.location.manifest_path
                                                            : found.location.sources.front().path;
  if (first == dump || !HF_TRY(aof::IsRegularFile(files, dump))) return {};
  const std::string& log = found.location.has_manifest ? found.location.manifest_path : first;
  return MakeError(
      ErrorCode::kInvalidArgument,
      fmt::format("import {}: the directory holds two data sets, {} and {}: name one of them", path,
                  dump, log));
}

// The manifest of a node does not list its log, whose segments lie beside raft.node.
Status RefuseNode(FileSystem& files, const aof::LogLocation& location, const std::string& path) {
  const bool is_segment = !location.directory.empty() &&
                          HF_TRY(files.Exists(aof::JoinPath(location.directory, "raft.node")));
  if (!location.manifest.cluster && !is_segment) return {};
  return MakeError(ErrorCode::kInvalidArgument,
                   fmt::format("import {}: it belongs to a node of a cluster, whose log cannot be "
                               "imported: make a backup with BACKUP TO, and import the backup",
                               path));
}

bool IsBackupOfGroup(FileSystem& files, const std::string& folder, const std::string& group) {
  const std::string part = aof::JoinPath(folder, group);
  if (!files.IsDirectory(part).value_or(false)) return false;
  const Result<aof::LogTarget> found = aof::FindLog(files, part);
  if (!found || !found->location.checkpoint || found->location.manifest.cluster) return false;
  const auto map = ReadCheckpointMap(
      files, aof::JoinPath(found->location.directory, found->location.checkpoint->name));
  return map && *map && (*map)->name == group;
}

// The folder may also have a backup from before the cluster was sharded, which FindLog would find.
// The names are those of formats.md, "Backup of a cluster". Version 0.4.0 wrote only the parts.
Status RefuseShardedBackup(FileSystem& files, const std::string& path) {
  if (!HF_TRY(files.IsDirectory(path))) return {};
  const Result<aof::LogTarget> own = aof::FindLog(files, path);
  const bool has_own = own && own->location.has_manifest;
  // The log directory of a single part has a copy of the backup's manifest.
  if (has_own && HF_TRY(files.Exists(aof::JoinPath(own->location.directory, "@manifest"))))
    return {};
  const auto belongs_to_backup = [&](const std::string& name) {
    if (name == "@new") return files.Exists(aof::JoinPath(path, "@new/@manifest")).value_or(false);
    return name == "@manifest" || IsBackupOfGroup(files, path, name);
  };
  const auto names = HF_TRY(files.List(path));
  if (std::ranges::none_of(names, belongs_to_backup)) return {};
  std::string message = fmt::format(
      "import {0}: it is the backup of a sharded cluster: restore it with 'holdfast-server cluster "
      "import', or run 'aof-check --export-rdb FILE {0}' and import that file",
      path);
  if (has_own)
    message +=
        "; to load the older unsharded backup instead, import " + own->location.manifest_path;
  return MakeError(ErrorCode::kInvalidArgument, std::move(message));
}

// By itself, or with a log.
Result<std::optional<snapshot::RecoveryPoint>> FindCheckpoint(FileSystem& files,
                                                              const aof::LogTarget& found) {
  if (found.checkpoint.empty()) return snapshot::FindRecoveryPoint(files, found.location);
  return snapshot::RecoveryPoint{
      .checkpoint = found.checkpoint,
      .metadata = HF_TRY(snapshot::ReadCheckpoint(files, found.checkpoint))};
}

Result<InitialData> FindImport(FileSystem& files, const std::string& path,
                               FailureCauses& failures) {
  if (!HF_TRY(files.Exists(path)))
    return MakeError(ErrorCode::kNotFound, fmt::format("import {}: there is no such file", path));
  HF_TRY_STATUS(RefuseShardedBackup(files, path));
  aof::LogTarget found =
      HF_TRY(failures.Note(aof::FindLog(files, path), FailureCause::kLogVersion));
  HF_TRY_STATUS(RefuseNode(files, found.location, path));
  HF_TRY_STATUS(CheckOneDataSet(files, found, path));
  std::optional<snapshot::RecoveryPoint> checkpoint =
      HF_TRY(failures.Note(FindCheckpoint(files, found), FailureCause::kDamagedCheckpoint));
  const std::vector<aof::LogSource>& sources = found.location.sources;
  uint64_t bytes = 0;
  for (const aof::LogSource& source : sources) {
    const auto file = HF_TRY(files.Open(source.path, {}));
    bytes += HF_TRY(file->Size());
  }
  if (bytes == 0 && !checkpoint)
    return MakeError(ErrorCode::kInvalidArgument,
                     fmt::format("import {}: it contains no data", path));
  return InitialData{.path = path, .sources = sources, .checkpoint = std::move(checkpoint)};
}

// As a Redis that was pointed at the directory would take it.
Result<std::optional<InitialData>> FindDump(FileSystem& files, const std::string& path,
                                            FailureCauses& failures) {
  if (!HF_TRY(aof::IsRegularFile(files, path))) return std::nullopt;
  std::array<char, aof::kFormatHeadBytes> buffer;
  const auto file = HF_TRY(files.Open(path, {}));
  const std::string_view head(buffer.data(), HF_TRY(file->ReadAt(0, buffer)));
  if (!aof::BeginsPreamble(head)) {
    HF_TRY_STATUS(aof::RefuseWrappedFile(path, head));
    return failures.Refuse(
        ErrorCode::kCorruption,
        fmt::format("{} is not an RDB file; to start without its data, move it away, or "
                    "set dbfilename to another name",
                    path),
        FailureCause::kDamageWithAdvice);
  }
  return InitialData{.path = path,
                     .sources = {{.path = path, .base = false, .listed = true, .id = std::nullopt}},
                     .checkpoint = std::nullopt};
}

}  // namespace

Result<std::optional<InitialData>> FindInitialData(FileSystem& files, const config::Config& config,
                                                   bool has_log, FailureCauses& failures) {
  const std::string directory = config.Text("dir");
  const std::string import = config.Text("import");
  if (!import.empty() && has_log) {
    if (config.Bool("import-when-empty")) return std::nullopt;
    return MakeError(
        ErrorCode::kInvalidArgument,
        fmt::format(
            "import {}: {} holds a data set already. To use it, start without 'import' or set "
            "'import-when-empty yes'; to import, use an empty dir",
            import, aof::JoinPath(directory, config.Text("appenddirname"))));
  }
  if (!import.empty()) return HF_TRY(FindImport(files, import, failures));
  const std::string dump = config.Text("dbfilename");
  if (has_log || dump.empty()) return std::nullopt;
  return FindDump(files, aof::JoinPath(directory, dump), failures);
}

}  // namespace holdfast
