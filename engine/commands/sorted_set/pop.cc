// The lowest or highest members, taken out. ZMPOP and those that wait for a sorted set are logged
// as the ZPOPMIN or ZPOPMAX of the key that they found.
#include <algorithm>
#include <memory>

#include "engine/commands/arguments.h"
#include "engine/commands/shared/collections.h"
#include "engine/commands/shared/long_change.h"
#include "engine/commands/shared/multi_pop.h"
#include "engine/commands/shared/windows.h"
#include "engine/commands/sorted_set/handlers.h"
#include "holdfast/number.h"
#include "memtable/types/sorted_items.h"

namespace holdfast::commands {

using keyspace::CollectionChange;
using keyspace::KeyHandle;
using memtable::Entry;
using memtable::PositionRange;
using memtable::ScoredName;
using memtable::ValueType;

namespace {

// How members are taken: from which end, answered one behind the other or in pairs.
struct Way {
  bool highest;
  bool pairs;

  std::string_view event() const { return highest ? "zpopmax" : "zpopmin"; }
};

void ReplyPopped(ReplySink& reply, const memtable::CollectionView& set, const PositionRange& range,
                 const Way& way) {
  reply.Array(way.pairs ? range.size() : 2 * range.size());
  memtable::ForEachIn(set, range, way.highest, [&](const ScoredName& member) {
    if (way.pairs) reply.Array(2);
    ReplyElement(reply, member.member());
    reply.Double(member.score);
  });
}

PositionRange Popped(const CollectionChange& change, uint64_t count, const Way& way) {
  const uint64_t size = change.view().size();
  const uint64_t first = way.highest && count < size ? size - count : 0;
  return {.first = first, .end = first + std::min(count, size)};
}

void Take(CommandContext& ctx, CollectionChange& change, const PositionRange& range,
          const Way& way) {
  if (range.size() == change.view().size()) {
    change.EraseAll();
  } else {
    memtable::EraseRange(change.Edit(), range);
  }
  NotifyTaken(ctx, change, EventClass::kSortedSet, way.event());
}

// Removes up to `count` members, at least one; the reply ends with them. Returns how many.
uint64_t Pop(CommandContext& ctx, const KeyHandle& key, Entry* entry, uint64_t count,
             const Way& way) {
  CollectionChange change(ctx.access, key, entry, ValueType::kSortedSet);
  const PositionRange range = Popped(change, count, way);
  ReplyPopped(ctx.reply, change.view(), range, way);
  Take(ctx, change, range, way);
  return range.size();
}

// The same of so many that the locks are not kept for it.
void PopMany(CommandContext& ctx, Entry* entry, uint64_t count, const Way& way) {
  CollectionChange change(ctx.access, ctx.keys[0], entry, ValueType::kSortedSet);
  const PositionRange range = Popped(change, count, way);
  const memtable::Collection& object = *change.view().object();
  const auto before = std::make_shared<memtable::Collection>(object.shape, object.pages);
  if (range.size() == change.view().size()) {
    if (ctx.LeaveToOthers()) return;
    change.EraseAll();
  } else {
    const auto erased = ChangeItems(ctx, change, range.size(), [&](auto& set) -> int64_t {
      memtable::EraseRange(set.Edit(), range);
      return 0;
    });
    if (!erased) return;
  }
  NotifyTaken(ctx, change, EventClass::kSortedSet, way.event());
  ctx.AnswerLast([&reply = ctx.reply, before, range, way] {
    ReplyPopped(reply, memtable::CollectionView(*before), range, way);
  });
}

void PopOfKey(CommandContext& ctx, bool highest) {
  if (ctx.args.size() > 3) return ctx.reply.Error(errors::kSyntax);
  const bool counted = ctx.args.size() == 3;
  const auto count = counted ? PositiveArgument(ctx, 2) : 1;
  if (!count) return;
  Entry* entry = ctx.access.ForWrite(ctx.keys[0]);
  if (!IsTypeOrAbsent(ctx, entry, ValueType::kSortedSet)) return;
  if (entry == nullptr || *count == 0) return ctx.reply.Array(0);
  const Way way{.highest = highest, .pairs = counted && ctx.reply.Protocol() > 2};
  const auto most = static_cast<uint64_t>(*count);
  if (std::min(most, entry->Size()) > kManyItems ||
      NeedsWindow(ctx, memtable::CollectionView(entry)))
    return PopMany(ctx, entry, most, way);
  Pop(ctx, ctx.keys[0], entry, most, way);
}

void LogPop(CommandContext& ctx, const KeyHandle& key, bool highest, uint64_t count) {
  ctx.LogEffect({highest ? "ZPOPMAX" : "ZPOPMIN", key.name(),
                 IntegerText(static_cast<int64_t>(count)).view()});
}

// False: there is no sorted set, and nothing was answered.
bool PopFirst(CommandContext& ctx, const MultiPop& pop) {
  return TakeFromFirst(ctx, ValueType::kSortedSet, [&](const KeyHandle& key, Entry* entry) {
    ctx.reply.Array(2);
    ctx.reply.BulkString(key.name());
    const Way way{.highest = pop.second, .pairs = true};
    LogPop(ctx, key, way.highest, Pop(ctx, key, entry, pop.count, way));
  });
}

void PopOrWait(CommandContext& ctx, bool highest) {
  const auto timeout_ms = SecondsToWait(ctx, ctx.args.size() - 1);
  if (!timeout_ms) return;
  const auto pop = [&](const KeyHandle& key, Entry* entry) {
    CollectionChange change(ctx.access, key, entry, ValueType::kSortedSet);
    const Way way{.highest = highest, .pairs = false};
    const PositionRange range = Popped(change, 1, way);
    ctx.reply.Array(3);
    ctx.reply.BulkString(key.name());
    memtable::ForEachIn(change.view(), range, highest, [&ctx](const ScoredName& member) {
      ReplyElement(ctx.reply, member.member());
      ctx.reply.Double(member.score);
    });
    Take(ctx, change, range, way);
    LogPop(ctx, key, highest, 1);
  };
  if (!TakeFromFirst(ctx, ValueType::kSortedSet, pop))
    WaitOrAnswerNone(ctx, ValueType::kSortedSet, *timeout_ms);
}

}  // namespace

void ZPopMin(CommandContext& ctx) { PopOfKey(ctx, false); }
void ZPopMax(CommandContext& ctx) { PopOfKey(ctx, true); }

void ZMPop(CommandContext& ctx) {
  const auto pop = ParseMultiPop(ctx, "min", "max");
  if (pop && !PopFirst(ctx, *pop)) ctx.reply.NullArray();
}

void BZPopMin(CommandContext& ctx) { PopOrWait(ctx, false); }
void BZPopMax(CommandContext& ctx) { PopOrWait(ctx, true); }

void BZMPop(CommandContext& ctx) {
  const auto pop = ParseMultiPop(ctx, "min", "max", 2);
  if (!pop) return;
  const auto timeout_ms = SecondsToWait(ctx, 1);
  if (timeout_ms && !PopFirst(ctx, *pop)) WaitOrAnswerNone(ctx, ValueType::kSortedSet, *timeout_ms);
}

}  // namespace holdfast::commands
