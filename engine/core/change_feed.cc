#include "engine/core/change_feed.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "aof/format/field_time_limit.h"
#include "aof/read/log_batch.h"
#include "holdfast/check.h"
#include "holdfast/number.h"
#include "holdfast/text.h"
#include "memtable/rdb/type_codec.h"

namespace holdfast {
namespace {

constexpr std::string_view kFeedMulti = "*1\r\n$5\r\nMULTI\r\n";
constexpr std::string_view kFeedExec = "*1\r\n$4\r\nEXEC\r\n";
constexpr std::string_view kFeedPing = "*1\r\n$4\r\nping\r\n";
constexpr std::string_view kFeedAckRequest = "*3\r\n$8\r\nREPLCONF\r\n$6\r\nGETACK\r\n$1\r\n*\r\n";
// Redis ignores the last argument. A Holdfast replica syncs its log when it gets this one.
constexpr std::string_view kFeedSyncRequest =
    "*3\r\n$8\r\nREPLCONF\r\n$6\r\nGETACK\r\n$5\r\nfsync\r\n";
constexpr std::string_view kNewIdReason = "the stream has a new ID, with which it may resume";

constexpr std::string_view kFieldExpiryCommands[] = {"hpexpireat", "hpersist", "hsetex", "hgetex",
                                                     "hgetdel"};

std::string_view ReasonOfLack(uint8_t feature) {
  if (feature == kOriginalNames)
    return "the primary has sent a renamed command, so it needs a new copy of the data";
  if (feature == kModuleTypes) {
    return "a JSON document or a Bloom filter was written, which it may not support (see "
           "'repl-module-types')";
  }
  if (feature == kOwnTypes)
    return "a write has used a PAGED Bloom filter or a JSON path that only Holdfast supports";
  if (feature == kDistantFieldTimes)
    return "a hash field expires later than Redis allows, so it needs a new copy of the data";
  return "a hash field was given an expiry time, which it may not support (see "
         "'repl-field-expiry')";
}

}  // namespace

uint8_t FeaturesOfCommand(std::span<const std::string_view> args) {
  if (const auto type = memtable::ModuleTypeOfCommand(args))
    return kModuleTypes | (memtable::NeedsHoldfast(*type, args) ? kOwnTypes : 0);
  const auto is_named = [&args](std::string_view name) { return EqualIgnoringCase(args[0], name); };
  if (std::ranges::none_of(kFieldExpiryCommands, is_named)) [[likely]]
    return 0;
  return aof::HasDistantFieldTime(args) ? kAllFieldFeatures : kFieldExpiry;
}

ChangeFeed::ChangeFeed(const config::Config& config, LogHandle& log, RandomSource& random)
    : config_(config), log_(log), random_(random) {}

void ChangeFeed::AddName(std::string_view original, std::string_view configured) {
  const MutexLock lock(mutex_);
  names_.Add(original, configured);
}

void ChangeFeed::Append(const FeedGroup& group) {
  HF_DCHECK(group.commands > 0);
  const MutexLock lock(mutex_);
  if (!IsOwn()) return;
  if (group.features != 0) RequireFeatures(group.features, end_);
  if (group.commands > 1) Put(kFeedMulti);
  PutParts(group);
  if (group.commands > 1) Put(kFeedExec);
  changes_end_ = end_;
  log_position_ = std::max(log_position_, group.log_position);
}

// Holdfast replicas need not have the same `rename-command` lines as their primary, so the original
// names stay unless another kind of replica is connected.
void ChangeFeed::PutParts(const FeedGroup& group) {
  const bool renames = !names_.empty() && std::ranges::any_of(readers_, [](const auto& each) {
    return (each.second.features & kOriginalNames) == 0;
  });
  for (const FeedPart& part : group.parts) {
    // As in Redis, even a stream that begins with a message selects a database first.
    const int database =
        part.database == FeedPart::kAnyDatabase ? std::max(database_, 0) : part.database;
    if (database != database_) Select(database);
    if (part.database_after != FeedPart::kAnyDatabase) database_ = part.database_after;
    if (names_.empty()) [[likely]] {
      Put(part.bytes);
      continue;
    }
    const bool found = names_.Scan(part.bytes, renames);
    for (const std::string_view piece : names_.pieces()) Put(piece);
    if (found && !renames) last_needed_[kOriginalNames] = end_ - 1;
  }
}

void ChangeFeed::Deliver() const {
  if (deliver_) deliver_();
}

void ChangeFeed::AppendPing() {
  const MutexLock lock(mutex_);
  if (readers_.empty() || !IsOwn()) return;
  Put(kFeedPing);
  Wake();
}

void ChangeFeed::AppendAckRequest(bool wants_sync) {
  const MutexLock lock(mutex_);
  const uint64_t last_end = wants_sync ? sync_request_end_ : ack_request_end_;
  if (readers_.empty() || !IsOwn() || last_end > changes_end_) return;
  Put(wants_sync ? kFeedSyncRequest : kFeedAckRequest);
  ack_request_end_ = end_;
  if (wants_sync) sync_request_end_ = end_;
  Wake();
}

// If the stream has selected no database, it selects one before the next command.
PrimaryPosition ChangeFeed::PositionOfOwnEnd() const {
  if (!IsOwn()) return {};
  return {.id = id_, .offset = end_, .database = static_cast<uint32_t>(std::max(database_, 0))};
}

PrimaryPosition ChangeFeed::OwnPosition() const {
  const MutexLock lock(mutex_);
  return PositionOfOwnEnd();
}

std::string ChangeFeed::data_set() const {
  const MutexLock lock(mutex_);
  return data_set_;
}

void ChangeFeed::set_data_set(std::string data_set) {
  const MutexLock lock(mutex_);
  data_set_ = std::move(data_set);
}

std::string ChangeFeed::ChooseId() {
  if (data_set_.empty()) data_set_ = NewDataSet(DataSetOrigin::kExistingData, random_);
  return NewStreamId(random_, data_set_);
}

void ChangeFeed::SkipTo(uint64_t offset) {
  const MutexLock lock(mutex_);
  HF_CHECK(!active_ && offset >= end_);
  begin_ = end_ = offset;
}

PrimaryPosition ChangeFeed::Demote() {
  const MutexLock lock(mutex_);
  PrimaryPosition position = PositionOfOwnEnd();
  follows_ = true;
  log_.set_feeds_replicas(false);
  return position;
}

void ChangeFeed::Follow(const PrimaryPosition& position) {
  const MutexLock lock(mutex_);
  follows_ = true;
  log_.set_feeds_replicas(false);
  if (position.id.empty() || position.offset != end_)
    EndHistory("this store has left the stream that it was sending");
  if (position.id.empty()) return;
  if (!std::exchange(active_, true)) {
    id_ = position.id;
    begin_ = end_ = position.offset;
  } else if (position.id != id_) {
    ChangeId(position.id);
  }
}

bool ChangeFeed::follows() const {
  const MutexLock lock(mutex_);
  return follows_;
}

void ChangeFeed::Relay(std::string_view bytes, const aof::LogBatch& batch, uint64_t log_position) {
  const MutexLock lock(mutex_);
  if (!active_ || !follows_ || bytes.empty()) return;
  uint8_t features = 0;
  for (const aof::LogCommand& command : batch.commands) {
    const std::span<const std::string_view> args = batch.Args(command);
    features |= FeaturesOfCommand(args);
    if (!names_.Configured(args[0]).empty()) features |= kOriginalNames;
  }
  // It is not known which of the bytes need them, so the last one counts.
  if (features != 0) RequireFeatures(features, end_ + bytes.size() - 1);
  Put(bytes);
  log_position_ = std::max(log_position_, log_position);
}

// Offset 0 is what a replica acknowledges while it loads, so WAIT never asks for that one.
void ChangeFeed::Promote() {
  const MutexLock lock(mutex_);
  if (!std::exchange(follows_, false) || !active_) return;
  ChangeId(ChooseId());
  database_ = FeedPart::kAnyDatabase;
  changes_end_ = std::max<uint64_t>(end_, 1);
  ack_request_end_ = sync_request_end_ = 0;
  log_.set_feeds_replicas(true);
}

// A replica learns an ID only when it connects.
void ChangeFeed::ChangeId(std::string id) {
  HF_CHECK(active_ && id != id_);
  previous_id_ = std::exchange(id_, std::move(id));
  previous_end_ = end_;
  CutOffReaders(kNewIdReason);
}

void ChangeFeed::CutOffReaders(std::string_view reason) {
  for (auto& [number, reader] : readers_) {
    if (reader.cut_reason.empty()) reader.cut_reason = reason;
  }
  Wake();
}

void ChangeFeed::Wake() {
  for (auto& [number, reader] : readers_) reader.woken = true;
  woken_.NotifyAll();
}

void ChangeFeed::WakeReaders() {
  const MutexLock lock(mutex_);
  Wake();
}

// A reader of a primary's stream begins at what has been applied, which is relayed a moment later.
uint64_t ChangeFeed::UnreadBytes(const Reader& reader) const {
  HF_DCHECK(reader.offset <= end_ || follows_);
  return end_ - std::min(end_, reader.offset);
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
    if (hard_limit != 0 && UnreadBytes(reader) > std::max(hard_limit, backlog)) {
      reader.cut_reason = "it has exceeded the hard limit of 'client-output-buffer-limit replica'";
    } else {
      kept_from = std::min(kept_from, reader.offset);
    }
  }
  for (; !chunks_.empty() && begin_ + kChunkBytes <= kept_from; begin_ += kChunkBytes)
    chunks_.pop_front();
}

void ChangeFeed::RequireFeatures(uint8_t features, uint64_t offset) {
  for (const uint8_t feature :
       {kFieldExpiry, kDistantFieldTimes, kOriginalNames, kOwnTypes, kModuleTypes}) {
    if ((features & feature) == 0) continue;
    last_needed_[feature] = offset;
    for (auto& [id, reader] : readers_) {
      if ((reader.features & feature) == 0 && reader.cut_reason.empty())
        reader.cut_reason = ReasonOfLack(feature);
    }
  }
}

PrimaryPosition ChangeFeed::Attach(uint64_t reader, uint8_t features,
                                   const PrimaryPosition& applied) {
  const MutexLock lock(mutex_);
  if (follows_) {
    Reader& place = readers_[reader] = {.offset = applied.offset, .features = features};
    if (!active_ || applied.id != id_ || applied.offset < end_)
      place.cut_reason = "this store is changing its primary";
    return applied;
  }
  if (!std::exchange(active_, true)) {
    id_ = ChooseId();
    // The changes before the stream count as one byte, which a replica that is still loading lacks.
    changes_end_ = begin_ = ++end_;
  }
  log_.set_feeds_replicas(true);
  readers_[reader] = {.offset = end_, .features = features};
  database_ = FeedPart::kAnyDatabase;
  ack_request_end_ = sync_request_end_ = 0;  // The new reader does not get the last request.
  return PositionOfOwnEnd();
}

std::string ChangeFeed::Resume(uint64_t reader, uint8_t features,
                               const commands::ResumeRequest& request) {
  const MutexLock lock(mutex_);
  if (!active_ || request.next_offset < 1) return {};
  const uint64_t offset = static_cast<uint64_t>(request.next_offset) - 1;
  const bool shares_history =
      request.id == id_ ||
      (!previous_id_.empty() && request.id == previous_id_ && offset <= previous_end_);
  if (!shares_history || offset < begin_ || offset > end_) return {};
  for (const auto& [feature, needed_at] : last_needed_) {
    if ((features & feature) == 0 && needed_at >= offset) return {};
  }
  readers_[reader] = {.offset = offset, .features = features};
  ack_request_end_ = sync_request_end_ = 0;  // It may have got the last request before it left.
  return id_;
}

void ChangeFeed::Detach(uint64_t reader) {
  const MutexLock lock(mutex_);
  readers_.erase(reader);
  Trim();  // Otherwise what the reader had not read would stay in memory until more is written.
}

Result<ChangeFeed::Piece> ChangeFeed::Read(uint64_t reader, size_t most_bytes) {
  const MutexLock lock(mutex_);
  Reader& place = readers_.at(reader);
  if (!place.cut_reason.empty()) return MakeError(ErrorCode::kUnavailable, place.cut_reason);
  HF_CHECK(begin_ <= place.offset);
  Piece piece{.bytes = {}, .log_position = log_position_};
  const size_t size = std::min<uint64_t>(most_bytes, UnreadBytes(place));
  if (size > 0) piece.bytes = BlockRef::Adopt(CountedBlock::Create(size));
  for (size_t done = 0; done < size; piece.bytes->size = done) {
    const uint64_t at = place.offset + done - begin_;
    done +=
        chunks_[at / kChunkBytes].copy(piece.bytes->data() + done, size - done, at % kChunkBytes);
  }
  place.offset += size;
  piece.unread_bytes = UnreadBytes(place);
  return piece;
}

void ChangeFeed::Await(uint64_t reader, std::chrono::milliseconds wait) {
  const auto deadline = std::chrono::steady_clock::now() + wait;
  const MutexLock lock(mutex_);
  Reader& place = readers_.at(reader);
  while (!place.woken && place.cut_reason.empty() && UnreadBytes(place) == 0) {
    if (!woken_.WaitUntil(mutex_, deadline)) break;
  }
  place.woken = false;
}

void ChangeFeed::Reset(std::string_view reason) {
  const MutexLock lock(mutex_);
  EndHistory(reason);
}

void ChangeFeed::EndHistory(std::string_view reason) {
  HF_CHECK(!reason.empty());
  if (!std::exchange(active_, false)) return;
  log_.set_feeds_replicas(false);
  chunks_.clear();
  begin_ = end_;
  previous_id_.clear();
  last_needed_.clear();
  CutOffReaders(reason);
}

std::optional<uint64_t> ChangeFeed::ChangesEnd() const {
  const MutexLock lock(mutex_);
  return IsOwn() ? std::optional(changes_end_) : std::nullopt;
}

commands::BacklogFigures ChangeFeed::Figures() const {
  const MutexLock lock(mutex_);
  return {.active = active_,
          .id = id_,
          .previous_id = previous_id_,
          .previous_end = previous_end_,
          .first_offset = active_ ? begin_ + 1 : 0,
          .offset = end_,
          .memory_bytes = chunks_.size() * kChunkBytes};
}

}  // namespace holdfast
