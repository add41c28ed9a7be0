#include "engine/replication/stream_follower.h"

#include <algorithm>
#include <chrono>
#include <string>

#include "engine/core/change_feed.h"
#include "holdfast/check.h"
#include "holdfast/text.h"

namespace holdfast {

StreamFollower::StreamFollower(const LinkParts& parts, const commands::Persistence& persistence)
    : parts_(parts),
      persistence_(persistence),
      stream_(parts.writer.position().offset, parts.writer.position().database) {
  HF_CHECK(!parts.writer.position().id.empty());
  unsynced_.push_back({parts.writer.log_position(), stream_.offset()});
  requested_offset_ = stream_.offset();
}

Error StreamFollower::Run() {
  while (true) {
    if (const Status stepped = Step(); !stepped) return stepped.error();
  }
}

Status StreamFollower::Step() {
  using std::chrono::milliseconds;
  if (!parts_.writer.StillLeads())
    return MakeError(ErrorCode::kUnavailable, "this node no longer leads the cluster");
  Acknowledge();
  const bool behind = has_unparsed_input_ || parts_.connection.spooled_bytes() > 0;
  if (!behind) parts_.control.EndChanges();
  const bool awaits_sync =
      synced_offset_ < sync_offset_ && parts_.core.clock().MonotonicMs() < awaits_sync_until_ms_;
  milliseconds wait =
      requested_offset_ != 0 || awaits_sync ? milliseconds(1) : commands::IoTimeout::kCheckInterval;
  if (behind) wait = {};
  const Result<size_t> read = parts_.connection.Read(stream_.Room(), wait);
  const size_t added = read.value_or(0);
  stream_.Added(added);
  has_unparsed_input_ |= added > 0;
  if (has_unparsed_input_) {
    if (!parts_.control.BeginChanges(parts_.job))
      return MakeError(ErrorCode::kUnavailable, "it was closed here");
    if (added == PrimaryStream::kReadBytes || parts_.connection.spooled_bytes() > 0)
      parts_.connection.Drain();
    ShowReceived();
    if (added == 0 || stream_.HasGrown()) HF_TRY_STATUS(ApplyParsed());
  }
  if (!read) return std::unexpected(read.error());
  return {};
}

Status StreamFollower::ApplyParsed() {
  has_unparsed_input_ = false;
  while (HF_TRY(stream_.Next(batch_))) HF_TRY_STATUS(Apply(batch_));
  return {};
}

Status StreamFollower::Apply(const aof::LogBatch& batch) {
  PrimaryWriter& writer = parts_.writer;
  // A SELECT between two groups counts as applied with the first one.
  const auto after = [&, position = writer.position()](size_t groups) mutable {
    const bool all = groups == batch.groups.size();
    position.offset = all ? stream_.offset() : batch.groups[groups].offset;
    position.database =
        all ? stream_.database() : batch.commands[batch.groups[groups].first_command].database;
    return position;
  };
  bool was_refused = false;
  const uint64_t start = writer.position().offset;
  const Status applied = writer.Apply(batch, after, [&](std::string_view reason) {
    was_refused |= !reason.empty();
    parts_.connection.Drain();
    ShowReceived();
    Acknowledge();
    return KeepWaiting(parts_, reason);
  });
  Relay(batch, start);
  HF_TRY_STATUS(applied);
  HF_DCHECK(writer.position().offset == stream_.offset());
  if (was_refused) parts_.control.UpdateFigures([](auto& figures) { figures.error.clear(); });
  // With `appendfsync no` the list could grow for long. A coarser one only delays an
  // acknowledgement.
  constexpr size_t kMostEntries = 4096;
  if (unsynced_.size() == kMostEntries) unsynced_.pop_back();
  unsynced_.push_back({writer.log_position(), stream_.offset()});
  NoteRequests(batch);
  return {};
}

// The backlog ends where the data does, even if only a part of the batch has been applied.
void StreamFollower::Relay(const aof::LogBatch& batch, uint64_t start) {
  if (parts_.core.role() != nullptr) return;
  ChangeFeed& feed = parts_.core.feed();
  const PrimaryPosition& position = parts_.writer.position();
  if (position.id.empty()) return feed.Reset("this store has applied only a part of a transaction");
  HF_CHECK(start <= position.offset && position.offset <= stream_.offset());
  feed.Relay(stream_.BytesAfter(start).substr(0, position.offset - start), batch,
             parts_.writer.log_position());
  feed.Deliver();
}

void StreamFollower::NoteRequests(const aof::LogBatch& batch) {
  constexpr int64_t kLongestSyncMs = 1000;
  for (const aof::LogCommand& command : batch.commands) {
    const auto args = batch.Args(command);
    if (args.size() != 3 || !EqualIgnoringCase(args[0], "replconf") ||
        !EqualIgnoringCase(args[1], "getack"))
      continue;
    requested_offset_ = stream_.offset();
    if (args[2] != "fsync") continue;
    parts_.core.log().RequestSync();
    sync_offset_ = stream_.offset();
    awaits_sync_until_ms_ = parts_.core.clock().MonotonicMs() + kLongestSyncMs;
  }
}

void StreamFollower::ShowReceived() {
  const uint64_t offset =
      stream_.offset() + stream_.unparsed_bytes() + parts_.connection.spooled_bytes();
  parts_.control.UpdateFigures([offset](auto& figures) { figures.received_offset = offset; });
}

// It reports once a second, when the primary has asked, and when more has been synced (WAITAOF).
void StreamFollower::Acknowledge() {
  constexpr int64_t kIntervalMs = 1000;
  const uint64_t covered = parts_.core.log().Covered();
  const auto newest =
      std::find_if(unsynced_.rbegin(), unsynced_.rend(),
                   [covered](const auto& each) { return each.log_position <= covered; });
  if (newest != unsynced_.rend()) covered_offset_ = newest->offset;
  const std::optional<uint64_t> synced = persistence_.SyncedPosition();
  const uint64_t synced_before = synced_offset_;
  while (!unsynced_.empty() && unsynced_.front().log_position <= synced.value_or(covered) &&
         unsynced_.front().offset <= covered_offset_) {
    if (synced) synced_offset_ = unsynced_.front().offset;
    unsynced_.pop_front();
  }
  if (synced && unsynced_.empty()) synced_offset_ = covered_offset_;
  const bool answers = requested_offset_ != 0 && covered_offset_ >= requested_offset_;
  const int64_t now_ms = parts_.core.clock().MonotonicMs();
  if (!answers && synced_offset_ == synced_before && now_ms < next_ack_ms_) return;
  if (answers) requested_offset_ = 0;
  next_ack_ms_ = now_ms + kIntervalMs;
  parts_.connection.Send(
      {"REPLCONF", "ACK", std::to_string(covered_offset_), "FACK", std::to_string(synced_offset_)});
}

}  // namespace holdfast
