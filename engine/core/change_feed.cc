#include "engine/core/change_feed.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "aof/format/field_time_limit.h"
#include "holdfast/check.h"
#include "holdfast/number.h"
#include "holdfast/text.h"

namespace holdfast {
namespace {

constexpr std::string_view kFeedMulti = "*1\r\n$5\r\nMULTI\r\n";
constexpr std::string_view kFeedExec = "*1\r\n$4\r\nEXEC\r\n";
constexpr std::string_view kFeedPing = "*1\r\n$4\r\nping\r\n";
constexpr std::string_view kFeedAckRequest = "*3\r\n$8\r\nREPLCONF\r\n$6\r\nGETACK\r\n$1\r\n*\r\n";

constexpr std::string_view kFieldExpiryCommands[] = {"hpexpireat", "hpersist", "hsetex", "hgetex",
                                                     "hgetdel"};

std::string NewStreamId(RandomSource& random) {
  constexpr size_t kIdBytes = 40;
  std::string id;
  while (id.size() < kIdBytes) id += fmt::format("{:016x}", random.NextRandom());
  id.resize(kIdBytes);
  return id;
}

}  // namespace

uint8_t FeaturesOfCommand(std::span<const std::string_view> args) {
  const auto is_named = [&args](std::string_view name) { return EqualIgnoringCase(args[0], name); };
  if (std::ranges::none_of(kFieldExpiryCommands, is_named)) [[likely]]
    return 0;
  return aof::HasDistantFieldTime(args) ? kAllStreamFeatures : kFieldExpiry;
}

ChangeFeed::ChangeFeed(const config::Config& config, LogHandle& log, RandomSource& random)
    : config_(config), log_(log), random_(random) {}

void ChangeFeed::Append(const FeedGroup& group) {
  HF_DCHECK(group.commands > 0);
  const MutexLock lock(mutex_);
  if (!active_) return;
  if (group.features != 0) RequireFeatures(group.features);
  if (group.commands > 1) Put(kFeedMulti);
  for (const FeedPart& part : group.parts) {
    if (part.database != FeedPart::kAnyDatabase && part.database != database_)
      Select(part.database);
    Put(part.bytes);
    if (part.database_after != FeedPart::kAnyDatabase) database_ = part.database_after;
  }
  if (group.commands > 1) Put(kFeedExec);
  changes_end_ = end_;
  log_position_ = std::max(log_position_, group.log_position);
  WakeReaders();
}

void ChangeFeed::AppendPing() {
  const MutexLock lock(mutex_);
  if (readers_.empty() || !active_) return;
  Put(kFeedPing);
  WakeReaders();
}

void ChangeFeed::AppendAckRequest() {
  const MutexLock lock(mutex_);
  if (readers_.empty() || !active_ || ack_request_end_ > changes_end_) return;
  Put(kFeedAckRequest);
  ack_request_end_ = end_;
  WakeReaders();
  ack_requested_.NotifyAll();
}

void ChangeFeed::WakeReaders() {
  if (std::exchange(reader_sleeps_, false)) grown_.NotifyAll();
}

void ChangeFeed::Select(int database) {
  const IntegerText number(database);
  Put(fmt::format("*2\r\n$6\r\nSELECT\r\n${}\r\n{}\r\n", number.view().size(), number.view()));
  database_ = database;
}

void ChangeFeed::Put(std::string_view bytes) {
  while (!bytes.empty()) {
    if (chunks_.empty() || chunks_.back().size() == kChunkBytes) {
      HF_DCHECK(end_ - begin_ == chunks_.size() * kChunkBytes);
      Trim();
      chunks_.emplace_back().reserve(kChunkBytes);
    }
    const std::string_view part = bytes.substr(0, kChunkBytes - chunks_.back().size());
    chunks_.back() += part;
    end_ += part.size();
    bytes.remove_prefix(part.size());
  }
}

// As in Redis, a reader may always be behind by the size of the backlog.
void ChangeFeed::Trim() {
  const auto backlog = static_cast<uint64_t>(config_.Integer("repl-backlog-size"));
  const uint64_t hard_limit = config_.OutputLimit(config::ClientClass::kReplica).hard_bytes;
  uint64_t kept_from = end_ - std::min(end_, backlog);
  for (auto& [id, reader] : readers_) {
    if (!reader.cut_reason.empty()) continue;
    if (hard_limit != 0 && end_ - reader.offset > std::max(hard_limit, backlog)) {
      reader.cut_reason = "it has exceeded the hard limit of 'client-output-buffer-limit replica'";
    } else {
      kept_from = std::min(kept_from, reader.offset);
    }
  }
  for (; !chunks_.empty() && begin_ + kChunkBytes <= kept_from; begin_ += kChunkBytes)
    chunks_.pop_front();
}

void ChangeFeed::RequireFeatures(uint8_t features) {
  for (const uint8_t feature : {kFieldExpiry, kDistantFieldTimes}) {
    if ((features & feature) == 0) continue;
    last_needed_[feature] = end_;
    for (auto& [id, reader] : readers_) {
      if ((reader.features & feature) != 0 || !reader.cut_reason.empty()) continue;
      reader.cut_reason =
          feature == kFieldExpiry
              ? "a hash field was given an expiry time, which it may not support (see "
                "'repl-field-expiry')"
              : "a hash field expires later than Redis allows, so it needs a new copy of the data";
    }
  }
}

ChangeFeed::Start ChangeFeed::Attach(uint64_t reader, uint8_t features) {
  const std::string id = NewStreamId(random_);
  const MutexLock lock(mutex_);
  if (!std::exchange(active_, true)) {
    id_ = id;
    // The changes before the stream count as one byte, which a replica that is still loading lacks.
    changes_end_ = begin_ = ++end_;
  }
  log_.set_feeds_replicas(true);
  readers_[reader] = {.offset = end_, .features = features};
  database_ = FeedPart::kAnyDatabase;
  ack_request_end_ = 0;  // The new reader does not get the last request.
  return {id_, end_};
}

bool ChangeFeed::Resume(uint64_t reader, uint8_t features, const commands::ResumeRequest& request) {
  const MutexLock lock(mutex_);
  if (!active_ || request.id != id_ || request.next_offset < 1) return false;
  const uint64_t offset = static_cast<uint64_t>(request.next_offset) - 1;
  if (offset < begin_ || offset > end_) return false;
  for (const auto& [feature, needed_at] : last_needed_) {
    if ((features & feature) == 0 && needed_at >= offset) return false;
  }
  readers_[reader] = {.offset = offset, .features = features};
  return true;
}

void ChangeFeed::Detach(uint64_t reader) {
  const MutexLock lock(mutex_);
  readers_.erase(reader);
  Trim();  // Otherwise what the reader had not read would stay in memory until more is written.
}

Result<ChangeFeed::Piece> ChangeFeed::Read(uint64_t reader, size_t most_bytes,
                                           std::chrono::milliseconds wait) {
  const auto deadline = std::chrono::steady_clock::now() + wait;
  const MutexLock lock(mutex_);
  Reader& place = readers_.at(reader);
  while (place.cut_reason.empty() && place.offset == end_ && wait.count() > 0) {
    reader_sleeps_ = true;
    if (!grown_.WaitUntil(mutex_, deadline)) break;
  }
  if (!place.cut_reason.empty()) return MakeError(ErrorCode::kUnavailable, place.cut_reason);
  HF_CHECK(begin_ <= place.offset && place.offset <= end_);
  Piece piece{.bytes = {}, .log_position = log_position_};
  const size_t size = std::min<uint64_t>(most_bytes, end_ - place.offset);
  if (size > 0) piece.bytes = BlockRef::Adopt(CountedBlock::Create(size));
  for (size_t done = 0; done < size; piece.bytes->size = done) {
    const uint64_t at = place.offset + done - begin_;
    done +=
        chunks_[at / kChunkBytes].copy(piece.bytes->data() + done, size - done, at % kChunkBytes);
  }
  place.offset += size;
  piece.unread_bytes = end_ - place.offset;
  return piece;
}

void ChangeFeed::Gather(uint64_t reader) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::milliseconds(1);
  const MutexLock lock(mutex_);
  while (ack_request_end_ <= readers_.at(reader).offset) {
    if (!ack_requested_.WaitUntil(mutex_, deadline)) return;
  }
}

void ChangeFeed::Reset(std::string_view reason) {
  HF_CHECK(!reason.empty());
  const MutexLock lock(mutex_);
  if (!std::exchange(active_, false)) return;
  log_.set_feeds_replicas(false);
  chunks_.clear();
  begin_ = end_;
  last_needed_.clear();
  for (auto& [number, reader] : readers_) reader.cut_reason = reason;
  WakeReaders();
}

std::optional<uint64_t> ChangeFeed::ChangesEnd() const {
  const MutexLock lock(mutex_);
  return active_ ? std::optional(changes_end_) : std::nullopt;
}

commands::BacklogFigures ChangeFeed::Figures() const {
  const MutexLock lock(mutex_);
  return {.active = active_,
          .id = id_,
          .first_offset = active_ ? begin_ + 1 : 0,
          .offset = end_,
          .memory_bytes = chunks_.size() * kChunkBytes};
}

}  // namespace holdfast
