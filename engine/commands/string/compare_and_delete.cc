// DELEX of Redis 8 and DELIFEQ of Valkey 9, which delete a key depending on its value, and DIGEST.
// A deletion is logged as DEL.
#include <algorithm>

#include "engine/commands/arguments.h"
#include "engine/commands/string/access.h"
#include "engine/commands/string/comparison.h"
#include "engine/commands/string/handlers.h"

namespace holdfast::commands {
namespace {

void DeleteAndReply(CommandContext& ctx, memtable::Entry* entry) {
  ctx.access.Erase(ctx.keys[0], entry);
  ctx.LogEffect({"DEL", ctx.args[1]});
  ctx.Notify(EventClass::kGeneric, "del", ctx.keys[0]);
  ctx.reply.Integer(1);
}

void DeleteIf(CommandContext& ctx, memtable::Entry* string, const Comparison& comparison) {
  if (!comparison.IsValid()) return ctx.reply.Error(kInvalidDigest);
  if (!comparison.HoldsFor(*string)) return ctx.reply.Integer(0);
  DeleteAndReply(ctx, string);
}

}  // namespace

// As in Redis, a missing key is answered before the condition is checked for errors.
void DelEx(CommandContext& ctx) {
  if (ctx.args.size() != 2 && ctx.args.size() != 4) return ReplyWrongArity(ctx);
  const bool compares = ctx.args.size() == 4;
  memtable::Entry* entry =
      compares ? ctx.access.ReadForWrite(ctx.keys[0]) : ctx.access.ForWrite(ctx.keys[0]);
  if (entry == nullptr) return ctx.reply.Integer(0);
  if (!compares) return DeleteAndReply(ctx, entry);
  if (entry->type() != memtable::ValueType::kString)
    return ctx.reply.Error("ERR Key should be of string type if conditions are specified");
  const auto kind = Comparison::KindNamed(ctx.args[2]);
  if (!kind) return ctx.reply.Error("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE");
  DeleteIf(ctx, entry, {*kind, ctx.args[3]});
}

Need NeedOfDelEx(std::span<const std::string_view> args) {
  return args.size() == 4 ? Need::kValue : Need::kExistence;
}

uint16_t KeyUseOfDelEx(std::span<const std::string_view> args) {
  for (const std::string_view word : args.subspan(std::min<size_t>(2, args.size()))) {
    if (Comparison::KindNamed(word)) return kKeyRW | kKeyDelete;
  }
  return kKeyRM | kKeyDelete;
}

void DelIfEq(CommandContext& ctx) {
  memtable::Entry* entry = ctx.access.ForWrite(ctx.keys[0]);
  if (entry == nullptr) return ctx.reply.Integer(0);
  if (IsStringOrAbsent(ctx, entry)) DeleteIf(ctx, entry, {Comparison::Kind::kEqual, ctx.args[2]});
}

void GetDigest(CommandContext& ctx) {
  const memtable::Entry* entry = ctx.access.Read(ctx.keys[0]);
  if (entry == nullptr) return ctx.reply.Null();
  if (IsStringOrAbsent(ctx, entry)) ctx.reply.BulkString(StringDigest(*entry));
}

}  // namespace holdfast::commands
