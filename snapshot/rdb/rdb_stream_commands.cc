#include "snapshot/rdb/rdb_stream_commands.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "holdfast/check.h"

namespace holdfast::snapshot {
namespace {

using memtable::StreamCommand;
using memtable::StreamId;

constexpr uint64_t kNodeBufferBytes = uint64_t{256} << 10;
// The probe is a placeholder that creates the key. A consumer claims it to become active.
constexpr StreamId kProbe = {0, 1};

int64_t Clamped(uint64_t counter) {
  return static_cast<int64_t>(std::min<uint64_t>(counter, INT64_MAX));
}

}  // namespace

RdbStreamCommands::RdbStreamCommands(File& file, RdbStreamIndex stream, std::string key)
    : file_(file),
      stream_(std::move(stream)),
      key_(std::move(key)),
      nodes_(file, stream_.rdb_type, stream_.nodes, kNodeBufferBytes) {}

Result<bool> RdbStreamCommands::Next() {
  command_.Clear();
  now_ms_ = 0;
  while (step_ != Step::kDone && args().empty()) HF_TRY_STATUS(TakeStep());
  return !args().empty();
}

// A step makes at most one command.
Status RdbStreamCommands::TakeStep() {
  switch (step_) {
    case Step::kAddProbe:
      Begin("XADD").AddPlaceholder(kProbe);
      step_ = Step::kCreateGroup;
      break;
    case Step::kCreateGroup:
      CreateGroup();
      break;
    case Step::kCreateConsumer:
      CreateConsumer();
      break;
    case Step::kSetActive:
      SetActive();
      break;
    case Step::kAcknowledgeProbe:
      Begin("XACK").Add(stream_.groups[group_++].facts.name).AddId(kProbe);
      step_ = Step::kCreateGroup;
      break;
    case Step::kRemoveProbe:
      Begin("XTRIM").Add("MAXLEN").Add("0");
      step_ = Step::kResetLastId;
      break;
    case Step::kResetLastId:
      Begin("XSETID").AddId({});
      return BeginEntries();
    case Step::kEntries:
      return AddOrClaim();
    case Step::kSetSeen:
      SetSeen();
      break;
    case Step::kSetHead:
      SetHead();
      break;
    case Step::kDone:
      HF_CHECK(false);
  }
  return {};
}

StreamCommand& RdbStreamCommands::BeginClaim(const Group& group, const Consumer& consumer,
                                             const StreamId& id, UnixMs now_ms) {
  now_ms_ = std::max<UnixMs>(now_ms, 1);
  Begin("XCLAIM").Add(group.facts.name).Add(consumer.facts.name).Add("0");
  return command_.AddId(id).Add("JUSTID");
}

void RdbStreamCommands::CreateGroup() {
  if (group_ == stream_.groups.size()) {
    step_ = Step::kRemoveProbe;
    return;
  }
  const memtable::RdbStreamGroup& group = stream_.groups[group_].facts;
  command_.Add("XGROUP").Add("CREATE").Add(key_).Add(group.name).AddId(group.last_id);
  command_.Add("ENTRIESREAD").AddNumber(std::max(group.entries_read, memtable::kUnknownReads));
  consumer_ = 0;
  step_ = Step::kCreateConsumer;
}

void RdbStreamCommands::CreateConsumer() {
  const Group& group = stream_.groups[group_];
  if (consumer_ == group.consumers.size()) {
    step_ = Step::kAcknowledgeProbe;
    return;
  }
  command_.Add("XGROUP").Add("CREATECONSUMER").Add(key_).Add(group.facts.name);
  command_.Add(group.consumers[consumer_].facts.name);
  step_ = Step::kSetActive;
}

void RdbStreamCommands::SetActive() {
  const Group& group = stream_.groups[group_];
  const Consumer& consumer = group.consumers[consumer_++];
  if (consumer.facts.active_ms != memtable::kNeverActive)
    BeginClaim(group, consumer, kProbe, consumer.facts.active_ms).Add("FORCE");
  step_ = Step::kCreateConsumer;
}

Status RdbStreamCommands::BeginEntries() {
  HF_CHECK(pending_.empty());
  for (const Group& group : stream_.groups) {
    pending_.emplace_back(file_, stream_, group);
    HF_TRY_STATUS(AdvancePending(pending_.size() - 1));
  }
  step_ = Step::kEntries;
  return {};
}

Status RdbStreamCommands::AdvancePending(size_t group) {
  if (HF_TRY(pending_[group].Next())) next_pending_.emplace(pending_[group].entry().id, group);
  return {};
}

// It may replace the block, so the current command must not refer to an entry yet.
Status RdbStreamCommands::FindEntry() {
  HF_CHECK(args().empty());
  while (!entry_) {
    if (memtable::StreamEntry entry; block_reader_ && block_reader_->Next(entry)) {
      entry_ = entry;
    } else if (nodes_.ended()) {
      break;
    } else {
      block_ = HF_TRY(nodes_.Next().ReadNode());
      block_reader_.emplace(block_);
    }
  }
  return {};
}

Status RdbStreamCommands::AddOrClaim() {
  if (!next_pending_.empty() && next_pending_.top().first == added_) return Claim();
  HF_TRY_STATUS(FindEntry());
  const bool is_missing =
      !next_pending_.empty() && (!entry_ || next_pending_.top().first < entry_->id);
  if (has_placeholders_ && has_entries_) {
    Begin("XDEL").AddId(added_);
    has_placeholders_ = false;
    deleted_any_ = true;
  } else if (is_missing) {
    HF_CHECK(next_pending_.top().first > added_);
    added_ = next_pending_.top().first;
    Begin("XADD").AddPlaceholder(added_);
    has_placeholders_ = true;
  } else if (has_placeholders_) {
    // These precede all entries. Unlike XDEL, a trim leaves no trace.
    Begin("XTRIM").Add("MAXLEN").Add("0");
    has_placeholders_ = false;
  } else if (entry_) {
    HF_CHECK(entry_->id > added_);
    added_ = entry_->id;
    Begin("XADD").AddEntry(*std::exchange(entry_, std::nullopt));
    has_entries_ = true;
  } else {
    group_ = consumer_ = 0;
    step_ = Step::kSetSeen;
  }
  return {};
}

// XCLAIM does not accept a delivery time that lies in its future.
Status RdbStreamCommands::Claim() {
  const size_t number = next_pending_.top().second;
  next_pending_.pop();
  const Group& group = stream_.groups[number];
  const memtable::PendingEntry& entry = pending_[number].entry();
  HF_CHECK(entry.id == added_ && entry.consumer < group.consumers.size());
  const Consumer& consumer = group.consumers[entry.consumer];
  BeginClaim(group, consumer, entry.id, std::max(consumer.facts.active_ms, entry.delivered_ms));
  command_.Add("FORCE").Add("TIME").AddNumber(entry.delivered_ms);
  command_.Add("RETRYCOUNT").AddNumber(Clamped(entry.deliveries));
  return AdvancePending(number);
}

// A consumer that tries to claim an impossible ID is seen, but does not become active.
void RdbStreamCommands::SetSeen() {
  if (group_ == stream_.groups.size()) {
    step_ = Step::kSetHead;
    return;
  }
  const Group& group = stream_.groups[group_];
  if (consumer_ == group.consumers.size()) {
    ++group_;
    consumer_ = 0;
    return;
  }
  const Consumer& consumer = group.consumers[consumer_++];
  BeginClaim(group, consumer, {}, consumer.facts.seen_ms);
}

// XSETID ignores a highest deleted ID of 0-0, which would leave that of the last placeholder. The
// lag of a group could then no longer be computed.
void RdbStreamCommands::SetHead() {
  const memtable::StreamHead& head = stream_.head;
  HF_CHECK(!has_placeholders_ && has_entries_ == (head.length > 0));
  Begin("XSETID").AddId(head.last_id);
  command_.Add("ENTRIESADDED").AddNumber(Clamped(std::max(head.entries_added, head.length)));
  command_.Add("MAXDELETEDID");
  command_.AddId(deleted_any_ ? std::max(head.max_deleted_id, kProbe) : head.max_deleted_id);
  step_ = Step::kDone;
}

}  // namespace holdfast::snapshot
