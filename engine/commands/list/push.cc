// Elements that come in at an end of a list.
#include "engine/commands/list/handlers.h"
#include "engine/commands/list/positions.h"
#include "engine/commands/shared/collections.h"
#include "engine/commands/shared/list_encoding.h"

namespace holdfast::commands {

using memtable::ListEnd;
using memtable::ValueType;

namespace {

enum class IfAbsent : uint8_t { kCreate, kRefuse };

void Push(CommandContext& ctx, ListEnd end, IfAbsent rule) {
  memtable::Entry* entry = ctx.access.ForWrite(ctx.keys[0]);
  if (!IsTypeOrAbsent(ctx, entry, ValueType::kList)) return;
  if (entry == nullptr && rule == IfAbsent::kRefuse) return ctx.reply.Integer(0);
  keyspace::CollectionChange change(ctx.access, ctx.keys[0], entry, ValueType::kList);
  const auto elements = ctx.args.subspan(2);
  NoteGrowingList(ctx, change.Edit(), elements);
  for (const std::string_view element : elements)
    memtable::PushElement(change.Edit(), end, element);
  ctx.Notify(EventClass::kList, PushEvent(end), ctx.keys[0]);
  ctx.reply.Integer(static_cast<int64_t>(change.view().size()));
}

}  // namespace

void LPush(CommandContext& ctx) { Push(ctx, ListEnd::kLeft, IfAbsent::kCreate); }
void RPush(CommandContext& ctx) { Push(ctx, ListEnd::kRight, IfAbsent::kCreate); }
void LPushX(CommandContext& ctx) { Push(ctx, ListEnd::kLeft, IfAbsent::kRefuse); }
void RPushX(CommandContext& ctx) { Push(ctx, ListEnd::kRight, IfAbsent::kRefuse); }

}  // namespace holdfast::commands
