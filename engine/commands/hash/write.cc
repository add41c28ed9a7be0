// Changes of hashes. HINCRBYFLOAT is logged as the HSET of its result, so that no other machine's
// floating point can make a difference. A field that is set does not expire any more, one that is
// counted up or down keeps its time.
#include <cmath>

#include "engine/commands/arguments.h"
#include "engine/commands/hash/access.h"
#include "engine/commands/hash/handlers.h"
#include "engine/commands/shared/collections.h"
#include "holdfast/bytes.h"
#include "holdfast/number.h"
#include "memtable/types/hashed_items.h"

namespace holdfast::commands {

using keyspace::CollectionChange;
using memtable::Entry;
using memtable::ValueType;

namespace {

// Null: WRONGTYPE was answered.
std::optional<Entry*> HashForWrite(CommandContext& ctx, std::span<const std::string_view> fields,
                                   size_t step = 1) {
  return HashToChange(ctx, ctx.access.ForWrite(ctx.keys[0]), fields, step);
}

void SetField(CommandContext& ctx, CollectionChange& change, std::string_view field,
              std::string_view value, UnixMs expiry_ms = memtable::kNoExpiry) {
  memtable::PutField(change.Edit(), field, value, expiry_ms);
  const std::string_view added[] = {field, value};
  NoteEncoding(ctx, change.Edit(), ValueType::kHash, added);
}

// How many fields are new; null: an error was answered.
std::optional<int64_t> SetFields(CommandContext& ctx) {
  if (ctx.args.size() % 2 != 0) {
    ReplyWrongArity(ctx);
    return std::nullopt;
  }
  const auto entry = HashForWrite(ctx, ctx.args.subspan(2), 2);
  if (!entry) return std::nullopt;
  CollectionChange change(ctx.access, ctx.keys[0], *entry, ValueType::kHash);
  int64_t created = 0;
  for (size_t i = 2; i < ctx.args.size(); i += 2)
    created += memtable::PutField(change.Edit(), ctx.args[i], ctx.args[i + 1]) ? 1 : 0;
  NoteEncoding(ctx, change.Edit(), ValueType::kHash, ctx.args.subspan(2));
  ctx.Notify(EventClass::kHash, "hset", ctx.keys[0]);
  return created;
}

}  // namespace

void HSet(CommandContext& ctx) {
  const auto created = SetFields(ctx);
  if (created) ctx.reply.Integer(*created);
}

void HMSet(CommandContext& ctx) {
  if (SetFields(ctx)) ctx.reply.Ok();
}

void HSetNx(CommandContext& ctx) {
  const auto entry = HashForWrite(ctx, ctx.args.subspan(2, 1));
  if (!entry) return;
  CollectionChange change(ctx.access, ctx.keys[0], *entry, ValueType::kHash);
  if (FieldOf(change, ctx.args[2])) return ctx.reply.Integer(0);
  SetField(ctx, change, ctx.args[2], ctx.args[3]);
  ctx.Notify(EventClass::kHash, "hset", ctx.keys[0]);
  ctx.reply.Integer(1);
}

void HDel(CommandContext& ctx) {
  const auto entry = HashForWrite(ctx, ctx.args.subspan(2));
  if (!entry) return;
  CollectionChange change(ctx.access, ctx.keys[0], *entry, ValueType::kHash);
  const int64_t erased = EraseNames(change, ctx.args.subspan(2));
  if (erased > 0) NotifyTaken(ctx, change, EventClass::kHash, "hdel");
  ctx.reply.Integer(erased);
}

void HIncrBy(CommandContext& ctx) {
  const auto increment = IntegerArgument(ctx, 3);
  if (!increment) return;
  const auto entry = HashForWrite(ctx, ctx.args.subspan(2, 1));
  if (!entry) return;
  CollectionChange change(ctx.access, ctx.keys[0], *entry, ValueType::kHash);
  const auto before = FieldOf(change, ctx.args[2]);
  if (before && !before->value.is_integer)
    return ctx.reply.Error("ERR hash value is not an integer");
  const auto sum = CheckedAdd(before ? before->value.integer : 0, *increment);
  if (!sum) return ctx.reply.Error("ERR increment or decrement would overflow");
  SetField(ctx, change, ctx.args[2], IntegerText(*sum).view(), FieldExpiryMs(before));
  ctx.Notify(EventClass::kHash, "hincrby", ctx.keys[0]);
  ctx.reply.Integer(*sum);
}

void HIncrByFloat(CommandContext& ctx) {
  const auto increment = ParseLongDouble(ctx.args[3]);
  if (!increment) return ctx.reply.Error(errors::kNotFloat);
  if (std::isinf(*increment)) return ctx.reply.Error("ERR value is NaN or Infinity");
  const auto entry = HashForWrite(ctx, ctx.args.subspan(2, 1));
  if (!entry) return;
  CollectionChange change(ctx.access, ctx.keys[0], *entry, ValueType::kHash);
  const auto before = FieldOf(change, ctx.args[2]);
  const auto value = before ? ParseLongDouble(memtable::ElementText(before->value).view()) : 0.0L;
  if (!value) return ctx.reply.Error("ERR hash value is not a float");
  const long double sum = *value + *increment;
  if (std::isnan(sum) || std::isinf(sum))
    return ctx.reply.Error("ERR increment would produce NaN or Infinity");
  const std::string text = FormatLongDouble(sum);
  const UnixMs expiry_ms = FieldExpiryMs(before);
  SetField(ctx, change, ctx.args[2], text, expiry_ms);
  ctx.Notify(EventClass::kHash, "hincrbyfloat", ctx.keys[0]);
  ctx.LogEffect({"HSET", ctx.args[1], ctx.args[2], text});
  if (expiry_ms != memtable::kNoExpiry) LogExpiry(ctx, ctx.args.subspan(2, 1), expiry_ms);
  ctx.reply.BulkString(text);
}

}  // namespace holdfast::commands
