#include "engine/commands/stream/group_change.h"

#include <algorithm>
#include <vector>

#include "holdfast/check.h"
#include "holdfast/number.h"
#include "memtable/tree/tree_window.h"

namespace holdfast::commands {

using memtable::PendingEntry;
using memtable::StreamGroup;
using memtable::StreamId;

GroupChange::GroupChange(const CommandContext& ctx, memtable::CollectionEditor& stream,
                         const StreamGroup& group, std::string_view group_name,
                         std::string_view consumer)
    : stream_(stream), now_ms_(ctx.now_ms), group_(group) {
  group_.name = group_name;
  const auto found = memtable::FindConsumer(stream.view(), group_.number, consumer);
  created_ = !found;
  consumer_ = found ? *found : memtable::AddConsumer(stream, group_, consumer, now_ms_);
  consumer_.name = consumer;
  if (!consumer_.HoldsReleased()) {
    consumer_.seen_ms = now_ms_;
  } else if (consumer_.pending == 0) {
    consumer_.seen_ms = 0;  // Low numbers look like old deliveries to Redis 7.0.
  }
}

GroupChange::~GroupChange() {
  if (memtable::WindowOf(stream_.view()) == nullptr) Finish();
}

void GroupChange::Finish() {
  memtable::PutConsumer(stream_, consumer_);
  memtable::PutGroup(stream_, group_);
}

void GroupChange::CountOff(const PendingEntry& entry) {
  if (IsHis(entry)) {
    HF_CHECK(consumer_.pending > 0);
    --consumer_.pending;
    return;
  }
  memtable::CountOffPending(stream_, group_.number, entry.consumer, 1);
}

void GroupChange::Take(const StreamId& id, int64_t delivered_ms, uint64_t deliveries) {
  const auto before = memtable::PutPending(stream_, group_.number,
                                           {.id = id,
                                            .delivered_ms = delivered_ms,
                                            .deliveries = deliveries,
                                            .consumer = consumer_.number});
  if (before) {
    CountOff(*before);
  } else {
    ++group_.pending;
  }
  ++consumer_.pending;
  if (consumer_.HoldsReleased()) consumer_.seen_ms = std::max(consumer_.seen_ms, delivered_ms);
}

void GroupChange::TakeAll(std::span<const StreamId> ids) {
  if (ids.size() == 1) return Take(ids.front(), now_ms_, 1);
  const std::vector<PendingEntry> replaced = memtable::PutAllPending(
      stream_, group_.number, ids,
      {.id = {}, .delivered_ms = now_ms_, .deliveries = 1, .consumer = consumer_.number});
  for (const PendingEntry& before : replaced) CountOff(before);
  group_.pending += ids.size() - replaced.size();
  consumer_.pending += ids.size();
}

void GroupChange::Forget(const PendingEntry& entry) {
  HF_CHECK(group_.pending > 0);
  memtable::ErasePending(stream_, group_.number, entry.id);
  CountOff(entry);
  --group_.pending;
}

void LogPending(const CommandContext& ctx, std::string_view key, std::string_view group,
                std::string_view consumer, std::span<const StreamId> ids, int64_t delivered_ms,
                uint64_t deliveries) {
  if (ctx.access.log() == nullptr || ids.empty()) return;
  const IntegerText time(delivered_ms);
  const IntegerText count(static_cast<int64_t>(deliveries));
  std::vector<memtable::StreamIdText> texts(ids.begin(), ids.end());
  std::vector<std::string_view> command = {"XCLAIM", key, group, consumer, "0"};
  command.reserve(command.size() + texts.size() + 6);
  for (const memtable::StreamIdText& text : texts) command.push_back(text.view());
  for (const std::string_view option :
       {std::string_view("TIME"), time.view(), std::string_view("RETRYCOUNT"), count.view(),
        std::string_view("FORCE"), std::string_view("JUSTID")})
    command.push_back(option);
  ctx.LogEffect(command);
}

void LogWithIds(const CommandContext& ctx, std::initializer_list<std::string_view> words,
                std::span<const StreamId> ids) {
  constexpr size_t kMostIds = 1000;
  while (ctx.access.log() != nullptr && !ids.empty()) {
    const auto part = ids.first(std::min(ids.size(), kMostIds));
    const std::vector<memtable::StreamIdText> texts(part.begin(), part.end());
    std::vector<std::string_view> command(words);
    for (const memtable::StreamIdText& text : texts) command.push_back(text.view());
    ctx.LogEffect(command);
    ids = ids.subspan(part.size());
  }
}

void LogGroup(const CommandContext& ctx, std::string_view key, const StreamGroup& group) {
  if (ctx.access.log() == nullptr) return;
  ctx.LogEffect({"XGROUP", "SETID", key, group.name, memtable::StreamIdText(group.last_id).view(),
                 "ENTRIESREAD", IntegerText(group.entries_read).view()});
}

void LogConsumer(const CommandContext& ctx, std::string_view key, std::string_view group,
                 std::string_view consumer) {
  ctx.LogEffect({"XGROUP", "CREATECONSUMER", key, group, consumer});
}

}  // namespace holdfast::commands
