// Elements that are taken from an end of a list. LMPOP and those that wait for a list are logged as
// the LPOP or RPOP that they were.
#include <algorithm>
#include <memory>

#include "engine/commands/arguments.h"
#include "engine/commands/list/handlers.h"
#include "engine/commands/list/positions.h"
#include "engine/commands/shared/collections.h"
#include "engine/commands/shared/list_encoding.h"
#include "engine/commands/shared/multi_pop.h"
#include "holdfast/number.h"

namespace holdfast::commands {

using keyspace::CollectionChange;
using keyspace::KeyHandle;
using memtable::Entry;
using memtable::ListEnd;
using memtable::ValueType;

namespace {

void PopOne(CommandContext& ctx, CollectionChange& change, ListEnd end) {
  memtable::ListSpot spot = memtable::SpotToPop(change.Edit(), end);
  ReplyElement(ctx, memtable::ReadElement(spot.item()));
  memtable::PopElement(change.Edit(), spot);
  NoteShrunkList(ctx, change.Edit());
  NotifyTaken(ctx, change, EventClass::kList, PopEvent(end));
}

// The outermost first.
void ReplyPopped(ReplySink& reply, const memtable::CollectionView& list, ListEnd end,
                 uint64_t count) {
  const bool left = end == ListEnd::kLeft;
  reply.Array(count);
  memtable::ListWalk walk(list, left ? 0 : list.size() - 1,
                          left ? ListEnd::kRight : ListEnd::kLeft);
  for (uint64_t i = 0; i < count; ++i) ReplyElement(reply, memtable::ReadElement(walk.Next()));
}

// Up to `most`; the reply ends with them. Returns how many.
uint64_t PopSeveral(CommandContext& ctx, CollectionChange& change, ListEnd end, uint64_t most) {
  const uint64_t size = change.view().size();
  const uint64_t count = std::min(most, size);
  const bool left = end == ListEnd::kLeft;
  if (const memtable::Collection* object = change.view().object(); count > kManyItems && object) {
    ctx.AnswerLast([&reply = ctx.reply, end, count,
                    popped = std::make_shared<memtable::Collection>(object->shape, object->pages)] {
      ReplyPopped(reply, memtable::CollectionView(*popped), end, count);
    });
  } else {
    ReplyPopped(ctx.reply, change.view(), end, count);
  }
  if (count == size) {
    change.EraseAll();
  } else {
    change.Edit().EraseItems(left ? 0 : size - count, count);
    NoteShrunkList(ctx, change.Edit());
  }
  NotifyTaken(ctx, change, EventClass::kList, PopEvent(end));
  return count;
}

void Pop(CommandContext& ctx, ListEnd end) {
  if (ctx.args.size() > 3) return ReplyWrongArity(ctx);
  std::optional<int64_t> count;
  if (ctx.args.size() == 3) {
    count = PositiveArgument(ctx, 2);
    if (!count) return;
  }
  Entry* entry = ctx.access.ForWrite(ctx.keys[0]);
  if (entry == nullptr) return count ? ctx.reply.NullArray() : ctx.reply.Null();
  if (!IsTypeOrAbsent(ctx, entry, ValueType::kList)) return;
  if (count == 0) return ctx.reply.Array(0);
  CollectionChange change(ctx.access, ctx.keys[0], entry, ValueType::kList);
  if (!count) return PopOne(ctx, change, end);
  const uint64_t popped = std::min(static_cast<uint64_t>(*count), change.view().size());
  if (popped > kManyItems && ctx.LeaveToOthers()) return;
  PopSeveral(ctx, change, end, static_cast<uint64_t>(*count));
}

// False: there is no list, and nothing was answered.
bool PopFirst(CommandContext& ctx, const MultiPop& pop) {
  return TakeFromFirst(ctx, ValueType::kList, [&](const KeyHandle& key, Entry* entry) {
    ctx.reply.Array(2);
    ctx.reply.BulkString(key.name());
    CollectionChange change(ctx.access, key, entry, ValueType::kList);
    const uint64_t count =
        PopSeveral(ctx, change, pop.second ? ListEnd::kRight : ListEnd::kLeft, pop.count);
    ctx.LogEffect({pop.second ? "RPOP" : "LPOP", key.name(),
                   IntegerText(static_cast<int64_t>(count)).view()});
  });
}

void PopOrWait(CommandContext& ctx, ListEnd end) {
  const auto timeout_ms = SecondsToWait(ctx, ctx.args.size() - 1);
  if (!timeout_ms) return;
  const auto pop = [&](const KeyHandle& key, Entry* entry) {
    ctx.reply.Array(2);
    ctx.reply.BulkString(key.name());
    CollectionChange change(ctx.access, key, entry, ValueType::kList);
    PopOne(ctx, change, end);
    ctx.LogEffect({end == ListEnd::kLeft ? "LPOP" : "RPOP", key.name()});
  };
  if (!TakeFromFirst(ctx, ValueType::kList, pop))
    WaitOrAnswerNone(ctx, ValueType::kList, *timeout_ms);
}

}  // namespace

void LPop(CommandContext& ctx) { Pop(ctx, ListEnd::kLeft); }
void RPop(CommandContext& ctx) { Pop(ctx, ListEnd::kRight); }

void LMPop(CommandContext& ctx) {
  const auto pop = ParseMultiPop(ctx, "left", "right");
  if (pop && !PopFirst(ctx, *pop)) ctx.reply.NullArray();
}

void BLPop(CommandContext& ctx) { PopOrWait(ctx, ListEnd::kLeft); }
void BRPop(CommandContext& ctx) { PopOrWait(ctx, ListEnd::kRight); }

void BLMPop(CommandContext& ctx) {
  const auto pop = ParseMultiPop(ctx, "left", "right", 2);
  if (!pop) return;
  const auto timeout_ms = SecondsToWait(ctx, 1);
  if (timeout_ms && !PopFirst(ctx, *pop)) WaitOrAnswerNone(ctx, ValueType::kList, *timeout_ms);
}

}  // namespace holdfast::commands
