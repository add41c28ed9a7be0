// Entries that consumers were given and have not acknowledged.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "engine/commands/shared/collections.h"
#include "engine/commands/shared/windows.h"
#include "engine/commands/stream/handlers.h"
#include "engine/commands/stream/ids.h"
#include "engine/commands/stream/options.h"
#include "engine/keyspace/collection_change.h"
#include "memtable/stream/stream_groups.h"
#include "memtable/tree/tree_window.h"

namespace holdfast::commands {

using keyspace::CollectionChange;
using memtable::CollectionView;
using memtable::Entry;
using memtable::PendingEntry;
using memtable::StreamConsumer;
using memtable::StreamGroup;
using memtable::StreamId;
using memtable::ValueType;

// ---- XACK

void XAck(CommandContext& ctx) {
  Entry* entry = ctx.access.ReadForWrite(ctx.keys[0]);
  if (!IsTypeOrAbsent(ctx, entry, ValueType::kStream)) return;
  auto group = memtable::FindGroup(CollectionView(entry), ctx.args[2]);
  if (!group) return ctx.reply.Integer(0);
  group->name = ctx.args[2];
  const auto ids = IdArguments(ctx, 3);
  if (!ids) return;
  CollectionChange change(ctx.access, ctx.keys[0], entry, ValueType::kStream,
                          keyspace::Change::kOfGroups);
  // The entries usually belong to one consumer, whose record is then written only once.
  uint32_t consumer = 0;
  uint64_t of_consumer = 0;
  int64_t count = 0;
  for (const StreamId& id : *ids) {
    // A command that acknowledges nothing must not count as a change.
    if (count == 0 && !memtable::FindPending(change.view(), group->number, id)) continue;
    const auto waits = memtable::ErasePending(change.Edit(), group->number, id);
    if (!waits) continue;
    if (waits->consumer != consumer)
      memtable::CountOffPending(change.Edit(), group->number, consumer,
                                std::exchange(of_consumer, 0));
    consumer = waits->consumer;
    ++of_consumer;
    ++count;
  }
  if (count > 0) {
    memtable::CountOffPending(change.Edit(), group->number, consumer, of_consumer);
    group->pending -= static_cast<uint64_t>(count);
    memtable::PutGroup(change.Edit(), *group);
  }
  ctx.reply.Integer(count);
}

// ---- XPENDING

namespace {

void ReplySummary(ReplySink& reply, const CollectionView& stream, const StreamGroup& group) {
  reply.Array(4);
  reply.Integer(static_cast<int64_t>(group.pending));
  PendingEntry first;
  if (!memtable::PendingWalk(stream, group.number, {}).Next(first)) {
    reply.Null();
    reply.Null();
    return reply.NullArray();
  }
  ReplyId(reply, first.id);
  ReplyId(reply, memtable::LastPending(stream, group.number)->id);
  std::vector<StreamConsumer> consumers = memtable::ConsumersOf(stream, group.number);
  std::erase_if(consumers, [](const StreamConsumer& each) {
    return each.pending == 0 || each.HoldsReleased();
  });
  reply.Array(consumers.size());
  for (const StreamConsumer& consumer : consumers) {
    reply.Array(2);
    reply.BulkString(consumer.name);
    reply.BulkString(std::to_string(consumer.pending));
  }
}

// `left` is the most entries that the walk can yield.
template <typename Walk>
std::vector<PendingEntry> FindInRange(Walk walk, uint64_t left, const PendingRange& range,
                                      UnixMs now_ms, uint32_t released) {
  std::vector<PendingEntry> found;
  for (PendingEntry entry; found.size() < range.count && left > 0 && walk.Next(entry); --left) {
    if (entry.id > range.last) break;
    if (entry.consumer == released || range.IsIdle(entry, now_ms)) found.push_back(entry);
  }
  return found;
}

void ReplyPendingRange(const CommandContext& ctx, ReplySink& reply, const CollectionView& stream,
                       const StreamGroup& group, const PendingRange& range) {
  std::vector<PendingEntry> found;
  const uint32_t released = range.least_idle_ms != 0 ? memtable::ReleasedOwner(stream, group.number)
                                                     : memtable::kNoNumber;
  if (!range.consumer) {
    found = FindInRange(memtable::PendingWalk(stream, group.number, range.first), group.pending,
                        range, ctx.now_ms, released);
  } else if (const auto consumer = memtable::FindConsumer(stream, group.number, *range.consumer)) {
    found = FindInRange(memtable::ConsumerPendingWalk(stream, *consumer, range.first, range.last),
                        consumer->pending, range, ctx.now_ms, released);
  }
  reply.Array(found.size());
  for (const PendingEntry& entry : found) {
    memtable::SlideWindow(stream);
    reply.Array(4);
    ReplyId(reply, entry.id);
    const StreamConsumer owner = *memtable::ConsumerAt(stream, group.number, entry.consumer);
    const bool is_released = owner.HoldsReleased();
    reply.BulkString(is_released ? "" : owner.name);
    reply.Integer(is_released ? -1 : std::max<int64_t>(ctx.now_ms - entry.delivered_ms, 0));
    reply.Integer(static_cast<int64_t>(entry.deliveries));
  }
}

}  // namespace

void XPending(CommandContext& ctx) {
  const bool summary = ctx.args.size() == 3;
  std::optional<PendingRange> range;
  if (!summary) {
    range = ParsePendingRange(ctx);
    if (!range) return;
  }
  const Entry* entry = ctx.access.Read(ctx.keys[0]);
  if (!IsTypeOrAbsent(ctx, entry, ValueType::kStream)) return;
  const CollectionView stream(entry);
  const auto group = memtable::FindGroup(stream, ctx.args[2]);
  if (!group) return ReplyNoGroup(ctx, ctx.args[1], ctx.args[2]);
  if (summary) return ReplySummary(ctx.reply, stream, *group);
  const auto answer = [&](ReplySink& reply, const CollectionView& view) {
    ReplyPendingRange(ctx, reply, view, *group, *range);
  };
  NeedsWindow(ctx, stream) ? AnswerInWindow(ctx, answer) : answer(ctx.reply, stream);
}

}  // namespace holdfast::commands
