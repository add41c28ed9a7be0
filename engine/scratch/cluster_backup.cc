#include "engine/scratch/cluster_backup.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "aof/check/log_target.h"
#include "aof/check/time_text.h"
#include "aof/format/crc32c.h"
#include "aof/format/manifest.h"
#include "engine/persistence/directory/checkpoint_map.h"
#include "engine/support/parse_text.h"
#include "engine/support/whole_file.h"
#include "snapshot/checkpoint/checkpoint.h"

namespace holdfast {
namespace {

std::string BackupChecksumLine(std::string_view lines) {
  return fmt::format("crc {:08x}\n", aof::Crc32c(0, lines));
}

Result<BackupManifest> ParseBackupManifest(std::string_view text, const std::string& path) {
  const auto damaged = [&path] {
    return MakeError(ErrorCode::kCorruption,
                     path + " is damaged; delete it, because each part has a copy");
  };
  std::string_view lines = text.substr(0, text.rfind("crc "));
  if (text.substr(lines.size()) != BackupChecksumLine(lines)) return damaged();
  if (TakeUntil(lines, "\n") != "holdfast-backup 1")
    return MakeError(ErrorCode::kUnsupported, path + " needs a newer version of Holdfast");
  BackupManifest manifest;
  if (!ParseNumberInto(TakeUntil(lines, " "), manifest.id, 16) ||
      !ParseNumberInto(TakeUntil(lines, "\n"), manifest.time_ms) || lines.empty())
    return damaged();
  while (!lines.empty()) {
    const std::string group(TakeUntil(lines, " "));
    if (!commands::IsValidGroupName(group) || group == "." || group == ".." ||
        !ParseNumberInto(TakeUntil(lines, "\n"), manifest.checkpoint_ids[group], 16))
      return damaged();
  }
  return manifest;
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
  return MakeError(ErrorCode::kInvalidArgument,
                   path +
                       ": it is a data directory and not a backup; export it with aof-check, "
                       "or make a backup with BACKUP TO");
}

// Either copy of the manifest can show that the part belongs to a backup.
Result<StoredBackup> ReadPartOf(FileSystem& files, const std::string& path,
                                const std::optional<BackupManifest>& expected) {
  StoredBackup part{.path = path};
  part.checkpoint = HF_TRY(CheckpointOfBackup(files, path));
  const snapshot::CheckpointMetadata metadata =
      HF_TRY(snapshot::ReadCheckpoint(files, part.checkpoint, snapshot::TableChecks::kNone));
  part.time_ms = metadata.cut_ms;
  const std::optional<GroupMap> stored = HF_TRY(ReadCheckpointMap(files, part.checkpoint));
  if (!stored) return part;
  const commands::SlotMap& map = stored->map;
  if (map.import.is_open()) {
    return MakeError(ErrorCode::kInvalidArgument,
                     path + ": it was made during an import, so it is incomplete");
  }
  part.group = stored->name;
  part.is_root = map.root().name == part.group;
  part.shards = map.ShardsOf(part.group);
  if (map.groups.size() > 1 || !part.is_root) part.root_id = map.root().cluster_id;
  const auto own = ReadBackupManifest(files, aof::DirectoryOf(part.checkpoint));
  for (const std::optional<BackupManifest>& manifest : {own.value_or(std::nullopt), expected}) {
    if (!manifest) continue;
    const auto listed = manifest->checkpoint_ids.find(part.group);
    if (listed != manifest->checkpoint_ids.end() && listed->second == metadata.id)
      part.backup_id = manifest->id;
  }
  return part;
}

}  // namespace

std::string FormatBackupManifest(const BackupManifest& manifest) {
  std::string text = fmt::format("holdfast-backup 1\n{:016x} {}\n", manifest.id, manifest.time_ms);
  for (const auto& [group, id] : manifest.checkpoint_ids)
    text += fmt::format("{} {:016x}\n", group, id);
  return text + BackupChecksumLine(text);
}

Result<std::optional<BackupManifest>> ReadBackupManifest(FileSystem& files,
                                                         const std::string& folder) {
  constexpr size_t kLongestManifest = size_t{64} << 10;
  const std::string path = aof::JoinPath(folder, kBackupManifestName);
  if (!HF_TRY(files.Exists(path))) return std::nullopt;
  const std::string text = HF_TRY(ReadStartOfFile(files, path, kLongestManifest));
  return HF_TRY(ParseBackupManifest(text, path));
}

Result<StoredBackup> ReadStoredBackup(FileSystem& files, const std::string& path) {
  return ReadPartOf(files, path, std::nullopt);
}

Result<std::vector<StoredBackup>> ListBackupParts(FileSystem& files, const std::string& folder) {
  std::vector<std::string> names = HF_TRY(files.List(folder));
  std::ranges::sort(names);
  std::vector<StoredBackup> parts;
  for (const std::string& name : names) {
    const std::string path = aof::JoinPath(folder, name);
    if (!files.IsDirectory(path).value_or(false)) continue;
    Result<StoredBackup> part = ReadStoredBackup(files, path);
    if (part && part->group == name) parts.push_back(*std::move(part));
  }
  return parts;
}

Result<std::optional<ClusterBackup>> ReadClusterBackup(FileSystem& files, const std::string& path) {
  if (!files.IsDirectory(path).value_or(false)) return std::nullopt;
  const Result<aof::LogTarget> own = aof::FindLog(files, path);
  // The log directory of a single part has a copy of the backup's manifest.
  if (own && own->location.has_manifest &&
      HF_TRY(files.Exists(aof::JoinPath(own->location.directory, kBackupManifestName))))
    return std::nullopt;
  const std::string staging = aof::JoinPath(path, kBackupStagingName);
  ClusterBackup backup;
  backup.manifest = HF_TRY(ReadBackupManifest(files, staging));
  const bool is_staged = backup.manifest.has_value();
  if (!is_staged) backup.manifest = HF_TRY(ReadBackupManifest(files, path));
  if (!backup.manifest) {
    if (!own && own.error().code != ErrorCode::kNotFound) return std::nullopt;
    // Parts are newer than an unsharded backup beside them, because BACKUP TO refuses their folder.
    if (own && !CheckpointOfBackup(files, path)) return std::nullopt;
    backup.parts = HF_TRY(ListBackupParts(files, path));
    if (backup.parts.empty()) return std::nullopt;
    return backup;
  }
  for (const auto& [group, id] : backup.manifest->checkpoint_ids) {
    std::string folder = aof::JoinPath(staging, group);
    if (!is_staged || !HF_TRY(files.Exists(folder))) folder = aof::JoinPath(path, group);
    Result<StoredBackup> part = ReadPartOf(files, folder, backup.manifest);
    if (!part) {
      backup.problems.push_back(
          fmt::format("the part of the group {} is unusable: {}", group, part.error().message));
      continue;
    }
    if (part->backup_id != backup.manifest->id)
      backup.problems.push_back(folder + " is not the part that the manifest lists");
    backup.parts.push_back(*std::move(part));
  }
  return backup;
}

Status CheckPartsFit(std::span<const StoredBackup> parts, const commands::ShardSet& wanted,
                     bool accepts_loss) {
  struct Coverage {
    const StoredBackup* first = nullptr;
    commands::ShardSet shards;
  };
  std::map<uint64_t, Coverage> clusters;
  for (const StoredBackup& part : parts) {
    if (part.root_id == 0) continue;
    Coverage& known = clusters[part.root_id];
    if (!wanted.all() && (part.shards & wanted).none()) continue;
    if (known.first == nullptr) known.first = &part;
    if (const commands::ShardSet doubled = known.shards & part.shards & wanted; doubled.any()) {
      return MakeError(
          ErrorCode::kInvalidArgument,
          fmt::format("{}: another part has the slots {} too; name each part of one backup once",
                      part.path, commands::FormatSlotRanges(doubled)));
    }
    if (part.backup_id != known.first->backup_id && !accepts_loss) {
      return MakeError(ErrorCode::kInvalidArgument,
                       fmt::format("{} of {} and {} of {} belong to different backups",
                                   known.first->path, aof::ExactTimeText(known.first->time_ms),
                                   part.path, aof::ExactTimeText(part.time_ms)));
    }
    known.shards |= part.shards;
  }
  for (const auto& [root, known] : clusters) {
    if (accepts_loss || (wanted & ~known.shards).none()) continue;
    return MakeError(ErrorCode::kInvalidArgument,
                     "no part of the sharded backup has the slots " +
                         commands::FormatSlotRanges(wanted & ~known.shards));
  }
  return {};
}

}  // namespace holdfast
