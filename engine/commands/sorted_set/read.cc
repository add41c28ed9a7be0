// What sorted sets say of single members.
#include "engine/commands/arguments.h"
#include "engine/commands/shared/collections.h"
#include "engine/commands/sorted_set/handlers.h"
#include "memtable/types/sorted_items.h"

namespace holdfast::commands {

using memtable::CollectionView;
using memtable::ValueType;

namespace {

std::optional<double> ScoreIn(const CommandContext& ctx, const CollectionView& set,
                              std::string_view member) {
  return memtable::ScoreOf(set, ctx.access.keyspace().seed(), member);
}

void ReplyScore(CommandContext& ctx, const CollectionView& set, std::string_view member) {
  const auto score = ScoreIn(ctx, set, member);
  if (!score) return ctx.reply.Null();
  ctx.reply.Double(*score);
}

void ReplyRank(CommandContext& ctx, bool from_highest) {
  if (ctx.args.size() > 4) return ReplyWrongArity(ctx);
  const bool with_score = ctx.args.size() == 4;
  if (with_score && !IsToken(ctx.args[3], "withscore")) return ctx.reply.Error(errors::kSyntax);
  const auto set = ReadCollection(ctx, ctx.keys[0], ValueType::kSortedSet);
  if (!set) return;
  const auto score = ScoreIn(ctx, *set, ctx.args[2]);
  if (!score) return with_score ? ctx.reply.NullArray() : ctx.reply.Null();
  const uint64_t before = memtable::ItemsBefore(*set, {.score = score, .member = ctx.args[2]});
  if (with_score) ctx.reply.Array(2);
  ctx.reply.Integer(static_cast<int64_t>(from_highest ? set->size() - 1 - before : before));
  if (with_score) ctx.reply.Double(*score);
}

}  // namespace

void ZScore(CommandContext& ctx) {
  const auto set = ReadCollection(ctx, ctx.keys[0], ValueType::kSortedSet);
  if (set) ReplyScore(ctx, *set, ctx.args[2]);
}

void ZMScore(CommandContext& ctx) {
  const auto set = ReadCollection(ctx, ctx.keys[0], ValueType::kSortedSet);
  if (!set) return;
  ctx.reply.Array(ctx.args.size() - 2);
  for (const std::string_view member : ctx.args.subspan(2)) ReplyScore(ctx, *set, member);
}

void ZCard(CommandContext& ctx) { ReplySize(ctx, ValueType::kSortedSet); }

void ZRank(CommandContext& ctx) { ReplyRank(ctx, false); }
void ZRevRank(CommandContext& ctx) { ReplyRank(ctx, true); }

}  // namespace holdfast::commands
