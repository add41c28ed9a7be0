#include "server/cluster/import/file_sources.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <utility>

#include "aof/check/log_target.h"
#include "aof/format/manifest.h"
#include "engine/persistence/directory/checkpoint_map.h"
#include "snapshot/checkpoint/checkpoint.h"

namespace holdfast::cluster {
namespace {

std::unexpected<Error> UnusableSource(std::string_view path, std::string_view reason) {
  return MakeError(ErrorCode::kInvalidArgument, fmt::format("{}: {}", path, reason));
}

Result<std::string> CheckpointOfBackup(FileSystem& files, const std::string& path) {
  const aof::LogTarget found = HF_TRY(aof::FindLog(files, path));
  if (!found.checkpoint.empty()) return found.checkpoint;
  uint64_t log_bytes = 0;
  for (const aof::LogSource& source : found.location.sources) {
    const auto file = HF_TRY(files.Open(source.path, {}));
    log_bytes += HF_TRY(file->Size());
  }
  if (log_bytes == 0 && !found.location.manifest.cluster) {
    if (const auto point = HF_TRY(snapshot::FindRecoveryPoint(files, found.location)))
      return point->checkpoint;
  }
  return UnusableSource(path,
                        "it is a data directory and not a backup; name an RDB file, or make a "
                        "backup with BACKUP TO");
}

Status AddBackups(FileSystem& files, const std::string& path, std::vector<FileSource>& sources) {
  Result<std::string> whole = CheckpointOfBackup(files, path);
  if (whole) {
    sources.push_back({.path = path, .checkpoint = *std::move(whole)});
    return {};
  }
  if (whole.error().code != ErrorCode::kNotFound) return std::unexpected(whole.error());
  std::vector<std::string> names = HF_TRY(files.List(path));
  std::erase(names, "lost+found");
  std::ranges::sort(names);
  for (const std::string& name : names) {
    const std::string part = aof::JoinPath(path, name);
    if (!HF_TRY(files.IsDirectory(part)))
      return UnusableSource(part, "it is not a part of a backup; name each source by itself");
    std::string checkpoint = HF_TRY(CheckpointOfBackup(files, part));
    sources.push_back({.path = part, .checkpoint = std::move(checkpoint)});
  }
  if (names.empty()) return UnusableSource(path, "the folder is empty");
  return {};
}

Status AssignBackupShards(FileSystem& files, std::vector<FileSource>& sources, bool accepts_gaps) {
  std::map<uint64_t, commands::ShardSet> covered;  // The key is the cluster ID of the root.
  for (FileSource& source : sources) {
    if (source.checkpoint.empty()) continue;
    const std::optional<GroupMap> stored = HF_TRY(ReadCheckpointMap(files, source.checkpoint));
    if (!stored) continue;
    if (stored->map.import.is_open())
      return UnusableSource(source.path, "it was made during an import, so it is incomplete");
    if (stored->map.groups.size() == 1 && stored->map.root().name == stored->name) continue;
    source.shards = stored->map.ShardsOf(stored->name);
    commands::ShardSet& known = covered[stored->map.root().cluster_id];
    if (const commands::ShardSet doubled = known & source.shards; doubled.any()) {
      return UnusableSource(
          source.path,
          fmt::format("another part has the slots {} too; name each part of one backup once",
                      commands::FormatSlotRanges(doubled)));
    }
    known |= source.shards;
  }
  for (const auto& [root, shards] : covered) {
    if (shards.all() || accepts_gaps) continue;
    return MakeError(ErrorCode::kInvalidArgument,
                     fmt::format("no part of the sharded backup has the slots {}; name all its "
                                 "parts, or add --accept-loss",
                                 commands::FormatSlotRanges(~shards)));
  }
  return {};
}

}  // namespace

Result<std::vector<FileSource>> FindFileSources(FileSystem& files,
                                                std::span<const std::string> paths,
                                                bool accepts_gaps) {
  std::vector<FileSource> sources;
  for (const std::string& path : paths) {
    if (!HF_TRY(files.Exists(path)))
      return UnusableSource(path, "there is no such file; a live source is redis://HOST:PORT");
    if (HF_TRY(files.IsDirectory(path))) {
      HF_TRY_STATUS(AddBackups(files, path, sources));
    } else {
      sources.push_back({.path = path});
    }
  }
  HF_TRY_STATUS(AssignBackupShards(files, sources, accepts_gaps));
  return sources;
}

}  // namespace holdfast::cluster
