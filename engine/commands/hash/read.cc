// What hashes have, but for fields that are due.
#include "engine/commands/hash/handlers.h"
#include "engine/commands/shared/collections.h"
#include "engine/commands/shared/range_reply.h"
#include "engine/commands/shared/reserve_memory.h"
#include "memtable/types/field_expiry.h"
#include "memtable/types/hashed_items.h"

namespace holdfast::commands {

using memtable::CollectionView;
using memtable::Element;
using memtable::ValueType;

namespace {

std::optional<CollectionView> ReadHash(CommandContext& ctx) {
  return ReadCollection(ctx, ctx.keys[0], ValueType::kHash);
}

std::optional<Element> FieldOf(const CommandContext& ctx, const CollectionView& hash,
                               std::string_view field) {
  return memtable::ValueOfField(hash, ctx.access.keyspace().seed(), field, ctx.access.due_ms());
}

void ReplyField(CommandContext& ctx, const CollectionView& hash, std::string_view field) {
  const auto value = FieldOf(ctx, hash, field);
  if (!value) return ctx.reply.Null();
  ReplyElement(ctx, *value);
}

// Fields may be named many times, so the reply can be larger than the hash.
bool ReserveValues(CommandContext& ctx, const CollectionView& hash,
                   std::span<const std::string_view> fields) {
  constexpr size_t kFewFields = 32;
  const uint64_t of_hash =
      hash.object() != nullptr ? hash.object()->TreeBytes() : hash.pack().size();
  if (fields.size() <= kFewFields ||
      of_hash <= ctx.access.keyspace().requests().NegligibleBytes() / fields.size())
    return true;
  uint64_t bytes = 0;
  for (const std::string_view field : fields) {
    if (const auto value = FieldOf(ctx, hash, field))
      bytes += memtable::ElementText(*value).view().size();
  }
  return ReserveResult(ctx, bytes / 2, fields.size());
}

enum Part { kFields = 1, kValues = 2 };

void ReplyAll(CommandContext& ctx, int parts) {
  const auto hash = ReadHash(ctx);
  if (!hash) return;
  const UnixMs due_ms = ctx.access.due_ms();
  const uint64_t fields = memtable::FieldsLeft(*hash, due_ms);
  const auto announce = [&] {
    parts == (kFields | kValues) ? ctx.reply.Map(fields) : ctx.reply.Array(fields);
  };
  const auto answer = [order = OrderIn(ctx, ValueType::kHash), due_ms, parts](
                          ReplySink& reply, const CollectionView& items, const auto&) {
    items.ForEachItem(order, [&](const char* field) {
      if (memtable::IsDue(field, due_ms)) return;
      if ((parts & kFields) != 0) ReplyElement(reply, memtable::ReadElement(field));
      if ((parts & kValues) != 0)
        ReplyElement(reply, memtable::ReadElement(field + memtable::ElementBytes(field)));
    });
  };
  AnswerRange(ctx, *hash, {.end = hash->size()}, announce, answer);
}

}  // namespace

void HGet(CommandContext& ctx) {
  const auto hash = ReadHash(ctx);
  if (hash) ReplyField(ctx, *hash, ctx.args[2]);
}

void HMGet(CommandContext& ctx) {
  const auto hash = ReadHash(ctx);
  if (!hash) return;
  if (!ReserveValues(ctx, *hash, ctx.args.subspan(2))) return;
  ctx.reply.Array(ctx.args.size() - 2);
  for (const std::string_view field : ctx.args.subspan(2)) ReplyField(ctx, *hash, field);
}

void HExists(CommandContext& ctx) {
  const auto hash = ReadHash(ctx);
  if (hash) ctx.reply.Integer(FieldOf(ctx, *hash, ctx.args[2]) ? 1 : 0);
}

void HStrLen(CommandContext& ctx) {
  const auto hash = ReadHash(ctx);
  if (!hash) return;
  const auto value = FieldOf(ctx, *hash, ctx.args[2]);
  const size_t length = value ? memtable::ElementText(*value).view().size() : 0;
  ctx.reply.Integer(static_cast<int64_t>(length));
}

void HLen(CommandContext& ctx) { ReplySize(ctx, ValueType::kHash); }

void HGetAll(CommandContext& ctx) { ReplyAll(ctx, kFields | kValues); }
void HKeys(CommandContext& ctx) { ReplyAll(ctx, kFields); }
void HVals(CommandContext& ctx) { ReplyAll(ctx, kValues); }

}  // namespace holdfast::commands
