#include "server/cluster/import/master_feed.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <string_view>
#include <utility>

#include "engine/support/printable.h"
#include "holdfast/number.h"

namespace holdfast::cluster {
namespace {

constexpr size_t kFeedBufferBytes = size_t{256} << 10;

std::unexpected<Error> UnexpectedSyncReply(std::string_view reply) {
  return MakeError(ErrorCode::kUnsupported,
                   fmt::format("it has answered PSYNC with '{}'", PrintableExcerpt(reply)));
}

}  // namespace

MasterFeed::MasterFeed(const RedisAccess& access, commands::Endpoint endpoint,
                       const ScratchSpace& scratch, uint64_t most_bytes, ImportProgress& progress)
    : access_(access),
      endpoint_(std::move(endpoint)),
      scratch_(scratch),
      most_bytes_(most_bytes),
      progress_(progress),
      queue_(scratch),
      buffer_(kFeedBufferBytes, '\0') {
  thread_ = std::thread([this] {
    Status ended = Run();
    connection_.reset();
    if (!ended) ended.error().message.insert(0, endpoint_.Text() + ": ");
    const MutexLock lock(mutex_);
    failure_ = std::move(ended);
  });
}

MasterFeed::~MasterFeed() {
  stops_.store(true);
  thread_.join();
}

Status MasterFeed::Check() const {
  const MutexLock lock(mutex_);
  return failure_;
}

std::optional<MasterSnapshot> MasterFeed::TakeSnapshot() {
  const MutexLock lock(mutex_);
  return std::exchange(snapshot_, std::nullopt);
}

Result<size_t> MasterFeed::Read(std::span<char> room) {
  Result<size_t> read = queue_.Pop(room);
  if (!read) return scratch_.Explain(read.error());
  return read;
}

std::string MasterFeed::stream_id() const {
  const MutexLock lock(mutex_);
  return stream_id_;
}

Status MasterFeed::Run() {
  constexpr std::chrono::milliseconds kReconnectPause{200};
  HF_TRY_STATUS(Synchronize());
  while (!stops_.load()) {
    Status broken = ReceiveStream();
    if (broken.error().code != ErrorCode::kUnavailable || stops_.load()) return broken;
    progress_.SetObstacle(endpoint_.Text(), broken.error().message);
    while (!stops_.load()) {
      std::this_thread::sleep_for(kReconnectPause);
      Status resumed = Resume();
      if (resumed) break;
      if (resumed.error().code != ErrorCode::kBusy) return resumed;
      progress_.SetObstacle(endpoint_.Text(), resumed.error().message);
    }
    progress_.SetObstacle(endpoint_.Text(), "");
  }
  return {};
}

Result<std::string> MasterFeed::RequestStream(const std::string& id, const std::string& offset) {
  connection_.reset();
  connection_ =
      HF_TRY(RedisConnection::Open(access_, endpoint_, [this] { return !stops_.load(); }));
  // Without the last capability, a Holdfast source would not send JSON documents or Bloom filters.
  HF_TRY(connection_->Ask({"REPLCONF", "capa", "eof", "capa", "psync2", "capa", "holdfast"}));
  // Valkey chooses the format of its RDB file by this version, and Redis refuses the option.
  HF_TRY_STATUS(connection_->Send({"REPLCONF", "version", "9.1.0"}));
  HF_TRY(connection_->NextLine());
  return connection_->Ask({"PSYNC", id, offset});
}

Status MasterFeed::Synchronize() {
  constexpr std::string_view kFull = "+FULLRESYNC ";
  Result<std::string> reply = RequestStream("?", "-1");
  if (!reply) {
    if (reply.error().code == ErrorCode::kDenied)
      reply.error().message += "; if it accepts no replicas, import its RDB files";
    return std::unexpected(std::move(reply).error());
  }
  const size_t blank = reply->rfind(' ');
  if (!reply->starts_with(kFull) || blank <= kFull.size()) return UnexpectedSyncReply(*reply);
  const int64_t offset = ParseInteger(reply->substr(blank + 1)).value_or(-1);
  if (offset < 0) return UnexpectedSyncReply(*reply);
  MasterSnapshot received = HF_TRY(ReceiveRdb());
  received.offset = received_offset_ = static_cast<uint64_t>(offset);
  const MutexLock lock(mutex_);
  stream_id_ = reply->substr(kFull.size(), blank - kFull.size());
  snapshot_ = std::move(received);
  return {};
}

// The file has a length, or ends with a mark. Nothing follows the mark until it is acknowledged.
Result<MasterSnapshot> MasterFeed::ReceiveRdb() {
  constexpr std::string_view kMarked = "$EOF:";
  const std::string header = HF_TRY(connection_->NextLine());
  const std::string mark = header.starts_with(kMarked) ? header.substr(kMarked.size()) : "";
  const int64_t length = header.starts_with('$') ? ParseInteger(header.substr(1)).value_or(0) : 0;
  if (mark.empty() && length <= 0) return UnexpectedSyncReply(header);
  Result<std::unique_ptr<File>> file = scratch_.CreateFile();
  if (!file) return scratch_.Explain(file.error());
  const uint64_t end = mark.empty() ? static_cast<uint64_t>(length) : UINT64_MAX;
  uint64_t size = 0;
  for (std::string tail; mark.empty() ? size < end : tail != mark;) {
    const auto room = std::span(buffer_).first(std::min<uint64_t>(buffer_.size(), end - size));
    const size_t read = HF_TRY(connection_->Read(room));
    if (read == 0) continue;
    const std::string_view piece(buffer_.data(), read);
    HF_TRY_STATUS(CheckLimit(size + read));
    if (const Status written = (*file)->WriteAt(size, {&piece, 1}); !written)
      return scratch_.Explain(written.error());
    size += read;
    rdb_bytes_.store(size);
    tail += piece.substr(read - std::min(read, mark.size()));
    tail.erase(0, tail.size() - std::min(tail.size(), mark.size()));
  }
  return MasterSnapshot{.file = *std::move(file), .bytes = size - mark.size()};
}

// It fails with kBusy if a later call may succeed.
Status MasterFeed::Resume() {
  constexpr std::string_view kContinue = "+CONTINUE";
  const auto reply = RequestStream(stream_id(), std::to_string(received_offset_ + 1));
  if (!reply) {
    const ErrorCode code = reply.error().code;
    return MakeError(code == ErrorCode::kUnavailable ? ErrorCode::kBusy : code,
                     reply.error().message);
  }
  if (!reply->starts_with(kContinue))
    return MakeError(ErrorCode::kUnavailable, "its replication stream cannot be resumed");
  const MutexLock lock(mutex_);
  if (reply->size() > kContinue.size()) stream_id_ = reply->substr(kContinue.size() + 1);
  return {};
}

// It returns only with an error.
Status MasterFeed::ReceiveStream() {
  constexpr std::chrono::milliseconds kAckInterval{100};
  for (auto next_ack = std::chrono::steady_clock::now();;) {
    if (const auto now = std::chrono::steady_clock::now(); now >= next_ack) {
      next_ack = now + kAckInterval;
      HF_TRY_STATUS(connection_->Send({"REPLCONF", "ACK", std::to_string(acknowledged_.load())}));
    }
    const size_t read = HF_TRY(connection_->Read(buffer_));
    if (read == 0) continue;
    HF_TRY_STATUS(CheckLimit(queue_.size() + read));
    if (const Status pushed = queue_.Push({buffer_.data(), read}); !pushed)
      return scratch_.Explain(pushed.error());
    received_offset_ += read;
  }
}

Status MasterFeed::CheckLimit(uint64_t bytes) const {
  if (bytes <= most_bytes_) return {};
  return MakeError(ErrorCode::kNoSpace,
                   fmt::format("its data needs more than {} bytes in {}; raise 'repl-spool-limit', "
                               "or name a folder with more free space with --temp-dir",
                               most_bytes_, scratch_.directory));
}

}  // namespace holdfast::cluster
