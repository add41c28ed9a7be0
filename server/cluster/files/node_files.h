// Reads and writes the small files that describe a node's directory: raft.node, the manifest and
// the metadata of the newest checkpoint. formats.md has their bytes.
//
// These are plain functions that block on the disk. Any thread may read, and only the holder of the
// node's lock writes. Errors name the file.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "aof/format/manifest.h"
#include "engine/config/config.h"
#include "holdfast/file_system.h"
#include "holdfast/result.h"
#include "server/cluster/log/members.h"
#include "snapshot/checkpoint/checkpoint.h"

namespace holdfast::cluster {

// The first node of a cluster has this term until its first start.
inline constexpr uint64_t kTermOfNewCluster = 1;
inline constexpr uint64_t kMostMetadataBytes = uint64_t{256} << 20;

// The contents of the file raft.node.
struct NodeIdentity {
  uint64_t cluster_id = 0;
  uint32_t group_id = 0;
  NodeId id = 0;
  std::vector<NodeAddress> seeds = {};  // A node asks these nodes to let it join.
  NodeId replaces = 0;                  // This member is removed once the node has joined.
};

struct NodeFile {
  NodeIdentity identity;
  // The id of the cluster that RecoverAsSingleNode took the node from, or 0. The recovery is
  // unfinished for as long as the manifest has that id.
  uint64_t recovered_from = 0;
};

std::string FormatNodeFile(const NodeFile& node);
// It trusts no byte, and fails with kCorruption or kUnsupported. `path` is only for messages.
Result<NodeFile> ParseNodeFile(std::string_view text, const std::string& path);
Result<NodeFile> ReadNodeFile(FileSystem& files, const std::string& path);
// Replaces the file atomically and durably.
Status WriteNodeFile(FileSystem& files, const config::Config& config, const NodeFile& node);

// <dir>/<appenddirname>/raft, which has raft.node, raft.vote and the segments.
std::string RaftDirectory(const config::Config& config);
// These two are for a reader that knows the path of the manifest, but not the configuration.
std::string RaftDirectoryBeside(const std::string& manifest_path);
std::string NodeFileBeside(const std::string& manifest_path);
// The directory in which a checkpoint from another node is collected.
std::string IncomingDirectory(const config::Config& config);
// <dir>/damaged, in which a node keeps the damaged files that it has replaced.
std::string DamagedDirectory(const config::Config& config);
std::string NodeFilePath(const config::Config& config);
// <dir>/<appenddirname>, which has the manifest and the checkpoints.
std::string ManifestDirectory(const config::Config& config);
std::string ManifestPath(const config::Config& config);

struct ListedCheckpoint {
  std::string path;
  std::string metadata_bytes;
  snapshot::CheckpointMetadata metadata;
};

// Reads only the metadata, and returns nothing if the manifest lists no checkpoint. It fails with
// kNotFound if the checkpoint has been removed.
Result<std::optional<ListedCheckpoint>> ReadNewestCheckpoint(FileSystem& files,
                                                             const config::Config& config,
                                                             const aof::Manifest& manifest);

// A longer file is kCorruption.
Result<std::string> ReadWholeFile(FileSystem& files, const std::string& path, uint64_t most_bytes);

}  // namespace holdfast::cluster
