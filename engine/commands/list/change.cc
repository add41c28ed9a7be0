// Changes of a list anywhere.
#include "engine/commands/list/handlers.h"
#include "engine/commands/list/positions.h"
#include "engine/commands/shared/collections.h"
#include "engine/commands/shared/index_range.h"
#include "engine/commands/shared/list_encoding.h"
#include "engine/commands/shared/long_change.h"

namespace holdfast::commands {

using keyspace::CollectionChange;
using memtable::Entry;
using memtable::ListEnd;
using memtable::ValueType;

namespace {

// About as long as it takes.
constexpr uint64_t kElementsPerMicrosecond = 200;  // that are looked at
constexpr uint64_t kTrimmedPerMicrosecond = 500;   // a page of them at a time

}  // namespace

void LSet(CommandContext& ctx) {
  Entry* entry = ctx.access.ForWrite(ctx.keys[0]);
  if (entry == nullptr) return ctx.reply.Error(errors::kNoSuchKey);
  if (!IsTypeOrAbsent(ctx, entry, ValueType::kList)) return;
  const auto index = IntegerArgument(ctx, 2);
  if (!index) return;
  CollectionChange change(ctx.access, ctx.keys[0], entry, ValueType::kList);
  const auto position = PositionOf(*index, change.view().size());
  if (!position) return ctx.reply.Error("ERR index out of range");
  NoteGrowingList(ctx, change.Edit(), ctx.args.subspan(3));
  memtable::SetElement(change.Edit(), *position, ctx.args[3]);
  NoteShrunkList(ctx, change.Edit());
  ctx.Notify(EventClass::kList, "lset", ctx.keys[0]);
  ctx.reply.Ok();
}

void LInsert(CommandContext& ctx) {
  const bool after = IsToken(ctx.args[2], "after");
  if (!after && !IsToken(ctx.args[2], "before")) return ctx.reply.Error(errors::kSyntax);
  Entry* entry = ctx.access.ForWrite(ctx.keys[0]);
  if (entry == nullptr) return ctx.reply.Integer(0);
  if (!IsTypeOrAbsent(ctx, entry, ValueType::kList)) return;
  CollectionChange change(ctx.access, ctx.keys[0], entry, ValueType::kList);
  const uint64_t microseconds = change.view().size() / kElementsPerMicrosecond;
  const auto size = ChangeItems(ctx, change, microseconds, [&](auto& list) -> int64_t {
    const auto pivot = memtable::FindElement(list.view(), ctx.args[3], ListEnd::kLeft);
    if (!pivot) return -1;
    NoteGrowingList(ctx, list.Edit(), ctx.args.subspan(4));
    memtable::InsertElement(list.Edit(), *pivot + (after ? 1 : 0), ctx.args[4]);
    return static_cast<int64_t>(list.view().size());
  });
  if (!size) return;
  if (*size > 0) ctx.Notify(EventClass::kList, "linsert", ctx.keys[0]);
  ctx.reply.Integer(*size);
}

void LRem(CommandContext& ctx) {
  const auto count = IntegerArgument(ctx, 2);
  if (!count) return;
  Entry* entry = ctx.access.ForWrite(ctx.keys[0]);
  if (!IsTypeOrAbsent(ctx, entry, ValueType::kList)) return;
  CollectionChange change(ctx.access, ctx.keys[0], entry, ValueType::kList);
  const ListEnd from = *count < 0 ? ListEnd::kRight : ListEnd::kLeft;
  const auto size = static_cast<uint64_t>(*count);
  const uint64_t most = *count == 0 ? UINT64_MAX : *count < 0 ? 0 - size : size;
  const uint64_t microseconds = change.view().size() / kElementsPerMicrosecond;
  const auto erased = ChangeItems(ctx, change, microseconds, [&](auto& list) -> int64_t {
    const auto first = memtable::FindElement(list.view(), ctx.args[3], from);
    if (!first) return 0;
    const uint64_t gone = memtable::EraseEqual(list.Edit(), ctx.args[3], *first, most, from);
    NoteShrunkList(ctx, list.Edit());
    return static_cast<int64_t>(gone);
  });
  if (!erased) return;
  if (*erased > 0) NotifyTaken(ctx, change, EventClass::kList, "lrem");
  ctx.reply.Integer(*erased);
}

// One that takes nothing away, as most of those that follow each push, changes nothing; it is an
// event all the same.
void LTrim(CommandContext& ctx) {
  const auto start = IntegerArgument(ctx, 2);
  if (!start) return;
  const auto end = IntegerArgument(ctx, 3);
  if (!end) return;
  Entry* entry = ctx.access.ForWrite(ctx.keys[0]);
  if (!IsTypeOrAbsent(ctx, entry, ValueType::kList)) return;
  CollectionChange change(ctx.access, ctx.keys[0], entry, ValueType::kList);
  const uint64_t size = change.view().size();
  const IndexRange kept = IndexRangeOf(*start, *end, size);
  if (kept.count == size) {
    if (entry != nullptr) ctx.Notify(EventClass::kList, "ltrim", ctx.keys[0]);
    return ctx.reply.Ok();
  }
  if (kept.count == 0) {
    change.EraseAll();
    NotifyTaken(ctx, change, EventClass::kList, "ltrim");
    return ctx.reply.Ok();
  }
  const uint64_t microseconds = (size - kept.count) / kTrimmedPerMicrosecond;
  const auto trimmed = ChangeItems(ctx, change, microseconds, [&](auto& list) -> int64_t {
    memtable::KeepElements(list.Edit(), kept.first, kept.count);
    NoteShrunkList(ctx, list.Edit());
    return 0;
  });
  if (!trimmed) return;
  ctx.Notify(EventClass::kList, "ltrim", ctx.keys[0]);
  ctx.reply.Ok();
}

}  // namespace holdfast::commands
