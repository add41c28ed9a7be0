// An element that goes from one list to another, or to the other end of its own.
#include <string>

#include "engine/commands/arguments.h"
#include "engine/commands/list/handlers.h"
#include "engine/commands/list/positions.h"
#include "engine/commands/shared/collections.h"
#include "engine/commands/shared/list_encoding.h"

namespace holdfast::commands {

using keyspace::CollectionChange;
using keyspace::KeyHandle;
using memtable::CollectionEditor;
using memtable::ListEnd;
using memtable::ValueType;

namespace {

std::string Take(CollectionEditor& list, ListEnd end) {
  memtable::ListSpot spot = memtable::SpotToPop(list, end);
  std::string element(memtable::ElementText(memtable::ReadElement(spot.item())).view());
  memtable::PopElement(list, spot);
  return element;
}

void Put(CommandContext& ctx, CollectionEditor& list, ListEnd end, std::string_view element) {
  NoteGrowingList(ctx, list, {&element, 1});
  memtable::PushElement(list, end, element);
}

std::string_view NameOf(ListEnd end) { return end == ListEnd::kLeft ? "LEFT" : "RIGHT"; }

// False: the source is not there, and nothing was answered.
bool MoveElement(CommandContext& ctx, ListEnd from, ListEnd to) {
  const KeyHandle& source = ctx.keys[0];
  const KeyHandle& target = ctx.keys[1];
  const memtable::Entry* entry = ctx.access.ForWrite(source);
  if (entry == nullptr) return false;
  if (!IsTypeOrAbsent(ctx, entry, ValueType::kList)) return true;
  if (!IsTypeOrAbsent(ctx, ctx.access.ForWrite(target), ValueType::kList)) return true;
  const bool same = source.name() == target.name();
  std::string element;
  bool emptied = false;
  {
    // The target may have been deleted just now, as its time had come: looked up again.
    CollectionChange change(ctx.access, source, ctx.access.ForWrite(source), ValueType::kList);
    element = Take(change.Edit(), from);
    if (same) Put(ctx, change.Edit(), to, element);
    NoteShrunkList(ctx, change.Edit());
    emptied = change.view().size() == 0;
  }
  if (!same) {
    CollectionChange change(ctx.access, target, ctx.access.ForWrite(target), ValueType::kList);
    Put(ctx, change.Edit(), to, element);
  }
  if (!same) ctx.access.CountMoveOnce();
  ctx.Notify(EventClass::kList, PushEvent(to), target);
  ctx.Notify(EventClass::kList, PopEvent(from), source);
  if (emptied) ctx.Notify(EventClass::kGeneric, "del", source);
  ctx.reply.BulkString(element);
  if (ctx.entry.spec->log_rule == LogRule::kEffects)
    ctx.LogEffect({"LMOVE", source.name(), target.name(), NameOf(from), NameOf(to)});
  return true;
}

void MoveNow(CommandContext& ctx, ListEnd from, ListEnd to) {
  if (!MoveElement(ctx, from, to)) ctx.reply.Null();
}

void MoveOrWait(CommandContext& ctx, ListEnd from, ListEnd to) {
  const auto timeout_ms = SecondsToWait(ctx, ctx.args.size() - 1);
  if (!timeout_ms || MoveElement(ctx, from, to)) return;
  if (!ctx.Waits({ValueType::kList, *timeout_ms, ctx.keys.first(1)})) ctx.reply.Null();
}

}  // namespace

void LMove(CommandContext& ctx) {
  const auto from = EndArgument(ctx, 3);
  if (!from) return;
  const auto to = EndArgument(ctx, 4);
  if (to) MoveNow(ctx, *from, *to);
}

void RPopLPush(CommandContext& ctx) { MoveNow(ctx, ListEnd::kRight, ListEnd::kLeft); }

void BLMove(CommandContext& ctx) {
  const auto from = EndArgument(ctx, 3);
  if (!from) return;
  const auto to = EndArgument(ctx, 4);
  if (to) MoveOrWait(ctx, *from, *to);
}

void BRPopLPush(CommandContext& ctx) { MoveOrWait(ctx, ListEnd::kRight, ListEnd::kLeft); }

}  // namespace holdfast::commands
