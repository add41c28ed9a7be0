#include "engine/replication/replica_sender.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <future>
#include <utility>
#include <vector>

#include "engine/core/change_feed.h"
#include "engine/core/core.h"
#include "engine/persistence/save/rdb_image.h"
#include "engine/persistence/store_persistence.h"
#include "engine/replication/stream_history.h"
#include "engine/support/printable.h"
#include "holdfast/check.h"
#include "holdfast/start_thread.h"
#include "holdfast/thread_name.h"

namespace holdfast {
namespace {

constexpr size_t kSentBlockBytes = 128 << 10;
constexpr int64_t kMsInSecond = 1000;

std::unexpected<Error> Disconnect(std::string reason) {
  return MakeError(ErrorCode::kUnavailable, std::move(reason));
}

// Returns a feature that the file needs and the replica lacks, or 0.
uint8_t LackingFeature(const RdbImage& image, uint8_t features) {
  if (image.has_own_types && (features & kOwnTypes) == 0) return kOwnTypes;
  if (image.has_module_types && (features & kModuleTypes) == 0) return kModuleTypes;
  if (image.has_field_expiry && (features & kFieldExpiry) == 0) return kFieldExpiry;
  return 0;
}

}  // namespace

std::string_view ReplicaSender::RefusalFor(uint8_t feature) {
  if (feature == kOwnTypes) return "ERR the data has PAGED Bloom filters, which only Holdfast has";
  if (feature == kModuleTypes) {
    return "ERR the data has JSON documents or Bloom filters, which need modules before Redis 8. "
           "If this replica has loaded them, set 'repl-module-types' on the primary";
  }
  return "ERR hash fields have expiry times, which Redis before 7.4 and Valkey before 9 cannot "
         "hold. If this replica can, set 'repl-field-expiry' on the primary";
}

ReplicaSender::ReplicaSender(Core& core, StorePersistence& persistence, SenderTotals& totals,
                             SenderPlan plan)
    : core_(core),
      persistence_(persistence),
      totals_(totals),
      plan_(std::move(plan)),
      acknowledged_ms_(core.clock().MonotonicMs()),
      output_(core, plan_.session_id, plan_.socket),
      stream_(core, persistence.disk_guard().limit(), plan_.session_id, !plan_.resumed_id.empty(),
              fmt::format("{}:{}", plan_.offer.address, plan_.offer.port)),
      attached_(!plan_.resumed_id.empty()) {
  if (attached_) state_ = State::kOnline;
}

ReplicaSender::~ReplicaSender() {
  if (thread_.joinable()) thread_.join();
}

Status ReplicaSender::Start() {
  return StartThread(thread_, [this] { Run(); });
}

void ReplicaSender::Acknowledge(uint64_t offset, uint64_t synced_offset) {
  // Only the replica's I/O thread calls this, so the offsets cannot move back.
  offset_ = std::max(offset_.load(), offset);
  if (synced_offset > 0)
    synced_offset_ = std::max(synced_offset_.load(), static_cast<int64_t>(synced_offset));
  acknowledged_ms_ = core_.clock().MonotonicMs();
  has_acknowledged_ = true;
}

bool ReplicaSender::Has(uint64_t offset, bool synced) const {
  if (!online() || !has_acknowledged_) return false;
  return synced ? std::cmp_greater_equal(synced_offset_.load(), offset) : offset_ >= offset;
}

commands::ReplicaFigures ReplicaSender::Figures() const {
  const State state = state_;
  const std::string_view busy = state == State::kPreparing ? "wait_bgsave" : "send_bulk";
  const int64_t lag_ms = online() ? core_.clock().MonotonicMs() - acknowledged_ms_ : 0;
  return {.address = plan_.offer.address,
          .port = plan_.offer.port,
          .state = state == State::kOnline ? "online" : busy,
          .offset = offset_,
          .lag_seconds = std::max<int64_t>(lag_ms, 0) / kMsInSecond};
}

// A replica that is cut off gets nothing more. Any other one gets the bytes that are under way,
// which may end with an error for it to show.
void ReplicaSender::Run() {
  NameThisThread("replica-sender");
  const Status served = Serve();
  {
    const MutexLock lock(mutex_);
    idle_ = false;
    piece_.Reset();
  }
  output_.Close();
  stream_.Detach();
  const bool at_once = !served && served.error().code == ErrorCode::kUnavailable;
  core_.clients().Visit(plan_.session_id, [at_once](commands::Session& session) {
    session.connection->Close(!at_once);
  });
  if (!served && !totals_.closing) {
    core_.Report(LogLevel::kWarning,
                 fmt::format("Replication to {}:{} has ended: {}", plan_.offer.address,
                             plan_.offer.port, served.error().message));
  }
  state_ = State::kFinished;
}

Status ReplicaSender::Serve() {
  if (attached_) {
    totals_.history.ProtectOffset();
    HF_TRY_STATUS(Send(plan_.offer.takes_new_id ? fmt::format("+CONTINUE {}\r\n", plan_.resumed_id)
                                                : "+CONTINUE\r\n"));
  } else {
    HF_TRY_STATUS(SendSnapshot());
    if (plan_.offer.only_rdb) return {};
    acknowledged_ms_ = core_.clock().MonotonicMs();
    state_ = State::kOnline;
  }
  core_.Report(
      LogLevel::kNotice,
      fmt::format("Replication to {}:{} is online after a {} synchronization", plan_.offer.address,
                  plan_.offer.port, plan_.resumed_id.empty() ? "full" : "partial"));
  return SendStream();
}

// PSYNC is answered only when the file is whole, because a replica deletes its data as soon as a
// file arrives, even one that it cannot read.
Status ReplicaSender::SendSnapshot() {
  PrimaryPosition start;
  bool incomplete = false;
  Status healthy;
  const auto at_cut = [&]() -> std::vector<std::pair<std::string, std::string>> {
    incomplete = core_.write_verdict().IsIncomplete();
    if (plan_.offer.only_rdb) return {};
    start = stream_.Attach(plan_.features);
    return {{"repl-stream-db", std::to_string(start.database)},
            {"repl-id", start.id},
            {"repl-offset", std::to_string(start.offset)}};
  };
  const Result<RdbImage> image = WriteImage({.valkey_format = plan_.valkey_format,
                                             .functions_only = plan_.offer.only_functions,
                                             .at_cut = at_cut,
                                             .keep_going = nullptr},
                                            healthy);
  HF_TRY_STATUS(healthy);
  attached_ = image && !plan_.offer.only_rdb;
  std::string refusal;
  if (!image) {
    refusal = "ERR the RDB file could not be written: " + PrintableExcerpt(image.error().message);
  } else if (incomplete) {
    refusal = commands::kLoadingText;
  } else if (const uint8_t lacking = LackingFeature(*image, plan_.features); lacking != 0) {
    refusal = RefusalFor(lacking);
    totals_.refused_feature = lacking;
    totals_.refused_at_ms = core_.clock().MonotonicMs();
  }
  if (!refusal.empty()) {
    HF_TRY_STATUS(Send(fmt::format("-{}\r\n", refusal)));
    return MakeError(ErrorCode::kDenied, refusal);
  }
  HF_TRY_STATUS(Check());
  totals_.history.ProtectOffset();
  if (plan_.acknowledges) {
    if (!attached_) start.id = std::string(40, '0');
    HF_TRY_STATUS(Send(fmt::format("+FULLRESYNC {} {}\r\n", start.id, start.offset)));
  }
  state_ = State::kSendingRdb;
  return SendFile(*image);
}

// `connection` gets the error for which the replica has to be disconnected, if there is one.
Result<RdbImage> ReplicaSender::WriteImage(RdbImageRequest request, Status& connection) {
  constexpr std::chrono::milliseconds kSpillInterval{20};
  std::atomic<bool> is_wanted{true};
  request.keep_going = [&is_wanted] { return is_wanted.load(); };
  std::promise<Result<RdbImage>> written;
  std::future<Result<RdbImage>> image = written.get_future();
  std::thread writer;
  HF_TRY_STATUS(StartThread(writer, [&] {
    NameThisThread("replica-rdb");
    written.set_value(persistence_.WriteRdbImage(request));
  }));
  int64_t next_line_ms = core_.clock().MonotonicMs() + kMsInSecond;
  while (connection && image.wait_for(kSpillInterval) != std::future_status::ready) {
    connection = CheckAndSpill();
    if (const int64_t now_ms = core_.clock().MonotonicMs(); connection && now_ms >= next_line_ms) {
      next_line_ms = now_ms + kMsInSecond;
      connection = Send("\n");
    }
  }
  is_wanted = false;
  if (!connection) stream_.Detach();  // The writer may take a while to notice.
  writer.join();
  return image.get();
}

Status ReplicaSender::SendFile(const RdbImage& image) {
  HF_TRY_STATUS(Send(fmt::format("${}\r\n", image.bytes)));
  for (uint64_t done = 0; done < image.bytes;) {
    const size_t size = std::min<uint64_t>(kSentBlockBytes, image.bytes - done);
    BlockRef block = BlockRef::Adopt(CountedBlock::Create(size));
    block->size = HF_TRY(image.file->ReadAt(done, {block->data(), size}));
    if (block->size != size) return Disconnect("the RDB file is cut short");
    done += size;
    HF_TRY_STATUS(CheckAndSpill());
    HF_TRY_STATUS(Send(block));
  }
  return {};
}

Status ReplicaSender::SendStream() {
  HF_CHECK(attached_);
  bool is_stalled = false;
  int64_t stalled_since_ms = 0;
  while (true) {
    HF_TRY_STATUS(Check());
    Obstacle obstacle = Obstacle::kNone;
    uint64_t log_position = 0;
    {
      const MutexLock lock(mutex_);
      idle_ = false;  // After an error, no other thread may send.
      HF_TRY_STATUS(stream_.Spill(IsFurthestBehind()));
      obstacle = HF_TRY(SendPiece());
      log_position = piece_log_position_;
      idle_ = obstacle == Obstacle::kNone;
    }
    const bool was_stalled = std::exchange(is_stalled, obstacle == Obstacle::kNoRoom);
    if (obstacle == Obstacle::kNone) {
      core_.feed().Await(plan_.session_id, commands::IoTimeout::kCheckInterval);
    } else if (obstacle == Obstacle::kNoRoom) {
      if (!was_stalled) stalled_since_ms = core_.clock().MonotonicMs();
      HF_TRY_STATUS(CheckStall(stalled_since_ms));
      output_.AwaitRoom();
    } else if (obstacle == Obstacle::kLog && !core_.log().WaitFor(log_position)) {
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
    }
  }
}

// A thread that is not idle looks at the feed again by itself. It also meets any error again.
bool ReplicaSender::TrySend() {
  if (!mutex_.TryLock()) return false;
  const bool done = !idle_ || SendPiece() == Obstacle::kNone;
  idle_ &= done;
  mutex_.Unlock();
  return done;
}

// A replica gets a change when the log has it. Like a reader, it does not wait for a log that
// cannot be written.
Result<ReplicaSender::Obstacle> ReplicaSender::SendPiece() {
  bool more_follows = true;
  if (!piece_) {
    ChangeFeed::Piece piece = HF_TRY(stream_.Read());
    if (!piece.bytes) return Obstacle::kNone;
    piece_ = std::move(piece.bytes);
    piece_sent_bytes_ = 0;
    piece_log_position_ = piece.log_position;
    more_follows = piece.unread_bytes > 0;
  }
  const LogHandle& log = core_.log();
  if (!log.GivenUp() && log.Covered() < piece_log_position_) return Obstacle::kLog;
  piece_sent_bytes_ += HF_TRY(Write(piece_, piece_sent_bytes_));
  HF_CHECK(piece_sent_bytes_ <= piece_->size);
  if (piece_sent_bytes_ < piece_->size) return Obstacle::kNoRoom;
  piece_.Reset();
  return more_follows ? Obstacle::kMoreToRead : Obstacle::kNone;
}

// A Redis replica acknowledges nothing while it loads, so the timeout begins with its first word.
Status ReplicaSender::Check() {
  if (totals_.closing) return Disconnect("the store is closing");
  if (!core_.clients().Visit(plan_.session_id, [](commands::Session&) {}))
    return Disconnect("the connection was closed");
  const int64_t silent_ms = core_.clock().MonotonicMs() - acknowledged_ms_;
  if (online() && has_acknowledged_ &&
      silent_ms > core_.config().Integer("repl-timeout") * kMsInSecond)
    return Disconnect("it has acknowledged nothing within 'repl-timeout'");
  if (attached_) HF_TRY_STATUS(stream_.CheckFeed());
  return stream_.CheckOutputLimit();
}

// The stream has not begun yet, so no other thread uses it.
Status ReplicaSender::CheckAndSpill() {
  HF_TRY_STATUS(Check());
  return stream_.Spill(IsFurthestBehind());
}

// A replica that is loading reads nothing, but sends empty lines. One that does neither would
// otherwise hold disk space until the volume is full.
Status ReplicaSender::CheckStall(int64_t since_ms) const {
  if (stream_.disk_bytes() == 0) return {};
  core_.clients().Visit(plan_.session_id, [&since_ms](const commands::Session& session) {
    since_ms =
        std::max(since_ms, session.shared.last_interaction_ms.load(std::memory_order_relaxed));
  });
  const int64_t silent_ms = core_.clock().MonotonicMs() - since_ms;
  if (silent_ms <= core_.config().Integer("repl-timeout") * kMsInSecond) return {};
  return Disconnect("it has neither read nor sent anything within 'repl-timeout'");
}

// It waits until the whole block has been taken. The stream has not begun yet.
Status ReplicaSender::Send(const BlockRef& block) {
  int64_t progress_ms = core_.clock().MonotonicMs();
  for (size_t sent = 0;; output_.AwaitRoom()) {
    const size_t taken = HF_TRY(Write(block, sent));
    sent += taken;
    if (sent == block->size) return {};
    HF_TRY_STATUS(CheckAndSpill());
    const int64_t now_ms = core_.clock().MonotonicMs();
    if (taken > 0) progress_ms = now_ms;
    if (now_ms - progress_ms > core_.config().Integer("repl-timeout") * kMsInSecond)
      return Disconnect("it has read nothing of the RDB file within 'repl-timeout'");
  }
}

Result<size_t> ReplicaSender::Write(const BlockRef& block, size_t start) {
  const size_t taken = HF_TRY(output_.Write(block, start));
  totals_.output_bytes.fetch_add(taken, std::memory_order_relaxed);
  return taken;
}

}  // namespace holdfast
