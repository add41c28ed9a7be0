#include "server/cluster/bootstrap/bootstrap_directory.h"

#include <fmt/core.h>

#include <cstdint>

#include "aof/format/manifest.h"
#include "aof/read/log_recovery.h"
#include "engine/commands/cluster_node.h"
#include "engine/persistence/directory/unread_data.h"
#include "engine/support/whole_file.h"
#include "holdfast/logger.h"
#include "server/cluster/files/node_directory.h"
#include "server/cluster/log/log_salvage.h"
#include "server/cluster/log/raft_log.h"
#include "server/cluster/node/node_setup.h"
#include "server/cluster/raft/initial_voters.h"

namespace holdfast::cluster {
namespace {

// While this file exists, the directory has only what an unfinished FoundGroup has written.
std::string FoundingMarkPath(const config::Config& config) {
  return aof::JoinPath(config.Text("dir"), "raft.founding");
}

Status RemoveFoundingMark(const StoreParts& parts) {
  HF_TRY_STATUS(parts.file_system->Unlink(FoundingMarkPath(*parts.config)));
  return parts.file_system->SyncDirectory(parts.config->Text("dir"));
}

// One rename empties the directory. The files are kept, in case an operator has put data there.
Result<std::string> MoveNodeFilesAway(const StoreParts& parts) {
  FileSystem& files = *parts.file_system;
  const std::string directory = parts.config->Text("dir");
  std::string path = aof::JoinPath(directory, fmt::format("{}{:08x}", kDiscardedLogPrefix,
                                                          parts.random->NextRandom() & UINT32_MAX));
  HF_TRY_STATUS(aof::RemoveCheckpointDirectory(files, IncomingDirectory(*parts.config)));
  HF_TRY_STATUS(files.Rename(ManifestDirectory(*parts.config), path));
  HF_TRY_STATUS(files.SyncDirectory(directory));
  return path;
}

// The node has never run, so its log has only a base.
Status RecordInitialVoters(const StoreParts& parts, const InitialGroup& group) {
  const uint64_t index = HF_TRY(ReadSnapshotIndex(parts));
  LogPoint base{.index = index, .term = 0, .members = {}};
  {
    const auto log = HF_TRY(RaftLog::Open(LogOptionsOfDirectory(parts), index));
    base.term = log->TermOf(index);
    base.members = log->MembersAt(index).members;
  }
  for (const InitialNode& node : group.nodes)
    base.members.removed.push_back(PlaceholderFor(node.name));
  return RaftLog::Reset(LogOptionsOfDirectory(parts), base);
}

}  // namespace

Result<std::optional<NodeIdentity>> ReadIdentityOfGroupNode(const StoreParts& parts) {
  FileSystem& files = *parts.file_system;
  if (HF_TRY(files.Exists(FoundingMarkPath(*parts.config)))) {
    const auto lock = HF_TRY(LockNode(parts));
    // The holder of the lock may have finished meanwhile.
    if (HF_TRY(files.Exists(FoundingMarkPath(*parts.config)))) {
      if (HF_TRY(files.Exists(ManifestDirectory(*parts.config)))) {
        const std::string path = HF_TRY(MoveNodeFilesAway(parts));
        parts.logger->Write(LogLevel::kWarning,
                            "The founding of a cluster was interrupted. Its files are in " + path);
      }
      HF_TRY_STATUS(RemoveFoundingMark(parts));
    }
  }
  return ReadNodeIdentity(parts);
}

Status RefuseUnfinishedFounding(const StoreParts& parts) {
  const std::string mark = FoundingMarkPath(*parts.config);
  if (!HF_TRY(parts.file_system->Exists(mark))) return {};
  return MakeError(ErrorCode::kInvalidArgument,
                   fmt::format("a server has begun to found a cluster in this directory, and has "
                               "not finished. Stop it, and delete {} and the files that it has "
                               "left in {}",
                               mark, ManifestDirectory(*parts.config)));
}

Status RequireEmptyDirectory(const StoreParts& parts) {
  const std::string directory = parts.config->Text("dir");
  if (HF_TRY(ReadNodeIdentity(parts))) {
    return MakeError(ErrorCode::kBusy,
                     fmt::format("another process has made {} a node's meanwhile", directory));
  }
  if (!HF_TRY(DirectoryHasData(parts)))
    return RefuseLogsOfOtherNames(*parts.file_system, *parts.config);
  return MakeError(ErrorCode::kInvalidArgument,
                   fmt::format("{} holds the data of a standalone store, but cluster-initial-group "
                               "needs an empty directory. Empty it, or begin a new cluster with "
                               "this data by running 'holdfast-server cluster init' on this node",
                               directory));
}

Result<NodeIdentity> FoundGroup(const StoreParts& parts, const InitialGroup& group,
                                const GroupSeed* seed) {
  {
    const auto lock = HF_TRY(LockNode(parts));
    HF_TRY_STATUS(RequireEmptyDirectory(parts));
    HF_TRY_STATUS(WriteWholeFile(*parts.file_system, FoundingMarkPath(*parts.config), ""));
    HF_TRY_STATUS(parts.file_system->SyncDirectory(parts.config->Text("dir")));
  }
  NodeIdentity identity = HF_TRY(InitNode(parts, commands::kSharedSettingsLevel, seed));
  const auto lock = HF_TRY(LockNode(parts));
  if (group.nodes.size() > 1) HF_TRY_STATUS(RecordInitialVoters(parts, group));
  HF_TRY_STATUS(RemoveFoundingMark(parts));
  return identity;
}

Result<std::optional<std::string>> DiscardUnusedNode(const StoreParts& parts) {
  const auto lock = HF_TRY(LockNode(parts));
  if (HF_TRY(ReadLostEnd(LogOptionsOfDirectory(parts)))) return std::nullopt;
  // A node takes no entries before it has a snapshot.
  if (const uint64_t index = HF_TRY(ReadSnapshotIndex(parts))) {
    const auto log = HF_TRY(RaftLog::Open(LogOptionsOfDirectory(parts), index));
    if (CountMissingVoters(log->MembersAt(log->last_index()).members) == 0) return std::nullopt;
  }
  return HF_TRY(MoveNodeFilesAway(parts));
}

}  // namespace holdfast::cluster
