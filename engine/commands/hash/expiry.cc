// When fields of a hash expire: set, taken away, answered. Replies and errors are those of Valkey
// 9.1, which takes several conditions at once. Logged is the absolute time of those fields that got
// it, or that they were deleted.
#include "engine/commands/shared/expire_time.h"

#include <algorithm>

#include "engine/commands/hash/access.h"
#include "engine/commands/hash/handlers.h"
#include "engine/commands/hash/options_first.h"
#include "engine/commands/shared/collections.h"

namespace holdfast::commands {

using keyspace::CollectionChange;
using memtable::kNoExpiry;
using memtable::ValueType;

namespace {

constexpr int64_t kNoField = -2;
constexpr int64_t kFieldNeverExpires = -1;
enum Outcome : int64_t { kNotMet = 0, kSet = 1, kDeleted = 2 };

void ExpireFields(CommandContext& ctx, TimeUnit unit, bool relative) {
  const OptionsFirst reordered(ctx.args, 3);
  const auto word = FindFieldsWord(ctx, 3);
  if (!word) return;
  const auto conditions = ParseExpiryConditions(ctx, 3, *word);
  if (!conditions) return;
  const auto fields = FieldsArgument(ctx, *word);
  if (!fields) return;
  const auto expiry_ms = FieldExpiryArgument(ctx, 2, unit, relative);
  if (!expiry_ms) return;
  const auto entry = HashToChange(ctx, ctx.access.ForWrite(ctx.keys[0]), *fields);
  if (!entry) return;
  CollectionChange hash(ctx.access, ctx.keys[0], *entry, ValueType::kHash);
  FieldExpirer expirer(ctx, hash, *expiry_ms);
  ctx.reply.Array(fields->size());
  for (const std::string_view name : *fields) {
    const auto field = FieldOf(hash, name);
    if (!field) {
      ctx.reply.Integer(kNoField);
    } else if (!conditions->Met(field->expiry_ms, *expiry_ms)) {
      ctx.reply.Integer(kNotMet);
    } else {
      expirer.Expire(name);
      ctx.reply.Integer(expirer.past() ? kDeleted : kSet);
    }
  }
  expirer.Tell();
}

void ReplyExpiries(CommandContext& ctx, TimeUnit unit, bool relative) {
  const auto fields = FieldsBehindKey(ctx, errors::kSyntax);
  if (!fields) return;
  const auto hash = ReadCollection(ctx, ctx.keys[0], ValueType::kHash);
  if (!hash) return;
  ctx.reply.Array(fields->size());
  for (const std::string_view name : *fields) {
    const auto field =
        memtable::FindField(*hash, ctx.access.keyspace().seed(), name, ctx.access.due_ms());
    if (!field) {
      ctx.reply.Integer(kNoField);
    } else if (field->expiry_ms == kNoExpiry) {
      ctx.reply.Integer(kFieldNeverExpires);
    } else {
      const int64_t value_ms = field->expiry_ms - (relative ? ctx.now_ms : 0);
      ctx.reply.Integer(InUnit(std::max<int64_t>(0, value_ms), unit));
    }
  }
}

}  // namespace

void HExpire(CommandContext& ctx) { ExpireFields(ctx, TimeUnit::kSeconds, true); }
void HPExpire(CommandContext& ctx) { ExpireFields(ctx, TimeUnit::kMillis, true); }
void HExpireAt(CommandContext& ctx) { ExpireFields(ctx, TimeUnit::kSeconds, false); }
void HPExpireAt(CommandContext& ctx) { ExpireFields(ctx, TimeUnit::kMillis, false); }

void HTtl(CommandContext& ctx) { ReplyExpiries(ctx, TimeUnit::kSeconds, true); }
void HPTtl(CommandContext& ctx) { ReplyExpiries(ctx, TimeUnit::kMillis, true); }
void HExpireTime(CommandContext& ctx) { ReplyExpiries(ctx, TimeUnit::kSeconds, false); }
void HPExpireTime(CommandContext& ctx) { ReplyExpiries(ctx, TimeUnit::kMillis, false); }

void HPersist(CommandContext& ctx) {
  const auto fields = FieldsBehindKey(ctx);
  if (!fields) return;
  const auto entry = HashToChange(ctx, ctx.access.ForWrite(ctx.keys[0]), *fields);
  if (!entry) return;
  CollectionChange hash(ctx.access, ctx.keys[0], *entry, ValueType::kHash);
  bool changed = false;
  ctx.reply.Array(fields->size());
  for (const std::string_view name : *fields) {
    const auto field = FieldOf(hash, name);
    if (!field) {
      ctx.reply.Integer(kNoField);
    } else if (field->expiry_ms == kNoExpiry) {
      ctx.reply.Integer(kFieldNeverExpires);
    } else {
      memtable::SetFieldExpiry(hash.Edit(), name, kNoExpiry);
      ctx.reply.Integer(kSet);
      changed = true;
    }
  }
  if (changed) ctx.Notify(EventClass::kHash, "hpersist", ctx.keys[0]);
}

}  // namespace holdfast::commands
