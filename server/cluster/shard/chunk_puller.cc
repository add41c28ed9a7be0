#include "server/cluster/shard/chunk_puller.h"

#include <fmt/core.h>

#include <algorithm>

#include "holdfast/check.h"
#include "server/cluster/shard/message_text.h"

namespace holdfast::cluster {
namespace {

constexpr int64_t kPulledChunkBytes = int64_t{512} << 10;
constexpr int64_t kSmallestPulledChunkBytes = 1024;
constexpr int64_t kSilentSourceMs = 15'000;

}  // namespace

int64_t ChunkPuller::Rate() const { return term_.parts().config->Integer("cluster-move-rate"); }

Result<std::optional<PullReply>> ChunkPuller::Receive() {
  const std::optional<Result<std::string>> reply = call_.TakeReply();
  if (!reply) return std::nullopt;
  if (!*reply) {
    const std::string& error = reply->error().message;
    if (term_.NowMs() - answered_ms_ > kSilentSourceMs)
      return MakeError(ErrorCode::kUnavailable, "the source does not answer the target: " + error);
    waits_for_ = fmt::format("an answer of the source ({})", error);
    retry_ms_ = term_.SoonMs() + 10;
    return std::nullopt;
  }
  PullReply chunk = HF_TRY(ParsePullReply(**reply));
  answered_ms_ = term_.NowMs();
  source_version_ = chunk.map_version;
  if (chunk.kind == PullKind::kFailed) return MakeError(ErrorCode::kUnavailable, chunk.bytes);
  if (chunk.kind == PullKind::kWait) {
    waits_for_ = chunk.bytes;
    retry_ms_ = term_.SoonMs() + 5;
    return std::nullopt;
  }
  HF_TRY_STATUS(Accept(chunk));
  return chunk;
}

Status ChunkPuller::Accept(const PullReply& chunk) {
  if (chunk.move_id != move_id_ || chunk.position != position_ ||
      (chunk.kind == PullKind::kLog ? has_seen_seal_ : has_checkpoint_ended_))
    return MakeError(ErrorCode::kCorruption, "the source has sent an unexpected chunk");
  // Repeated requests can bring a new leader of the source to the expected position.
  if (position_ > 0 && chunk.reader_id != reader_id_)
    return MakeError(ErrorCode::kUnavailable, "the source has a new leader");
  reader_id_ = chunk.reader_id;
  ++position_;
  last_kind_ = chunk.kind;
  waits_for_.clear();
  if (chunk.kind == PullKind::kLog) {
    has_seen_seal_ = chunk.is_last;
    unread_bytes_ = chunk.is_last ? 0 : chunk.unread_bytes;
    log_pulled_ms_ = answered_ms_;
    return {};
  }
  has_checkpoint_ended_ = chunk.is_last;
  if (const int64_t rate = Rate(); rate > 0) {
    // Time that was not used counts for a short while, so that round trips do not lower the rate.
    checkpoint_due_us_ = std::max(checkpoint_due_us_, (answered_ms_ - 50) * 1000) +
                         static_cast<int64_t>(chunk.bytes.size()) * 1'000'000 / rate;
  }
  return {};
}

int64_t ChunkPuller::Request(const commands::SlotMap& map, const Demand& demand) {
  const int64_t now_ms = term_.NowMs();
  const int64_t never_ms = now_ms + kIdlePollMs;
  if (call_.is_open()) return never_ms;
  const int64_t rate = Rate();
  if (rate == 0) checkpoint_due_us_ = 0;
  const int64_t checkpoint_ms =
      demand.wants_checkpoint && !has_checkpoint_ended_ ? checkpoint_due_us_ / 1000 : never_ms;
  const bool is_far_behind = unread_bytes_ >= uint64_t{kPulledChunkBytes / 8};
  const int64_t log_ms =
      has_seen_seal_ ? never_ms : log_pulled_ms_ + (is_far_behind ? 0 : demand.log_interval_ms);
  const int64_t due_ms = std::max(retry_ms_, std::min(checkpoint_ms, log_ms));
  if (now_ms < due_ms) return due_ms;

  // The two kinds alternate while both are due, so that neither starves.
  const bool pulls_log =
      log_ms <= now_ms && (checkpoint_ms > now_ms || last_kind_ == PullKind::kCheckpoint);
  // Nothing is pulled after the seal or after the end of the checkpoint (M5).
  HF_CHECK(pulls_log ? !has_seen_seal_ : !has_checkpoint_ended_);
  const int64_t bytes = pulls_log || rate == 0
                            ? kPulledChunkBytes
                            : std::clamp(rate / 10, kSmallestPulledChunkBytes, kPulledChunkBytes);
  const PullRequest request{.kind = pulls_log ? PullKind::kLog : PullKind::kCheckpoint,
                            .move_id = move_id_,
                            .position = position_,
                            .map_version = map.version,
                            .about_bytes = static_cast<uint32_t>(bytes),
                            .writers_percent = demand.writers_percent};
  const commands::SlotMove* move = map.FindMove(move_id_);
  HF_CHECK(move != nullptr);
  const commands::MapGroup& source = *map.FindGroup(move->source);
  if (waits_for_.empty()) answered_ms_ = now_ms;
  call_.Start(*term_.parts().caller, source, GroupCaller::Lane::kData,
              {"pull", MessageId(source.cluster_id), MessageId(term_.cluster_id()),
               FormatPullRequest(request)},
              term_.parts().wake_data);
  return never_ms;
}

}  // namespace holdfast::cluster
