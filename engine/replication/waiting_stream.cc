#include "engine/replication/waiting_stream.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "engine/config/output_limits.h"
#include "engine/core/core.h"
#include "engine/persistence/disk/disk_limit.h"
#include "holdfast/check.h"

namespace holdfast {
namespace {

// This much of the stream stays in memory, so that a short delay costs no disk access.
constexpr uint64_t kUnspilledBytes = uint64_t{4} << 20;

// The replica's own RDB file may have taken the space. Small files of the stream then stay and stop
// growing, because another attempt would end in the same way.
bool IsWorthFreeing(Core& core, uint64_t bytes) {
  constexpr uint64_t kPartOfFreeSpace = 16;
  const uint64_t free_bytes = core.file_system().FreeBytes(core.config().Text("dir")).value_or(0);
  return bytes >= free_bytes / kPartOfFreeSpace;
}

std::unexpected<Error> ExceedsOutputLimit(std::string_view kind) {
  return MakeError(
      ErrorCode::kUnavailable,
      fmt::format("it has exceeded the {} limit of 'client-output-buffer-limit replica'", kind));
}

}  // namespace

WaitingStream::WaitingStream(Core& core, const DiskLimit& disk, uint64_t reader, bool resumes,
                             std::string replica)
    : core_(core), disk_(disk), reader_(reader), replica_(std::move(replica)), attached_(resumes) {
  ClearSpool();
}

PrimaryPosition WaitingStream::Attach(uint8_t features) {
  const PrimaryPosition applied = core_.position().Get().position;
  const MutexLock lock(mutex_);
  spool_is_outdated_ = std::exchange(attached_, true);
  return core_.feed().Attach(reader_, features, applied);
}

void WaitingStream::Detach() {
  {
    const MutexLock lock(mutex_);
    attached_ = false;
    core_.feed().Detach(reader_);
  }
  ClearSpool();
}

void WaitingStream::ClearSpool() {
  spool_.emplace([this] { return CreateFile(); });
  disk_bytes_.store(0, std::memory_order_relaxed);
}

// CheckVolume replaces the default limit wherever the store measures its volume.
Result<SpoolFile> WaitingStream::CreateFile() const {
  SpoolFile file = HF_TRY(SpoolFile::Create(core_));
  if (core_.config().Integer("repl-spool-limit") == 0 &&
      disk_.Ledger().usage().free != DiskUsage::kUnlimited)
    file.RemoveLimit();
  return file;
}

// The piece always continues the bytes that are in the spool on return.
Result<ChangeFeed::Piece> WaitingStream::ReadFeed(size_t most_bytes) {
  Result<ChangeFeed::Piece> piece;
  bool is_outdated = false;
  {
    const MutexLock lock(mutex_);
    if (attached_) piece = core_.feed().Read(reader_, most_bytes);
    is_outdated = std::exchange(spool_is_outdated_, false);
  }
  if ((is_outdated || !piece) && spool_->bytes() > 0) ClearSpool();
  return piece;
}

Result<ChangeFeed::Piece> WaitingStream::Read() {
  if (spool_->bytes() == 0) return core_.feed().Read(reader_, kPieceBytes);
  const Result<std::optional<std::string>> chunk = spool_->Pop();
  if (!chunk) {
    return MakeError(ErrorCode::kUnavailable,
                     "the stream that waits for it cannot be read: " + chunk.error().message);
  }
  HF_CHECK(chunk->has_value());
  disk_bytes_.store(spool_->disk_bytes(), std::memory_order_relaxed);
  // The feed is never empty at this point, because Spill leaves the newest bytes there.
  return ChangeFeed::Piece{.bytes = BlockRef::CopyOf(**chunk),
                           .log_position = spool_log_position_,
                           .unread_bytes = spool_->bytes() + kUnspilledBytes};
}

// An error of the feed is left to CheckFeed, because another call of Attach may still undo it.
Status WaitingStream::Spill(bool yields_space) {
  // Writers that never pause must not keep the thread from its other duties.
  constexpr int kMostPieces = 256;
  for (int i = 0; i < kMostPieces; ++i) {
    const bool is_due = ReadFeed(0).value_or(ChangeFeed::Piece{}).unread_bytes > kUnspilledBytes;
    if (!is_due && disk_bytes() == 0) break;
    if (const Status volume = CheckVolume(); !volume) {
      const bool gives_up = yields_space && IsWorthFreeing(core_, disk_bytes());
      return gives_up || disk_bytes() == 0 ? HandleLackOfSpace(volume.error()) : Status();
    }
    if (!is_due || !spool_->CheckSpace()) break;
    const Result<ChangeFeed::Piece> piece = ReadFeed(kPieceBytes);
    if (!piece || !piece->bytes) break;
    spool_log_position_ = piece->log_position;
    const Status pushed = spool_->Push(piece->bytes->view());
    disk_bytes_.store(spool_->disk_bytes(), std::memory_order_relaxed);
    if (!pushed) return HandleLackOfSpace(pushed.error());
  }
  return {};
}

// The store measures its volume too rarely to notice these files in time.
Status WaitingStream::CheckVolume() const {
  constexpr uint64_t kLargestMarginBytes = uint64_t{1} << 30;
  DiskLedger::Inputs inputs = disk_.LedgerInputs();
  if (inputs.usage.free == DiskUsage::kUnlimited) return {};
  const uint64_t free_bytes = HF_TRY(core_.file_system().FreeBytes(core_.config().Text("dir")));
  const bool has_one_volume = inputs.usage.free_for_tier == DiskUsage::kUnlimited;
  (has_one_volume ? inputs.usage.free : inputs.usage.free_for_tier) =
      std::min(free_bytes, DiskUsage::kUnlimited - 1);
  const DiskLedger ledger(inputs);
  // The margin is for what clients write before the files of the stream have been freed.
  if (ledger.ForOtherFiles() >= std::min(ledger.volume_limit() / 10, kLargestMarginBytes))
    return {};
  return MakeError(
      ErrorCode::kNoSpace,
      fmt::format("the store needs the {} bytes that are still free on its disk", free_bytes));
}

Status WaitingStream::HandleLackOfSpace(const Error& error) {
  if (disk_bytes() > 0) {
    return MakeError(ErrorCode::kUnavailable,
                     fmt::format("the disk has no room for the stream that waits for it, so its {} "
                                 "bytes are discarded: {}",
                                 disk_bytes(), error.message));
  }
  if (!std::exchange(has_warned_, true)) {
    core_.Report(LogLevel::kWarning,
                 fmt::format("Replication to {}: the disk has no room for the stream, so it waits "
                             "in memory within 'client-output-buffer-limit replica': {}",
                             replica_, error.message));
  }
  return {};
}

Status WaitingStream::CheckFeed() {
  HF_TRY(ReadFeed(0));
  return {};
}

// The feed applies the hard limit to the bytes in memory. As there, a replica may always be behind
// by the size of the backlog.
Status WaitingStream::CheckOutputLimit() {
  const config::Config& config = core_.config();
  const config::OutputBufferLimit limit = config.OutputLimit(config::ClientClass::kReplica);
  uint64_t bytes = ReadFeed(0).value_or(ChangeFeed::Piece{}).unread_bytes;
  if (spool_->bytes() > 0 && config::IsReplicaOutputLimitSet(config)) {
    bytes += spool_->bytes();
    const auto backlog = static_cast<uint64_t>(config.Integer("repl-backlog-size"));
    if (limit.hard_bytes != 0 && bytes > std::max(limit.hard_bytes, backlog))
      return ExceedsOutputLimit("hard");
  }
  if (limit.soft_bytes == 0 || bytes <= limit.soft_bytes) {
    over_soft_limit_since_ms_.reset();
    return {};
  }
  const int64_t now_ms = core_.clock().MonotonicMs();
  if (!over_soft_limit_since_ms_) over_soft_limit_since_ms_ = now_ms;
  if ((now_ms - *over_soft_limit_since_ms_) / 1000 <= limit.soft_seconds) return {};
  return ExceedsOutputLimit("soft");
}

}  // namespace holdfast
