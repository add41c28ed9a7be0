#include "server/cluster/files/node_map.h"

#include <cstdint>
#include <vector>

#include "aof/check/node_history.h"
#include "aof/format/manifest.h"
#include "aof/read/map_commands.h"
#include "engine/persistence/directory/checkpoint_map.h"
#include "server/cluster/files/node_directory.h"
#include "server/cluster/files/node_files.h"
#include "server/cluster/log/raft_log.h"

namespace holdfast::cluster {

Result<std::optional<GroupMap>> ReadMapOfSnapshot(const StoreParts& parts) {
  FileSystem& files = *parts.file_system;
  const aof::Manifest manifest = HF_TRY(aof::ReadManifest(files, ManifestPath(*parts.config)));
  if (manifest.checkpoints.empty()) return std::nullopt;
  return ReadCheckpointMap(
      files, aof::JoinPath(ManifestDirectory(*parts.config), manifest.checkpoints.back().name));
}

Result<std::optional<GroupMap>> ReadNewestMap(const StoreParts& parts) {
  constexpr uint64_t kMapSearchBytes = uint64_t{1} << 20;
  const auto lock = HF_TRY(LockNode(parts));
  std::optional<GroupMap> newest = HF_TRY(ReadMapOfSnapshot(parts));
  const uint64_t index = HF_TRY(ReadSnapshotIndex(parts));
  const RaftLogOptions options = LogOptionsOfDirectory(parts);
  const auto log = HF_TRY(RaftLog::Open(options, index));
  aof::LogBatch batch;
  for (uint64_t next = index + 1; next <= log->last_index();) {
    const std::vector<Entry> entries = HF_TRY(log->Read(next, log->last_index(), kMapSearchBytes));
    batch.Clear();
    for (const Entry& entry : entries) {
      HF_TRY_STATUS(aof::AppendEntryToBatch({.index = next++, .payload = entry.payload},
                                            options.directory, batch));
    }
    for (const aof::LogCommand& command : batch.commands) {
      const auto args = batch.Args(command);
      if (aof::IsMapCommand(args)) newest = HF_TRY(ParseGroupMap(args[1], args[2]));
    }
  }
  return newest;
}

}  // namespace holdfast::cluster
