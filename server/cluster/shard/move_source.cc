#include "server/cluster/shard/move_source.h"

#include <utility>

#include "holdfast/check.h"
#include "server/cluster/shard/message_text.h"

namespace holdfast::cluster {

Result<std::string> MoveSource::Pull(uint64_t target_id, const PullRequest& request) {
  const MutexLock lock(mutex_);
  const auto placement = term_.placement();
  const commands::SlotMap& map = placement->map();
  const auto without_chunk = [&](PullKind kind, std::string reason) {
    return FormatPullReply({.kind = kind, .map_version = map.version, .bytes = std::move(reason)});
  };
  const commands::SlotMove* move = map.FindMove(request.move_id);
  if (!placement->is_listed() || move == nullptr)
    return without_chunk(PullKind::kWait, "the source to learn of the move");
  if (move->source != placement->name() || map.FindGroup(move->target)->cluster_id != target_id)
    return RefuseRequest("the move is between other groups");
  if (reading_ && reading_->move.id != move->id) EndReading();
  if (!reading_) reading_ = Reading{.move = *move};
  Reading& reading = *reading_;
  reading.pulled_ms = term_.NowMs();
  if (request.position > reading.next_position)
    return without_chunk(PullKind::kFailed, "the source has a new leader");
  if (request.position + 1 < reading.next_position)
    return RefuseRequest("the chunk has been delivered already");
  if (reading.failure.empty() && request.position == reading.next_position) {
    const Result<bool> has_read = ReadChunk(request);
    if (!has_read) {
      reading.failure = "the source has failed: " + has_read.error().message;
      reading.reader.reset();
    } else if (!*has_read) {
      return without_chunk(PullKind::kWait, "the source's checkpoint");
    }
  }
  if (!reading.failure.empty()) return without_chunk(PullKind::kFailed, reading.failure);
  // A new chunk and a repeated one are both the chunk that the target has asked for (M5).
  HF_CHECK(reading.last_chunk.move_id == request.move_id);
  HF_CHECK(reading.last_chunk.position == request.position);
  SlowWriters(request.writers_percent);
  reading.last_chunk.map_version = map.version;
  return FormatPullReply(reading.last_chunk);
}

Result<bool> MoveSource::ReadChunk(const PullRequest& request) {
  Reading& reading = *reading_;
  if (reading.reader == nullptr) {
    HF_CHECK(reading.next_position == 0);
    reading.reader = HF_TRY(term_.parts().moves->OpenReader(reading.move));
    reading.reader_id = term_.number();
  }
  if (!reading.total_keys) reading.total_keys = HF_TRY(reading.reader->Prepare());
  if (!reading.total_keys) return false;
  MoveReader::Chunk chunk =
      HF_TRY(request.kind == PullKind::kLog ? reading.reader->ReadLog(request.about_bytes)
                                            : reading.reader->ReadCheckpoint(request.about_bytes));
  reading.last_chunk = {.kind = request.kind,
                        .move_id = reading.move.id,
                        .position = reading.next_position++,
                        .reader_id = reading.reader_id,
                        .total_keys = *reading.total_keys,
                        .keys = chunk.keys,
                        .is_last = chunk.is_last,
                        .unread_bytes = chunk.unread_bytes,
                        .bytes = std::move(chunk.bytes)};
  return true;
}

void MoveSource::SlowWriters(int percent) {
  if (std::exchange(reading_->writers_percent, percent) != percent)
    term_.parts().moves->SlowWriters(reading_->move.shards, percent);
}

void MoveSource::EndReading() {
  SlowWriters(100);
  reading_.reset();
}

void MoveSource::Step() {
  const MutexLock lock(mutex_);
  if (!reading_) return;
  if (term_.placement()->map().FindMove(reading_->move.id) == nullptr) {
    EndReading();
  } else if (term_.NowMs() - reading_->pulled_ms > kUnreachableMs) {
    SlowWriters(100);
  }
}

}  // namespace holdfast::cluster
