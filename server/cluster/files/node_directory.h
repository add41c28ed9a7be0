// The data directory of a node, and the steps that change it while the node's store and log are
// closed. formats.md lists its files.
//
// Each step is atomic or can be repeated after a crash. One thread calls these functions. An error
// is a sentence for the operator, which names the way out where there is one.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "engine/config/config.h"
#include "engine/core/core.h"
#include "holdfast/file_system.h"
#include "holdfast/result.h"
#include "server/cluster/files/group_seed.h"
#include "server/cluster/files/node_files.h"
#include "server/cluster/log/members.h"
#include "server/cluster/log/raft_log.h"

namespace holdfast::cluster {

// Returns nothing if the directory is empty or a standalone store's. It fails if it has only a part
// of a node's files, or files of different clusters.
Result<std::optional<NodeIdentity>> ReadNodeIdentity(FileSystem& files,
                                                     const config::Config& config);
// The same for a caller that has read the manifest, and has found `mark` in it.
Result<NodeIdentity> ReadIdentityBeside(FileSystem& files, const std::string& manifest_path,
                                        const aof::ClusterMark& mark);
// Keeps other processes from running or changing the node. It waits for `parts.lock_patience`.
Result<std::unique_ptr<FileLock>> LockNode(const StoreParts& parts);
// The index of the newest entry in the directory's checkpoint, or 0 if there is no checkpoint.
// The manifest that lists the checkpoint is durable on return.
Result<uint64_t> ReadSnapshotIndex(FileSystem& files, const config::Config& config);
// These forms also note in `parts.failures` that an error about damage has its advice.
Result<std::optional<NodeIdentity>> ReadNodeIdentity(const StoreParts& parts);
Result<uint64_t> ReadSnapshotIndex(const StoreParts& parts);

// The options with which the directory's log is opened while the node does not run.
RaftLogOptions LogOptionsOfDirectory(const StoreParts& parts);
// Returns true if the directory has a log, a checkpoint or an RDB file that a store would load.
Result<bool> DirectoryHasData(const StoreParts& parts);

// The next three functions take the node's lock themselves.
// Makes an empty directory, or that of a standalone store with its data, the first node of a new
// cluster. It opens the store to take a snapshot, which clears `import` in `parts.config`.
// The cluster follows no primary. A part of a full synchronization is refused.
// Data that comes from a cluster with shared settings keeps those and its level. Other data gets
// the users and shared parameters of the configuration. Only tests ask for level 1, which has none.
// With a seed, the directory must be empty, and the node begins a group of a sharded cluster.
Result<NodeIdentity> InitCluster(const StoreParts& parts, NodeId id, const NodeAddress& address,
                                 uint32_t level = commands::kSharedSettingsLevel,
                                 const GroupSeed* seed = nullptr);
// Makes an empty directory a node that joins its cluster when it starts.
Status PrepareJoin(const StoreParts& parts, const NodeIdentity& identity);
// Makes the node the only member of a cluster with a new id. Its whole log becomes committed.
// The new cluster follows no primary.
// If it is interrupted, ReadNodeIdentity fails until it has been run again.
Result<NodeIdentity> RecoverAsSingleNode(const StoreParts& parts, const NodeAddress& address);

// Puts the verified checkpoint in IncomingDirectory in force, as of `base`. The log is kept if it
// has that entry with the same term, and otherwise begins anew. The caller holds the node's lock.
// If the directory's own checkpoint is at least as new, the incoming one is only removed.
Status InstallCheckpoint(const StoreParts& parts, const LogPoint& base);

}  // namespace holdfast::cluster
