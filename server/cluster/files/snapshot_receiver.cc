#include "server/cluster/files/snapshot_receiver.h"

#include <fmt/core.h>

#include <algorithm>

#include "aof/format/manifest.h"
#include "aof/read/log_recovery.h"
#include "holdfast/check.h"
#include "server/cluster/files/node_directory.h"
#include "server/cluster/files/node_files.h"
#include "server/cluster/files/snapshot_sender.h"

namespace holdfast::cluster {
namespace {

constexpr int64_t kLongestChunkRepeatMs = 16'000;

Status CheckChunkSize(const Chunk& chunk, uint64_t file_bytes) {
  if (chunk.file_bytes == file_bytes && chunk.offset < file_bytes &&
      chunk.bytes.size() == std::min(kSnapshotChunkBytes, file_bytes - chunk.offset))
    return {};
  return MakeError(ErrorCode::kCorruption,
                   fmt::format("a chunk of its file {} has the wrong size", chunk.file));
}

}  // namespace

SnapshotReceiver::SnapshotReceiver(const StoreParts& parts, SnapshotTransfer::Callbacks callbacks,
                                   std::function<bool()> is_stopping)
    : files_(*parts.file_system),
      clock_(*parts.clock),
      path_(IncomingDirectory(*parts.config)),
      callbacks_(std::move(callbacks)),
      is_stopping_(std::move(is_stopping)),
      report_(parts.logger, *parts.clock) {}

void SnapshotReceiver::OnOffer(NodeId from, const LogPoint& snapshot) {
  const int64_t now_ms = clock_.MonotonicMs();
  if (has_delivered_ || now_ms < paused_until_ms_) return;
  if (snapshot.index < kLeastBaseIndex || snapshot.term == 0 || snapshot.members.CountVoters() == 0)
    return;
  if (fetch_) {
    if (now_ms - fetch_->progress_ms < kRepeatsUntilStalled * repeat_ms_) return;
    Interrupt(*fetch_, "the sender does not answer");
  }
  Fetch& fetch = fetch_.emplace(Fetch());
  fetch.from = from;
  fetch.snapshot = snapshot;
  fetch.progress_ms = now_ms;
  RequestMetadata(fetch);
}

void SnapshotReceiver::OnChunk(NodeId from, const Chunk& chunk) {
  if (!fetch_ || has_delivered_) return;
  Fetch& fetch = *fetch_;
  if (from != fetch.from || chunk.snapshot_index != fetch.snapshot.index) return;
  // The sender has nothing left to do once all chunks have arrived.
  if (fetch.checkpoint && fetch.requested.empty()) return;
  if (fetch.checkpoint_id == 0) fetch.checkpoint_id = chunk.checkpoint_id;
  if (chunk.checkpoint_id == 0 || chunk.checkpoint_id != fetch.checkpoint_id)
    return Interrupt(fetch, "the sender no longer has it");
  const Status taken = fetch.checkpoint ? TakeFileChunk(fetch, *fetch.checkpoint, chunk)
                                        : TakeMetadata(fetch, chunk);
  if (!taken) Fail(fetch, taken.error());
}

Status SnapshotReceiver::TakeMetadata(Fetch& fetch, const Chunk& chunk) {
  if (chunk.file != aof::kCheckpointFile || chunk.offset != fetch.metadata.size()) return {};
  HF_TRY_STATUS(CheckChunkSize(chunk, std::min(chunk.file_bytes, kMostMetadataBytes)));
  fetch.metadata += chunk.bytes;
  fetch.progress_ms = clock_.MonotonicMs();
  if (fetch.metadata.size() == chunk.file_bytes) return BeginFiles(fetch);
  RequestMetadata(fetch);
  return {};
}

Status SnapshotReceiver::BeginFiles(Fetch& fetch) {
  snapshot::CheckpointMetadata metadata = HF_TRY(snapshot::ParseCheckpoint(fetch.metadata, path_));
  if (metadata.id != fetch.checkpoint_id || IndexOfCut(metadata.cut_frame) != fetch.snapshot.index)
    return MakeError(ErrorCode::kCorruption, "its metadata does not match the offer");
  // Two nodes may give the same name to different tables.
  const bool keeps_tables = std::exchange(files_from_, fetch.from) == fetch.from;
  IncomingCheckpoint& checkpoint = fetch.checkpoint.emplace(files_, path_);
  HF_TRY_STATUS(checkpoint.Begin(std::move(metadata), fetch.metadata, keeps_tables));
  report_.Write(LogLevel::kNotice,
                fmt::format("Receiving the snapshot at entry {} from node {:016x}: {} bytes, of "
                            "which {} are already here",
                            fetch.snapshot.index, fetch.from, checkpoint.total_bytes(),
                            checkpoint.done_bytes()));
  fetch.progress_ms = clock_.MonotonicMs();
  FillWindow(fetch, checkpoint);
  return {};
}

Status SnapshotReceiver::TakeFileChunk(Fetch& fetch, IncomingCheckpoint& checkpoint,
                                       const Chunk& chunk) {
  const auto answered = std::ranges::find_if(fetch.requested, [&](const Position& position) {
    return position.offset == chunk.offset &&
           checkpoint.entries()[position.file].name == chunk.file;
  });
  if (answered == fetch.requested.end()) {
    // A second answer shows that the link is slow, and that repetitions only add to its load.
    if (std::exchange(fetch.has_repeated, false))
      repeat_ms_ = std::min(2 * repeat_ms_, kLongestChunkRepeatMs);
    fetch.progress_ms = clock_.MonotonicMs();
    return {};
  }
  // An earlier message was lost. Tick requests it again, together with this chunk.
  if (answered != fetch.requested.begin()) return {};
  HF_TRY_STATUS(CheckChunkSize(chunk, checkpoint.entries()[answered->file].bytes));
  HF_CHECK(chunk.offset == checkpoint.stored_bytes(answered->file));
  HF_TRY_STATUS(checkpoint.Append(answered->file, chunk.bytes));
  fetch.requested.pop_front();
  if (clock_.MonotonicMs() - fetch.progress_ms < repeat_ms_ / 8 &&
      chunk.bytes.size() == kSnapshotChunkBytes)
    repeat_ms_ = std::max(repeat_ms_ / 2, kRepeatMs);  // The link is fast again.
  fetch.progress_ms = clock_.MonotonicMs();
  FillWindow(fetch, checkpoint);
  return {};
}

void SnapshotReceiver::FillWindow(Fetch& fetch, const IncomingCheckpoint& checkpoint) {
  Position& next = fetch.next;
  while (fetch.requested.size() < kWindow && next.file < checkpoint.entries().size()) {
    const snapshot::CheckpointFileEntry& entry = checkpoint.entries()[next.file];
    next.offset = std::max(next.offset, checkpoint.stored_bytes(next.file));
    if (next.offset >= entry.bytes) {
      next = {.file = next.file + 1};
      continue;
    }
    fetch.requested.push_back(next);
    Request(fetch, entry.name, next.offset);
    next.offset += kSnapshotChunkBytes;
  }
}

void SnapshotReceiver::RepeatRequests(Fetch& fetch) {
  fetch.has_repeated = true;
  if (!fetch.checkpoint) return RequestMetadata(fetch);
  for (const Position& position : fetch.requested)
    Request(fetch, fetch.checkpoint->entries()[position.file].name, position.offset);
}

void SnapshotReceiver::RequestMetadata(Fetch& fetch) {
  Request(fetch, aof::kCheckpointFile, fetch.metadata.size());
}

void SnapshotReceiver::Request(Fetch& fetch, std::string_view file, uint64_t offset) {
  fetch.requested_ms = clock_.MonotonicMs();
  callbacks_.send(fetch.from, ChunkRequest{.snapshot_index = fetch.snapshot.index,
                                           .file = std::string(file),
                                           .offset = offset});
}

void SnapshotReceiver::Tick() {
  if (!fetch_ || has_delivered_) return;
  Fetch& fetch = *fetch_;
  if (fetch.checkpoint && fetch.requested.empty()) return Verify(fetch, *fetch.checkpoint);
  const int64_t now_ms = clock_.MonotonicMs();
  if (now_ms - fetch.progress_ms >= kGiveUpMs)
    return Interrupt(fetch, "the sender does not answer");
  if (now_ms - std::max(fetch.progress_ms, fetch.requested_ms) >= repeat_ms_) RepeatRequests(fetch);
}

void SnapshotReceiver::Verify(Fetch& fetch, IncomingCheckpoint& checkpoint) {
  const Status verified = checkpoint.Finish([&]() -> Status {
    if (is_stopping_()) return MakeError(ErrorCode::kUnavailable, "the node is stopping");
    // The answer to this request is empty. It makes the sender keep the log after the snapshot.
    if (clock_.MonotonicMs() - fetch.requested_ms >= SnapshotSender::kIdleMs / 6)
      RequestMetadata(fetch);
    return {};
  });
  if (!verified && verified.error().code == ErrorCode::kUnavailable)
    return Interrupt(fetch, verified.error().message);
  if (!verified) return Fail(fetch, verified.error());
  report_.Write(LogLevel::kNotice,
                fmt::format("Received and verified the snapshot at entry {} from node {:016x}",
                            fetch.snapshot.index, fetch.from));
  has_delivered_ = true;
  repeat_ms_ = kRepeatMs;
  const LogPoint snapshot = fetch.snapshot;  // The callback may call Resume, which ends the fetch.
  callbacks_.on_received(snapshot);
}

void SnapshotReceiver::Interrupt(const Fetch& fetch, std::string_view reason) {
  // It is normal that a newer snapshot replaces the offered one before the transfer begins.
  if (fetch.checkpoint) {
    report_.Write(LogLevel::kNotice,
                  fmt::format("The transfer of the snapshot at entry {} from node {:016x} was "
                              "interrupted: {}",
                              fetch.snapshot.index, fetch.from, reason));
  }
  fetch_.reset();
}

void SnapshotReceiver::Fail(const Fetch& fetch, const Error& error) {
  const std::string_view advice =
      error.code == ErrorCode::kNoSpace ? "; free disk space, or replace this node" : "";
  report_.Write(LogLevel::kWarning,
                fmt::format("The snapshot at entry {} from node {:016x} is discarded, and will be "
                            "fetched again: {}{}",
                            fetch.snapshot.index, fetch.from, error.message, advice));
  fetch_.reset();
  files_from_ = 0;
  // No later transfer continues with files that have no metadata, even if some cannot be removed.
  static_cast<void>(files_.Unlink(aof::JoinPath(path_, aof::kCheckpointFile)));
  static_cast<void>(aof::RemoveCheckpointDirectory(files_, path_));
  paused_until_ms_ = clock_.MonotonicMs() + kPauseAfterErrorMs;
}

void SnapshotReceiver::Resume() {
  if (std::exchange(has_delivered_, false)) fetch_.reset();
}

TransferProgress SnapshotReceiver::Progress() const {
  if (!fetch_ || !fetch_->checkpoint) return {};
  return {.done_bytes = fetch_->checkpoint->done_bytes(),
          .total_bytes = fetch_->checkpoint->total_bytes()};
}

}  // namespace holdfast::cluster
