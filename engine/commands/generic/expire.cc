#include <algorithm>
#include <string>

#include "engine/commands/arguments.h"
#include "engine/commands/generic/handlers.h"
#include "engine/commands/shared/expire_time.h"

namespace holdfast::commands {

using memtable::Entry;
using memtable::kNoExpiry;

namespace {

void ExpireKey(CommandContext& ctx, TimeUnit unit, bool relative) {
  const auto conditions = ParseExpiryConditions(ctx, 3, ctx.args.size());
  if (!conditions) return;
  const auto expiry_ms = ExpiryArgument(ctx, 2, unit, relative);
  if (!expiry_ms) return;
  Entry* entry = ctx.access.ForWrite(ctx.keys[0]);
  if (entry == nullptr || !conditions->Met(entry->expiry_ms(), *expiry_ms)) {
    return ctx.reply.Integer(0);
  }
  SetExpiryOrDelete(ctx, ctx.keys[0], entry, *expiry_ms);
  ctx.reply.Integer(1);
}

constexpr int64_t kNoKey = -2;
constexpr int64_t kNeverExpires = -1;

void ReplyExpiry(CommandContext& ctx, TimeUnit unit, bool relative) {
  const Entry* entry = ctx.access.Look(ctx.keys[0]);
  if (entry == nullptr) return ctx.reply.Integer(kNoKey);
  if (!entry->Has(memtable::kHasExpiry)) return ctx.reply.Integer(kNeverExpires);
  const int64_t value_ms = entry->expiry_ms() - (relative ? ctx.now_ms : 0);
  ctx.reply.Integer(InUnit(std::max<int64_t>(0, value_ms), unit));
}

}  // namespace

void Expire(CommandContext& ctx) { ExpireKey(ctx, TimeUnit::kSeconds, true); }
void PExpire(CommandContext& ctx) { ExpireKey(ctx, TimeUnit::kMillis, true); }
void ExpireAt(CommandContext& ctx) { ExpireKey(ctx, TimeUnit::kSeconds, false); }
void PExpireAt(CommandContext& ctx) { ExpireKey(ctx, TimeUnit::kMillis, false); }

void Ttl(CommandContext& ctx) { ReplyExpiry(ctx, TimeUnit::kSeconds, true); }
void PTtl(CommandContext& ctx) { ReplyExpiry(ctx, TimeUnit::kMillis, true); }
void ExpireTime(CommandContext& ctx) { ReplyExpiry(ctx, TimeUnit::kSeconds, false); }
void PExpireTime(CommandContext& ctx) { ReplyExpiry(ctx, TimeUnit::kMillis, false); }

void Persist(CommandContext& ctx) {
  Entry* entry = ctx.access.ForWrite(ctx.keys[0]);
  if (entry == nullptr || !entry->Has(memtable::kHasExpiry)) return ctx.reply.Integer(0);
  ctx.access.SetExpiry(ctx.keys[0], entry, kNoExpiry);
  ctx.Notify(EventClass::kGeneric, "persist", ctx.keys[0]);
  ctx.reply.Integer(1);
}

}  // namespace holdfast::commands
