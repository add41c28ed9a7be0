#include "server/cluster/shard/move_copy.h"

#include <fmt/core.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "holdfast/check.h"

namespace holdfast::cluster {

Result<int64_t> MoveCopy::Step(const commands::SlotMap& map, const commands::SlotMove& move) {
  HF_CHECK(move.id == move_id_);
  if (!queue_) return Prepare(map, move);
  if (!ready_position_) {
    const int64_t due_ms = HF_TRY(Transfer(map, move));
    if (!queue_->IsDrained()) return due_ms;
    if (backlog_.IsNear()) stage_ = MoveStage::kNear;
    if (!puller_.has_seen_seal() || !move.sealed) return due_ms;
    ready_position_ = term_.parts().maps->LogPosition();
  }
  if (!term_.parts().maps->IsCommitted(*ready_position_)) return term_.SoonMs();
  // READY promises that the source's whole log up to the seal has been applied (M7).
  HF_CHECK(queue_->IsDrained());
  HF_DCHECK(puller_.has_seen_seal());
  stage_ = MoveStage::kReady;
  return term_.NowMs() + kIdlePollMs;
}

Result<int64_t> MoveCopy::Prepare(const commands::SlotMap& map, const commands::SlotMove& move) {
  // Once the map is committed, no later leader can take itself for the first (M4). The source
  // therefore has only one reader to serve.
  MapStore& store = *term_.parts().maps;
  if (!term_.IsMapCommitted()) return term_.SoonMs();
  if (!store.IsCommitted(deletion_position_)) return term_.NowMs() + 2;
  if (!is_emptied_) {
    is_emptied_ = HF_TRY(store.DeleteSomeKeys(move.shards, map.version));
    deletion_position_ = store.LogPosition();
    return term_.NowMs() + 1;
  }
  std::unique_ptr<MoveWriter> writer = HF_TRY(term_.parts().moves->OpenWriter(move));
  queue_.emplace(std::move(writer));
  return term_.NowMs();
}

int64_t MoveCopy::LogIntervalMs(const commands::SlotMove& move) const {
  if (move.sealed) return term_.SoonMs() - term_.NowMs();
  if (!queue_->IsDrained()) return 100;
  return stage_ == MoveStage::kNear ? 20 : 0;
}

Result<int64_t> MoveCopy::Transfer(const commands::SlotMap& map, const commands::SlotMove& move) {
  constexpr int64_t kFullStoreMs = 30'000;
  HF_DCHECK(is_emptied_);  // No old key may remain among the copied ones (M4).
  std::optional<PullReply> chunk = HF_TRY(puller_.Receive());
  if (chunk) {
    if (chunk->kind == PullKind::kLog && queue_->IsDrained())
      backlog_.NoteRound(chunk->bytes.size() + puller_.unread_bytes());
    HF_TRY_STATUS(queue_->Add(*std::move(chunk)));
  }
  const int64_t pull_ms = puller_.Request(map, {.wants_checkpoint = queue_->HasRoomForCheckpoint(),
                                                .log_interval_ms = LogIntervalMs(move),
                                                .writers_percent = backlog_.writers_percent()});
  const ChunkQueue::Outcome outcome = HF_TRY(queue_->WriteOne());
  const int64_t now_ms = term_.NowMs();
  if (queue_->is_checkpoint_written() && stage_ == MoveStage::kCopying)
    backlog_.NoteBacklog(queue_->Report().backlog_bytes + puller_.unread_bytes(), now_ms);
  if (outcome != ChunkQueue::Outcome::kStoreIsFull) {
    full_since_ms_.reset();
    return outcome == ChunkQueue::Outcome::kWritten ? now_ms : pull_ms;
  }
  if (!full_since_ms_) full_since_ms_ = now_ms;
  if (now_ms - *full_since_ms_ > kFullStoreMs)
    return MakeError(ErrorCode::kNoSpace,
                     "the target has had no room for more data for 30 seconds");
  return std::min(pull_ms, now_ms + 2);
}

std::string MoveCopy::DescribeWait() const {
  if (!queue_) return "the target to delete its old keys of these slots";
  if (stage_ == MoveStage::kReady) return "the root to complete it";
  if (ready_position_) return "the target's commit";
  const int percent = backlog_.writers_percent();
  const std::string slowed =
      percent < 100 ? fmt::format(", while writers are slowed to {}%", percent) : "";
  if (full_since_ms_) return "room in the target's memory or log" + slowed;
  if (!puller_.waits_for().empty()) return puller_.waits_for();
  if (stage_ == MoveStage::kNear) return "the seal";
  return slowed.empty() ? "" : "the target to catch up" + slowed;
}

MoveProgress MoveCopy::Progress() const {
  MoveProgress progress{.report = queue_ ? queue_->Report() : commands::MoveReport(),
                        .stage = stage_};
  progress.report.id = move_id_;
  progress.report.backlog_bytes += puller_.unread_bytes();
  progress.report.waits_for = DescribeWait();
  return progress;
}

}  // namespace holdfast::cluster
