#include "server/cluster/files/snapshot_sender.h"

#include <fmt/core.h>

#include <algorithm>
#include <string>
#include <utility>

#include "aof/format/manifest.h"
#include "holdfast/check.h"
#include "server/cluster/files/node_files.h"
#include "server/cluster/files/pinned_checkpoint.h"
#include "snapshot/checkpoint/dictionary_copies.h"
#include "snapshot/checkpoint/hot_list.h"
#include "snapshot/checkpoint/json_index_file.h"
#include "snapshot/checkpoint/strings_file.h"
#include "snapshot/checkpoint/text_file.h"
#include "snapshot/format/dictionary_file.h"

namespace holdfast::cluster {

class SnapshotSender::OpenCheckpoint {
 public:
  // Returns null if the newest checkpoint has another index. It fails with kNotFound if a file is
  // missing, which happens when a newer snapshot removes the checkpoint meanwhile.
  static Result<std::shared_ptr<OpenCheckpoint>> Open(const StoreParts& parts, uint64_t index,
                                                      bool needs_hot_list) {
    FileSystem& files = *parts.file_system;
    const aof::Manifest manifest = HF_TRY(aof::ReadManifest(files, ManifestPath(*parts.config)));
    auto newest = HF_TRY(ReadNewestCheckpoint(files, *parts.config, manifest));
    if (!newest || IndexOfCut(newest->metadata.cut_frame) != index) return nullptr;
    auto checkpoint = std::make_shared<OpenCheckpoint>(parts, *std::move(newest));
    const ListedCheckpoint& listed = checkpoint->listed_;
    // The peer gets a sound copy of the dictionaries under both names. If there is none, the files
    // are sent as they are, like any other damaged file.
    const auto copies = snapshot::CheckDictionaryCopies(files, listed.path, listed.metadata);
    for (const snapshot::CheckpointFileEntry& entry : listed.metadata.files) {
      const bool is_copy = copies && snapshot::IsDictionaryFile(entry.name);
      Status pinned = checkpoint->pin_.Add(
          entry.name, aof::JoinPath(listed.path, is_copy ? copies->sound_name : entry.name));
      if (!pinned && (needs_hot_list || entry.name != snapshot::kHotListFile))
        return std::unexpected(std::move(pinned).error());
      checkpoint->file_bytes_[entry.name] = entry.bytes;
    }
    return checkpoint;
  }

  OpenCheckpoint(const StoreParts& parts, ListedCheckpoint listed)
      : listed_(std::move(listed)),
        pin_(*parts.file_system, *parts.config, index(), listed_.metadata.files.size()) {}

  uint64_t index() const { return IndexOfCut(listed_.metadata.cut_frame); }
  CheckpointGeneration Generation() const {
    if (snapshot::VersionOfCheckpoint(listed_.metadata_bytes) < snapshot::kFirstVersionWithFeatures)
      return CheckpointGeneration::kWithoutFeatures;
    if (snapshot::ListsTextFile(listed_.metadata, snapshot::kLargeStringsFile))
      return CheckpointGeneration::kLargeStrings;
    if (snapshot::ListsTextFile(listed_.metadata, snapshot::kJsonHashKeysFile))
      return CheckpointGeneration::kJsonHashKeys;
    // Both features came with version 0.5.0.
    return snapshot::ListsTextFile(listed_.metadata, snapshot::kStringsFile) ||
                   snapshot::ListsTextFile(listed_.metadata, snapshot::kJsonIndexFile)
               ? CheckpointGeneration::kSeparateStrings
               : CheckpointGeneration::kWithFeatures;
  }

  // Fills in the rest of a chunk that has its file and offset.
  Status Read(Chunk& chunk) {
    const bool is_metadata = chunk.file == aof::kCheckpointFile;
    const auto found = file_bytes_.find(chunk.file);
    if (!is_metadata && found == file_bytes_.end())
      return MakeError(ErrorCode::kInvalidArgument, "it asked for a file that is not listed");
    chunk.file_bytes = is_metadata ? listed_.metadata_bytes.size() : found->second;
    if (chunk.offset > chunk.file_bytes)
      return MakeError(ErrorCode::kInvalidArgument, "it asked for bytes after the end of a file");
    const uint64_t bytes = std::min(kSnapshotChunkBytes, chunk.file_bytes - chunk.offset);
    chunk.checkpoint_id = listed_.metadata.id;
    if (is_metadata) {
      chunk.bytes = listed_.metadata_bytes.substr(chunk.offset, bytes);
      return {};
    }
    chunk.bytes.resize(bytes);
    const Result<size_t> count = pin_.ReadAt(chunk.file, chunk.offset, chunk.bytes);
    // The hot list is only a hint, which a store ignores if it is damaged. So zeros stand in for
    // its missing bytes.
    if (chunk.file == snapshot::kHotListFile) return {};
    if (!count) return std::unexpected(count.error());
    if (*count == bytes) return {};
    return MakeError(ErrorCode::kCorruption, fmt::format("checkpoint {}: its file {} is too short",
                                                         listed_.path, chunk.file));
  }

  // A receiver asks for the files in the order of their names.
  bool IsLast(const Chunk& chunk) const {
    return !file_bytes_.empty() && chunk.file == file_bytes_.rbegin()->first &&
           chunk.offset + chunk.bytes.size() == chunk.file_bytes;
  }

 private:
  const ListedCheckpoint listed_;
  PinnedCheckpoint pin_;
  std::map<std::string, uint64_t> file_bytes_;
};

SnapshotSender::SnapshotSender(const StoreParts& parts)
    : parts_(parts), report_(parts.logger, *parts.clock) {
  const Status removed = PinnedCheckpoint::RemoveLeftovers(*parts.file_system, *parts.config);
  if (removed) return;
  report_.Write(LogLevel::kWarning,
                "The files of an earlier transfer cannot be removed: " + removed.error().message);
}

Chunk SnapshotSender::Answer(NodeId from, const ChunkRequest& request) {
  Chunk gone{
      .snapshot_index = request.snapshot_index, .file = request.file, .offset = request.offset};
  Chunk chunk = gone;
  const Status filled = Fill(from, chunk);
  if (filled) return chunk;
  readers_.erase(from);
  report_.Write(LogLevel::kWarning,
                fmt::format("The snapshot at entry {} cannot be sent to node {:016x}: {}",
                            request.snapshot_index, from, filled.error().message));
  return gone;
}

Status SnapshotSender::Fill(NodeId peer, Chunk& chunk) {
  Reader* reader = HF_TRY(ReaderFor(peer, chunk.snapshot_index));
  if (reader == nullptr) return {};
  reader->asked_ms = parts_.clock->MonotonicMs();
  HF_TRY_STATUS(reader->checkpoint->Read(chunk));
  HF_CHECK(chunk.bytes.size() <= kSnapshotChunkBytes);
  if (reader->checkpoint->IsLast(chunk) && !std::exchange(reader->has_finished, true)) {
    report_.Write(LogLevel::kNotice, fmt::format("Sent the snapshot at entry {} to node {:016x}",
                                                 chunk.snapshot_index, peer));
  }
  return {};
}

Result<SnapshotSender::Reader*> SnapshotSender::ReaderFor(NodeId peer, uint64_t index) {
  const auto known = readers_.find(peer);
  if (known != readers_.end() && known->second.checkpoint->index() == index) return &known->second;
  readers_.erase(peer);
  std::shared_ptr<OpenCheckpoint> checkpoint = HF_TRY(FindOrOpen(index));
  if (checkpoint == nullptr) return nullptr;
  report_.Write(LogLevel::kNotice,
                fmt::format("Sending the snapshot at entry {} to node {:016x}", index, peer));
  return &(readers_[peer] = {.checkpoint = std::move(checkpoint)});
}

Result<std::shared_ptr<SnapshotSender::OpenCheckpoint>> SnapshotSender::FindOrOpen(uint64_t index) {
  constexpr int kAttempts = 3;
  for (const auto& [peer, reader] : readers_) {
    if (reader.checkpoint->index() == index) return reader.checkpoint;
  }
  for (int attempt = 1; attempt < kAttempts; ++attempt) {
    auto opened = OpenCheckpoint::Open(parts_, index, /*needs_hot_list=*/true);
    if (opened || opened.error().code != ErrorCode::kNotFound) return opened;
  }
  return OpenCheckpoint::Open(parts_, index, /*needs_hot_list=*/false);
}

void SnapshotSender::CloseIdle() {
  const int64_t now_ms = parts_.clock->MonotonicMs();
  std::erase_if(readers_,
                [now_ms](const auto& entry) { return now_ms - entry.second.asked_ms >= kIdleMs; });
}

std::optional<uint64_t> SnapshotSender::OldestIndex() const {
  std::optional<uint64_t> oldest;
  for (const auto& [peer, reader] : readers_)
    oldest = std::min(oldest.value_or(UINT64_MAX), reader.checkpoint->index());
  return oldest;
}

std::map<NodeId, CheckpointGeneration> SnapshotSender::RequestedGenerations() const {
  std::map<NodeId, CheckpointGeneration> generations;
  for (const auto& [peer, reader] : readers_) generations[peer] = reader.checkpoint->Generation();
  return generations;
}

}  // namespace holdfast::cluster
