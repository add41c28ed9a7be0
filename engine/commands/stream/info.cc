// XINFO: what there is to know of a stream, its groups and their consumers.
#include <fmt/core.h>

#include <algorithm>
#include <functional>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "engine/commands/arguments.h"
#include "engine/commands/shared/collections.h"
#include "engine/commands/stream/handlers.h"
#include "engine/commands/stream/ids.h"
#include "engine/commands/stream/options.h"
#include "memtable/stream/stream_groups.h"

namespace holdfast::commands {

using memtable::CollectionView;
using memtable::Entry;
using memtable::PendingEntry;
using memtable::StreamConsumer;
using memtable::StreamGroup;
using memtable::StreamHead;
using memtable::StreamId;
using memtable::ValueType;

namespace {

// Null: an error was answered.
const Entry* DescribedStream(CommandContext& ctx) {
  const Entry* entry = ctx.access.Read(ctx.keys[0]);
  if (entry == nullptr) {
    ctx.reply.Error(errors::kNoSuchKey);
    return nullptr;
  }
  return IsTypeOrAbsent(ctx, entry, ValueType::kStream) ? entry : nullptr;
}

class InfoReply {
 public:
  InfoReply(ReplySink& reply, const CollectionView& stream)
      : reply_(reply),
        stream_(stream),
        head_(memtable::HeadOf(stream)),
        first_(memtable::FirstEntryId(stream).value_or(StreamId())) {}

  void Number(std::string_view name, uint64_t value) { Signed(name, static_cast<int64_t>(value)); }
  void Signed(std::string_view name, int64_t value) {
    reply_.BulkString(name);
    reply_.Integer(value);
  }
  void Text(std::string_view name, std::string_view value) {
    reply_.BulkString(name);
    reply_.BulkString(value);
  }
  void Id(std::string_view name, const StreamId& id) {
    reply_.BulkString(name);
    ReplyId(reply_, id);
  }

  // Redis's nodes are our blocks; of its tree this is the least that there can be.
  void Stream() {
    const uint64_t nodes = memtable::BlocksOf(stream_);
    Number("length", head_.length);
    Number("radix-tree-keys", nodes);
    Number("radix-tree-nodes", nodes + 1);
    Id("last-generated-id", head_.last_id);
    Id("max-deleted-entry-id", head_.max_deleted_id);
    Number("entries-added", head_.entries_added);
    Id("recorded-first-entry-id", first_);
  }
  void GroupProgress(const StreamGroup& group) {
    reply_.BulkString("entries-read");
    NumberOrNull(group.entries_read);
    reply_.BulkString("lag");
    // If only trims have removed entries ahead of the group, it has yet to read all that are left.
    if (head_.length == 0 || (group.last_id < first_ && head_.max_deleted_id < first_))
      return reply_.Integer(head_.entries_added == 0 ? 0 : static_cast<int64_t>(head_.length));
    const auto added = static_cast<int64_t>(head_.entries_added);
    const bool counts = group.entries_read != memtable::kUnknownReads &&
                        !memtable::HasGapBehind(head_, group.last_id);
    const int64_t read =
        counts ? group.entries_read : memtable::EntriesUpTo(head_, first_, group.last_id);
    if (added == 0) return reply_.Integer(0);
    if (read == memtable::kUnknownReads) return reply_.Null();
    reply_.Integer(added - read);
  }
  void Edge(std::string_view name, bool last) {
    reply_.BulkString(name);
    memtable::EntryWalk walk(stream_, {}, memtable::kLastStreamId, last);
    memtable::StreamEntry entry;
    if (!walk.Next(entry)) return reply_.Null();
    ReplyEntry(reply_, entry);
  }
  const StreamHead& head() const { return head_; }

 private:
  void NumberOrNull(int64_t number) {
    if (number == memtable::kUnknownReads) return reply_.Null();
    reply_.Integer(number);
  }

  ReplySink& reply_;
  const CollectionView& stream_;
  const StreamHead head_;
  const StreamId first_;
};

// ---- XINFO STREAM FULL

// What a group has pending, up to `most` of it and of each consumer; 0: all.
struct PendingLists {
  std::vector<PendingEntry> of_group;
  std::unordered_map<uint32_t, std::vector<PendingEntry>> of_consumer;
};

PendingLists ListPending(const CollectionView& stream, const StreamGroup& group,
                         const std::vector<StreamConsumer>& consumers, uint64_t most) {
  PendingLists lists;
  std::unordered_set<uint32_t> indexed;
  const auto wanted = [most](uint64_t pending) {
    return most == 0 ? pending : std::min(pending, most);
  };
  // One walk through the group's list also serves all consumers that are not indexed.
  uint64_t left = wanted(group.pending);
  for (const StreamConsumer& consumer : consumers) {
    if (consumer.pending == 0) continue;
    if (!memtable::IsIndexed(stream, consumer)) {
      left += wanted(consumer.pending);
      continue;
    }
    std::vector<PendingEntry>& own = lists.of_consumer[consumer.number];
    memtable::ConsumerPendingWalk walk(stream, consumer);
    for (PendingEntry entry; own.size() < wanted(consumer.pending) && walk.Next(entry);)
      own.push_back(entry);
    indexed.insert(consumer.number);
  }
  const auto add = [&](std::vector<PendingEntry>& list, const PendingEntry& entry) {
    if (most != 0 && list.size() >= most) return;
    list.push_back(entry);
    --left;
  };
  memtable::PendingWalk walk(stream, group.number, {});
  for (PendingEntry entry; left > 0 && walk.Next(entry);) {
    add(lists.of_group, entry);
    if (left > 0 && !indexed.contains(entry.consumer))
      add(lists.of_consumer[entry.consumer], entry);
  }
  return lists;
}

void ReplyPending(ReplySink& reply, const std::vector<PendingEntry>& entries,
                  const std::unordered_map<uint32_t, std::string_view>* names) {
  reply.BulkString("pending");
  reply.Array(entries.size());
  for (const PendingEntry& entry : entries) {
    reply.Array(names != nullptr ? 4 : 3);
    ReplyId(reply, entry.id);
    const bool is_released =
        names != nullptr && names->at(entry.consumer) == memtable::kReleasedName;
    if (names != nullptr) reply.BulkString(is_released ? "" : names->at(entry.consumer));
    reply.Integer(is_released ? 0 : entry.delivered_ms);
    reply.Integer(static_cast<int64_t>(entry.deliveries));
  }
}

void ReplyFullGroup(ReplySink& reply, InfoReply& info, const CollectionView& stream,
                    const StreamGroup& group, uint64_t most) {
  std::vector<StreamConsumer> consumers = memtable::ConsumersOf(stream, group.number);
  PendingLists lists = ListPending(stream, group, consumers, most);
  std::unordered_map<uint32_t, std::string_view> names;
  for (const StreamConsumer& consumer : consumers) names[consumer.number] = consumer.name;
  std::erase_if(consumers, std::mem_fn(&StreamConsumer::HoldsReleased));
  reply.Map(7);
  info.Text("name", group.name);
  info.Id("last-delivered-id", group.last_id);
  info.GroupProgress(group);
  info.Number("pel-count", group.pending);
  ReplyPending(reply, lists.of_group, &names);
  reply.BulkString("consumers");
  reply.Array(consumers.size());
  for (const StreamConsumer& consumer : consumers) {
    reply.Map(5);
    info.Text("name", consumer.name);
    info.Signed("seen-time", consumer.seen_ms);
    info.Signed("active-time", consumer.active_ms);
    info.Number("pel-count", consumer.pending);
    ReplyPending(reply, lists.of_consumer[consumer.number], nullptr);
  }
}

void ReplyFull(ReplySink& reply, const CollectionView& stream, uint64_t most) {
  InfoReply info(reply, stream);
  reply.Map(9);
  info.Stream();
  reply.BulkString("entries");
  ReplyEntries(reply, EntriesOf(memtable::EntryWalk(stream, {}, memtable::kLastStreamId), most));
  reply.BulkString("groups");
  const std::vector<StreamGroup> groups = memtable::GroupsOf(stream);
  reply.Array(groups.size());
  for (const StreamGroup& group : groups) ReplyFullGroup(reply, info, stream, group, most);
}

}  // namespace

void XInfoStream(CommandContext& ctx) {
  constexpr size_t kNoOptions = 3;
  const Entry* entry = DescribedStream(ctx);
  if (entry == nullptr) return;
  const CollectionView stream(entry);
  if (ctx.args.size() > kNoOptions) {
    const auto most = ParseFull(ctx);
    if (!most) return;
    return AnswerItems(ctx, stream, *most == 0 ? stream.size() : *most,
                       [&](const CollectionView& view) { ReplyFull(ctx.reply, view, *most); });
  }
  InfoReply info(ctx.reply, stream);
  ctx.reply.Map(10);
  info.Stream();
  info.Number("groups", info.head().groups);
  info.Edge("first-entry", false);
  info.Edge("last-entry", true);
}

void XInfoGroups(CommandContext& ctx) {
  const Entry* entry = DescribedStream(ctx);
  if (entry == nullptr) return;
  const CollectionView stream(entry);
  InfoReply info(ctx.reply, stream);
  const std::vector<StreamGroup> groups = memtable::GroupsOf(stream);
  ctx.reply.Array(groups.size());
  for (const StreamGroup& group : groups) {
    ctx.reply.Map(6);
    info.Text("name", group.name);
    const bool has_holder = memtable::ReleasedOwner(stream, group.number) != memtable::kNoNumber;
    info.Number("consumers", group.consumers - (has_holder ? 1 : 0));
    info.Number("pending", group.pending);
    info.Id("last-delivered-id", group.last_id);
    info.GroupProgress(group);
  }
}

void XInfoConsumers(CommandContext& ctx) {
  const Entry* entry = DescribedStream(ctx);
  if (entry == nullptr) return;
  const CollectionView stream(entry);
  const auto group = memtable::FindGroup(stream, ctx.args[3]);
  if (!group) {
    return ctx.reply.Error(fmt::format("NOGROUP No such consumer group '{}' for key name '{}'",
                                       UntilNul(ctx.args[3]), UntilNul(ctx.args[2])));
  }
  InfoReply info(ctx.reply, stream);
  std::vector<StreamConsumer> consumers = memtable::ConsumersOf(stream, group->number);
  std::erase_if(consumers, std::mem_fn(&StreamConsumer::HoldsReleased));
  ctx.reply.Array(consumers.size());
  for (const StreamConsumer& consumer : consumers) {
    const bool active = consumer.active_ms != memtable::kNeverActive;
    ctx.reply.Map(4);
    info.Text("name", consumer.name);
    info.Number("pending", consumer.pending);
    info.Signed("idle", std::max<int64_t>(ctx.now_ms - consumer.seen_ms, 0));
    info.Signed("inactive", active ? ctx.now_ms - consumer.active_ms : consumer.active_ms);
  }
}

void XInfoHelp(CommandContext& ctx) {
  static constexpr std::string_view kLines[] = {
      "CONSUMERS <key> <groupname>",
      "    Show consumers of <groupname>.",
      "GROUPS <key>",
      "    Show the stream consumer groups.",
      "STREAM <key> [FULL [COUNT <count>]",
      "    Show information about the stream.",
  };
  ReplyHelp(ctx, kLines);
}

}  // namespace holdfast::commands
