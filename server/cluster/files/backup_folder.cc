#include "server/cluster/files/backup_folder.h"

#include <fmt/core.h>
#include <sys/stat.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <optional>
#include <system_error>
#include <vector>

#include "engine/persistence/directory/data_directory.h"
#include "engine/support/whole_file.h"
#include "holdfast/check.h"
#include "snapshot/checkpoint/backup.h"
#include "snapshot/checkpoint/checkpoint_reader.h"
#include "snapshot/checkpoint/damage_file.h"
#include "snapshot/checkpoint/spare_file.h"

namespace holdfast::cluster {
namespace {

Status RemoveStagedFiles(const std::string& path) {
  HF_CHECK(path.contains(kBackupStagingName));
  std::error_code failed;
  std::filesystem::remove_all(path, failed);
  if (!failed) return {};
  return MakeError(ErrorCode::kIoError,
                   fmt::format("cannot remove {}: {}", path, failed.message()));
}

Result<std::string> FetchMetadata(const CheckpointFetcher& fetch) {
  for (std::string bytes;;) {
    const std::string piece = HF_TRY(fetch(aof::kCheckpointFile, bytes.size()));
    if (piece.empty()) return bytes;
    bytes += piece;
  }
}

Status FetchListedFile(FileSystem& files, const CheckpointFetcher& fetch,
                       const snapshot::CheckpointFileEntry& entry, const std::string& path) {
  const auto file = HF_TRY(files.Open(path, {.write = true, .create = true, .exclusive = true}));
  for (uint64_t at = 0; at < entry.bytes;) {
    const std::string piece = HF_TRY(fetch(entry.name, at));
    if (piece.empty())
      return MakeError(ErrorCode::kCorruption, "the node's file " + entry.name + " is too short");
    const std::string_view pieces[] = {piece};
    HF_TRY_STATUS(file->WriteAt(at, pieces));
    at += piece.size();
  }
  return file->Sync();
}

// The node releases a snapshot that is not read for a minute, but a failed check needs it again.
Status VerifyFetchedCheckpoint(FileSystem& files, const CheckpointFetcher& fetch,
                               const std::string& path) {
  constexpr int kRenewalSeconds = 10;
  auto renewed = std::chrono::steady_clock::now();
  bool is_pinned = true;
  return snapshot::VerifyCheckpoint(files, path, [&](uint64_t, uint64_t) {
    const auto now = std::chrono::steady_clock::now();
    if (is_pinned && now - renewed >= std::chrono::seconds(kRenewalSeconds)) {
      renewed = now;
      is_pinned = fetch(aof::kCheckpointFile, 0).has_value();
    }
    return Status();
  });
}

// A rename would replace a link and leave its target outdated, and it cannot move a mount point.
bool IsLinkOrMountPoint(const std::string& path, const std::string& parent) {
  struct stat own = {};
  struct stat outer = {};
  return ::lstat(path.c_str(), &own) == 0 && ::stat(parent.c_str(), &outer) == 0 &&
         (S_ISLNK(own.st_mode) || (S_ISDIR(own.st_mode) && own.st_dev != outer.st_dev));
}

}  // namespace

BackupFolder::BackupFolder(FileSystem& files, const config::Config& config, std::string path)
    : files_(files),
      append_dirname_(config.Text("appenddirname")),
      append_filename_(config.Text("appendfilename")),
      path_(std::move(path)),
      staging_(aof::JoinPath(path_, kBackupStagingName)) {}

BackupFolder::~BackupFolder() {
  if (lock_ != nullptr) static_cast<void>(EmptyStaging());  // The next backup tries again.
}

Status BackupFolder::Open() {
  HF_CHECK(lock_ == nullptr);
  if (!HF_TRY(files_.Exists(path_))) {
    HF_TRY_STATUS(files_.CreateDirectory(path_));
    HF_TRY_STATUS(files_.SyncDirectory(aof::JoinPath(path_, "..")));
  }
  lock_ = HF_TRY(files_.Lock(aof::JoinPath(path_, kBackupLockName)));
  HF_TRY_STATUS(EmptyStaging());
  HF_TRY_STATUS(files_.CreateDirectory(staging_));
  return files_.SyncDirectory(path_);
}

// A part may replace only what BACKUP TO would replace.
Status BackupFolder::CheckReplaceable(const std::string& group,
                                      const aof::HashKey& hash_key) const {
  const std::string part = aof::JoinPath(path_, group);
  if (IsLinkOrMountPoint(part, path_)) {
    return MakeError(ErrorCode::kInvalidArgument,
                     part + " is a link or a mount point, but all parts must be in one folder");
  }
  if (!HF_TRY(files_.Exists(part))) return {};
  const snapshot::BackupSource source{.hash_key = hash_key,
                                      .append_dirname = append_dirname_,
                                      .append_filename = append_filename_,
                                      .lock_name = std::string(DataDirectory::kLockName)};
  const auto begun = snapshot::BeginBackup(files_, source, part);
  if (begun) return {};
  Error error = begun.error();
  if (error.code == ErrorCode::kCorruption || error.code == ErrorCode::kInvalidArgument)
    error.message += "; use another folder, or move " + part + " away";
  return std::unexpected(std::move(error));
}

// A damaged file of the earlier backup would otherwise make all later backups fail.
Result<uint64_t> BackupFolder::AddPart(const std::string& group,
                                       const CheckpointFetcher& fetch) const {
  HF_CHECK(lock_ != nullptr);
  if (const auto earlier = ReadStoredBackup(files_, aof::JoinPath(path_, group))) {
    Result<uint64_t> id = CopyPart(group, fetch, earlier->checkpoint);
    if (id || id.error().code != ErrorCode::kCorruption) return id;
  }
  return CopyPart(group, fetch, "");
}

Result<uint64_t> BackupFolder::CopyPart(const std::string& group, const CheckpointFetcher& fetch,
                                        const std::string& earlier_checkpoint) const {
  const std::string name = aof::CheckpointName(append_filename_, 1);
  const std::string part = aof::JoinPath(staging_, group);
  const std::string logs = aof::JoinPath(part, append_dirname_);
  const std::string checkpoint = aof::JoinPath(logs, name);
  const std::string bytes = HF_TRY(FetchMetadata(fetch));
  const auto metadata = HF_TRY(snapshot::ParseCheckpoint(bytes, checkpoint));
  HF_TRY_STATUS(snapshot::RefuseDamagedKeys(metadata));
  HF_TRY_STATUS(CheckReplaceable(group, metadata.hash_key));
  HF_TRY_STATUS(RemoveStagedFiles(part));
  for (const std::string& made : {part, logs, checkpoint})
    HF_TRY_STATUS(files_.CreateDirectory(made));
  snapshot::CheckpointMetadata earlier;
  if (!earlier_checkpoint.empty())
    earlier = HF_TRY(snapshot::ReadCheckpoint(files_, earlier_checkpoint));
  for (const snapshot::CheckpointFileEntry& entry : metadata.files) {
    const std::string to = aof::JoinPath(checkpoint, entry.name);
    const auto known = std::ranges::lower_bound(earlier.files, entry.name, {},
                                                &snapshot::CheckpointFileEntry::name);
    if (known != earlier.files.end() && *known == entry) {
      std::error_code failed;
      std::filesystem::create_hard_link(aof::JoinPath(earlier_checkpoint, entry.name), to, failed);
      if (!failed) continue;
    }
    HF_TRY_STATUS(FetchListedFile(files_, fetch, entry, to));
  }
  HF_TRY_STATUS(WriteWholeFile(files_, aof::JoinPath(checkpoint, aof::kCheckpointFile), bytes));
  HF_TRY_STATUS(snapshot::WriteSpareFile(files_, checkpoint));
  HF_TRY_STATUS(VerifyFetchedCheckpoint(files_, fetch, checkpoint));
  aof::Manifest manifest;
  manifest.hash_key = metadata.hash_key;
  manifest.checkpoints.push_back({.name = name, .sequence = 1, .id = metadata.id});
  HF_TRY_STATUS(aof::WriteManifest(
      files_, aof::JoinPath(logs, aof::ManifestFileName(append_filename_)), manifest));
  for (const std::string& made : {checkpoint, part, staging_})
    HF_TRY_STATUS(files_.SyncDirectory(made));
  return metadata.id;
}

Status BackupFolder::Commit(const BackupManifest& manifest) {
  HF_CHECK(lock_ != nullptr && !manifest.checkpoint_ids.empty());
  const std::string text = FormatBackupManifest(manifest);
  const auto write_manifest = [&](const std::string& folder) {
    const std::string target = aof::JoinPath(folder, kBackupManifestName);
    return ReplaceFile(files_, {folder, target + ".tmp", target}, text);
  };
  std::vector<StoredBackup> parts;
  for (const auto& [group, id] : manifest.checkpoint_ids) {
    const std::string part = aof::JoinPath(staging_, group);
    HF_TRY_STATUS(write_manifest(aof::JoinPath(part, append_dirname_)));
    parts.push_back(HF_TRY(ReadStoredBackup(files_, part)));
  }
  HF_TRY_STATUS(CheckPartsFit(parts, ~commands::ShardSet(), /*accepts_loss=*/false));
  const auto metadata = HF_TRY(snapshot::ReadCheckpoint(files_, parts.front().checkpoint));
  for (const StoredBackup& earlier : HF_TRY(ListBackupParts(files_, path_)))
    HF_TRY_STATUS(CheckReplaceable(earlier.group, metadata.hash_key));
  HF_TRY_STATUS(write_manifest(staging_));  // From here on, readers use the new backup.
  return EmptyStaging();
}

Status BackupFolder::SetAside(const std::string& group) {
  const std::string part = aof::JoinPath(path_, group);
  if (!HF_TRY(files_.Exists(part))) return {};
  return files_.Rename(part, aof::JoinPath(staging_, group + "@old"));
}

// Committed parts move to their places, and everything else is removed. Each step can be repeated.
Status BackupFolder::EmptyStaging() {
  if (const auto manifest = HF_TRY(ReadBackupManifest(files_, staging_))) {
    HF_TRY_STATUS(files_.SyncDirectory(staging_));
    for (const auto& [group, id] : manifest->checkpoint_ids) {
      const std::string staged = aof::JoinPath(staging_, group);
      if (!HF_TRY(files_.Exists(staged))) continue;
      HF_TRY_STATUS(SetAside(group));
      HF_TRY_STATUS(files_.Rename(staged, aof::JoinPath(path_, group)));
    }
    for (const StoredBackup& part : HF_TRY(ListBackupParts(files_, path_))) {
      if (!manifest->checkpoint_ids.contains(part.group)) HF_TRY_STATUS(SetAside(part.group));
    }
    for (const std::string& changed : {path_, staging_})
      HF_TRY_STATUS(files_.SyncDirectory(changed));
    HF_TRY_STATUS(files_.Rename(aof::JoinPath(staging_, kBackupManifestName),
                                aof::JoinPath(path_, kBackupManifestName)));
    HF_TRY_STATUS(files_.SyncDirectory(path_));
  }
  return RemoveStagedFiles(staging_);
}

}  // namespace holdfast::cluster
