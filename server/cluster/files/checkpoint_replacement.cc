#include "server/cluster/files/checkpoint_replacement.h"

#include <algorithm>
#include <vector>

#include "aof/format/manifest.h"
#include "aof/read/log_recovery.h"
#include "holdfast/check.h"
#include "server/cluster/files/node_directory.h"
#include "snapshot/checkpoint/checkpoint.h"

namespace holdfast::cluster {
namespace {

// Returns true if the log has the entry `base`. Otherwise the log begins anew there.
Result<bool> ContinueLogFrom(const StoreParts& parts, uint64_t log_index, const LogPoint& base) {
  const RaftLogOptions options = LogOptionsOfDirectory(parts);
  {
    const auto log = HF_TRY(RaftLog::Open(options, log_index));
    if (log->TermOf(base.index) == base.term) return true;
    if (base.index < log->base_index())
      return MakeError(ErrorCode::kUnavailable, "the node's log begins after that snapshot");
  }
  HF_TRY_STATUS(RaftLog::Reset(options, base));
  return false;
}

// An export of an earlier time needs the older checkpoints that `snapshot-keep` has kept. Those of
// `history-keep` are given up, because they may share a damaged table with the replaced one.
std::vector<aof::CheckpointEntry> CheckpointsBefore(const StoreParts& parts,
                                                    const aof::Manifest& manifest, uint64_t index) {
  std::vector<aof::CheckpointEntry> older = manifest.checkpoints;
  const int64_t surplus = std::ssize(older) - parts.config->Integer("snapshot-keep");
  if (surplus > 0) older.erase(older.begin(), older.begin() + surplus);
  if (!older.empty()) older.pop_back();
  std::erase_if(older, [&](const aof::CheckpointEntry& entry) {
    const auto metadata = snapshot::ReadCheckpoint(
        *parts.file_system, aof::JoinPath(ManifestDirectory(*parts.config), entry.name));
    return !metadata || IndexOfCut(metadata->cut_frame) >= index;
  });
  return older;
}

// Only the newest such checkpoint is kept, so that a failing disk does not fill up with them. For
// the same reason, only the damaged files are kept if it is known which they are.
Result<std::string> SetCheckpointAside(const StoreParts& parts, const std::string& path,
                                       const std::string& damage) {
  FileSystem& files = *parts.file_system;
  const std::string parent = DamagedDirectory(*parts.config);
  std::string target = aof::JoinPath(parent, "checkpoint");
  HF_TRY_STATUS(files.CreateDirectory(parent));
  HF_TRY_STATUS(aof::RemoveCheckpointDirectory(files, target));
  HF_TRY_STATUS(files.Rename(path, target));
  const std::vector<std::string> names = HF_TRY(files.List(target));
  const auto is_damaged = [&damage](const std::string& name) { return damage.contains(name); };
  if (std::ranges::none_of(names, is_damaged)) return target;
  for (const std::string& name : names) {
    if (!is_damaged(name)) HF_TRY_STATUS(files.Unlink(aof::JoinPath(target, name)));
  }
  return target;
}

}  // namespace

Result<std::string> ReplaceCheckpoint(const StoreParts& parts,
                                      const CheckpointReplacement& replacement) {
  const LogPoint& base = replacement.base;
  HF_CHECK(base.index >= kLeastBaseIndex && base.term != 0);
  FileSystem& files = *parts.file_system;
  const config::Config& config = *parts.config;
  const std::string incoming = IncomingDirectory(config);
  const std::string directory = ManifestDirectory(config);
  const std::string log_name = config.Text("appendfilename");
  const snapshot::CheckpointMetadata metadata = HF_TRY(snapshot::ReadCheckpoint(files, incoming));
  if (IndexOfCut(metadata.cut_frame) != base.index)
    return MakeError(ErrorCode::kCorruption, incoming + " has changed since it was verified");
  // The manifest may be the damaged part.
  const aof::Manifest old =
      aof::ReadManifest(files, ManifestPath(config)).value_or(aof::Manifest{});
  const bool keeps_log = HF_TRY(ContinueLogFrom(parts, replacement.log_index, base));

  HF_CHECK(replacement.identity.cluster_id != 0);
  aof::Manifest manifest;
  manifest.cluster = {.cluster_id = replacement.identity.cluster_id,
                      .group_id = replacement.identity.group_id};
  manifest.hash_key = metadata.hash_key;
  if (keeps_log && old.hash_key == manifest.hash_key)
    manifest.checkpoints = CheckpointsBefore(parts, old, base.index);
  int64_t sequence = old.checkpoints.empty() ? 1 : old.checkpoints.back().sequence + 1;
  while (HF_TRY(files.Exists(aof::JoinPath(directory, aof::CheckpointName(log_name, sequence)))))
    ++sequence;
  manifest.checkpoints.push_back(
      {.name = aof::CheckpointName(log_name, sequence), .sequence = sequence, .id = metadata.id});
  HF_TRY_STATUS(files.Rename(incoming, aof::JoinPath(directory, manifest.checkpoints.back().name)));
  HF_TRY_STATUS(files.SyncDirectory(directory));
  HF_TRY_STATUS(aof::WriteManifest(files, ManifestPath(config), manifest));

  // The node no longer needs the old files, so errors do not matter from here on.
  std::string set_aside_in;
  if (!old.checkpoints.empty()) {
    const std::string path = aof::JoinPath(directory, old.checkpoints.back().name);
    set_aside_in = SetCheckpointAside(parts, path, replacement.damage).value_or("");
  }
  static_cast<void>(aof::RemoveSupersededFiles(files, directory, log_name, manifest));
  return set_aside_in;
}

}  // namespace holdfast::cluster
