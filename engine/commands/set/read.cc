// What sets have.
#include "engine/commands/arguments.h"
#include "engine/commands/set/handlers.h"
#include "engine/commands/shared/collections.h"
#include "engine/commands/shared/range_reply.h"
#include "engine/commands/shared/sampling.h"
#include "engine/commands/shared/scan_arguments.h"
#include "engine/commands/shared/sources.h"
#include "memtable/types/hashed_items.h"

namespace holdfast::commands {

using memtable::CollectionView;
using memtable::ValueType;

namespace {

std::optional<CollectionView> ReadSet(CommandContext& ctx) {
  return ReadCollection(ctx, ctx.keys[0], ValueType::kSet);
}

void ReplyIsMember(CommandContext& ctx, const CollectionView& set, std::string_view member) {
  ctx.reply.Integer(memtable::HasName(set, OrderIn(ctx, ValueType::kSet), member) ? 1 : 0);
}

}  // namespace

void SIsMember(CommandContext& ctx) {
  const auto set = ReadSet(ctx);
  if (set) ReplyIsMember(ctx, *set, ctx.args[2]);
}

void SMIsMember(CommandContext& ctx) {
  const auto set = ReadSet(ctx);
  if (!set) return;
  ctx.reply.Array(ctx.args.size() - 2);
  for (const std::string_view member : ctx.args.subspan(2)) ReplyIsMember(ctx, *set, member);
}

void SCard(CommandContext& ctx) { ReplySize(ctx, ValueType::kSet); }

void SMembers(CommandContext& ctx) {
  const auto set = ReadSet(ctx);
  if (!set) return;
  const uint64_t size = set->size();
  const auto announce = [&] { ctx.reply.Set(size); };
  const auto answer = [order = OrderIn(ctx, ValueType::kSet)](
                          ReplySink& reply, const CollectionView& items, const auto&) {
    items.ForEachItem(
        order, [&](const char* member) { ReplyElement(reply, memtable::ReadElement(member)); });
  };
  AnswerRange(ctx, *set, {.end = size}, announce, answer);
}

void SRandMember(CommandContext& ctx) {
  if (ctx.args.size() > 3) return ctx.reply.Error(errors::kSyntax);
  std::optional<int64_t> count;
  if (ctx.args.size() == 3) {
    count = RangedIntegerArgument(ctx, 2, -INT64_MAX, INT64_MAX);
    if (!count) return;
  }
  auto set = ReadSource(ctx, ValueType::kSet);
  if (!set) return;
  const uint64_t size = set->view().size();
  if (!set->ReadyToDraw(ItemsAnswered(count.value_or(1), size))) return;
  memtable::RankedItems members(set->view(), OrderIn(ctx, ValueType::kSet));
  const auto find = [&](uint64_t rank) { return members.At(rank); };
  const auto answer = [&](const char* item) { ReplyElement(ctx, memtable::ReadElement(item)); };
  if (count) return ReplyRandomItems(ctx, {.count = count}, {size, find, answer});
  if (size == 0) return ctx.reply.Null();
  answer(find(ctx.random.Below(size)));
}

void SScan(CommandContext& ctx) {
  const auto cursor = CursorArgument(ctx, 2);
  if (!cursor) return;
  const auto set = ReadSet(ctx);
  if (set) ReplyScanOfItems(ctx, *set, OrderIn(ctx, ValueType::kSet), *cursor);
}

}  // namespace holdfast::commands
