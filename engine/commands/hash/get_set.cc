// HGETEX, HSETEX and HGETDEL: fields that are read or set, and at once given an expiry or deleted.
// Replies and errors are those of Valkey 9.1. Logged is what it comes to: HSET, HPEXPIREAT,
// HPERSIST, HDEL.
#include <vector>

#include "engine/commands/arguments.h"
#include "engine/commands/hash/access.h"
#include "engine/commands/hash/handlers.h"
#include "engine/commands/hash/options_first.h"
#include "engine/commands/shared/collections.h"
#include "engine/commands/shared/expire_time.h"

namespace holdfast::commands {

using keyspace::CollectionChange;
using memtable::Entry;
using memtable::kNoExpiry;
using memtable::ValueType;

namespace {

using FieldNames = std::span<const std::string_view>;

void ReplyValue(CommandContext& ctx, const std::optional<memtable::FieldValue>& field) {
  if (!field) return ctx.reply.Null();
  ReplyElement(ctx, field->value);
}

// kNoExpiry: no time is given; null: an error was answered.
std::optional<UnixMs> ExpiryAsked(CommandContext& ctx, const ExpirationOption& option) {
  if (option.number == 0) return kNoExpiry;
  return FieldExpiryArgument(ctx, option.number, option.unit(), option.relative());
}

void ReadOnly(CommandContext& ctx, FieldNames names) {
  const auto hash = ReadCollection(ctx, ctx.keys[0], ValueType::kHash);
  if (!hash) return;
  ctx.reply.Array(names.size());
  for (const std::string_view name : names) {
    ReplyValue(ctx,
               memtable::FindField(*hash, ctx.access.keyspace().seed(), name, ctx.access.due_ms()));
  }
}

// Answers the values; those fields that are there get the expiry, lose theirs, or go.
void ReadAndExpire(CommandContext& ctx, Entry* entry, FieldNames names, UnixMs expiry_ms) {
  CollectionChange hash(ctx.access, ctx.keys[0], entry, ValueType::kHash);
  FieldExpirer expirer(ctx, hash, expiry_ms);
  ctx.reply.Array(names.size());
  for (const std::string_view name : names) {
    const auto field = FieldOf(hash, name);
    ReplyValue(ctx, field);
    const bool stays = expiry_ms == kNoExpiry && FieldExpiryMs(field) == kNoExpiry;
    if (field && !stays) expirer.Expire(name);
  }
  expirer.Tell();
}

struct HsetexOptions {
  bool no_key = false;      // NX
  bool key = false;         // XX
  bool no_field = false;    // FNX
  bool all_fields = false;  // FXX
  ExpirationOption expiration;

  bool Take(FieldNames args, size_t& i) {
    if (IsToken(args[i], "nx")) {
      no_key = true;
    } else if (IsToken(args[i], "xx")) {
      key = true;
    } else if (IsToken(args[i], "fnx")) {
      no_field = true;
    } else if (IsToken(args[i], "fxx")) {
      all_fields = true;
    } else {
      return expiration.Take(args, i, Expiration::kKeep);
    }
    return !(no_key && key) && !(no_field && all_fields);
  }
};

// What FNX and FXX ask of the fields, every second of `pairs`.
bool FieldsFit(const CollectionChange& hash, FieldNames pairs, const HsetexOptions& options) {
  if (!options.no_field && !options.all_fields) return true;
  for (size_t i = 0; i < pairs.size(); i += 2) {
    if (FieldOf(hash, pairs[i]).has_value() != options.all_fields) return false;
  }
  return true;
}

void SetExpiringFields(CommandContext& ctx, CollectionChange& hash, FieldNames pairs,
                       UnixMs expiry_ms, bool keep) {
  struct Kept {
    std::string_view name;
    UnixMs expiry_ms;
  };
  std::vector<Kept> kept;
  std::vector<std::string_view> names;
  for (size_t i = 0; i < pairs.size(); i += 2) {
    const UnixMs kept_ms = keep ? FieldExpiryMs(FieldOf(hash, pairs[i])) : kNoExpiry;
    memtable::PutField(hash.Edit(), pairs[i], pairs[i + 1], keep ? kept_ms : expiry_ms);
    if (kept_ms != kNoExpiry) kept.push_back({pairs[i], kept_ms});
    names.push_back(pairs[i]);
  }
  NoteEncoding(ctx, hash.Edit(), ValueType::kHash, pairs);
  std::vector<std::string_view> logged = {"HSET", ctx.args[1]};
  logged.insert(logged.end(), pairs.begin(), pairs.end());
  ctx.LogEffect(logged);
  ctx.Notify(EventClass::kHash, "hset", ctx.keys[0]);
  if (expiry_ms != kNoExpiry) {
    LogExpiry(ctx, names, expiry_ms);
    ctx.Notify(EventClass::kHash, "hexpire", ctx.keys[0]);
  }
  for (const Kept& field : kept) LogExpiry(ctx, {&field.name, 1}, field.expiry_ms);
}

}  // namespace

void HGetEx(CommandContext& ctx) {
  const OptionsFirst reordered(ctx.args, 2);
  const auto word = FindFieldsWord(ctx, 2);
  if (!word) return;
  ExpirationOption expiration;
  for (size_t i = 2; i < *word; ++i) {
    if (!expiration.Take(ctx.args.first(*word), i, Expiration::kPersist))
      return ctx.reply.Error(errors::kSyntax);
  }
  const auto names = FieldsArgument(ctx, *word);
  if (!names) return;
  if (expiration.kind == Expiration::kNone) return ReadOnly(ctx, *names);
  const auto entry = HashToChange(ctx, ctx.access.ReadForWrite(ctx.keys[0]), *names);
  if (!entry) return;
  const auto expiry_ms = ExpiryAsked(ctx, expiration);
  if (expiry_ms) ReadAndExpire(ctx, *entry, *names, *expiry_ms);
}

void HSetEx(CommandContext& ctx) {
  const OptionsFirst reordered(ctx.args, 2, 2);
  const auto word = FindFieldsWord(ctx, 2);
  if (!word) return;
  HsetexOptions options;
  for (size_t i = 2; i < *word; ++i) {
    if (!options.Take(ctx.args.first(*word), i)) return ctx.reply.Error(errors::kSyntax);
  }
  const auto pairs = FieldsArgument(ctx, *word, 2);
  if (!pairs) return;
  const auto entry = HashToChange(ctx, ctx.access.ForWrite(ctx.keys[0]), *pairs, 2);
  if (!entry) return;
  if (*entry != nullptr ? options.no_key : options.key) return ctx.reply.Integer(0);
  const auto expiry_ms = ExpiryAsked(ctx, options.expiration);
  if (!expiry_ms) return;
  CollectionChange hash(ctx.access, ctx.keys[0], *entry, ValueType::kHash);
  if (!FieldsFit(hash, *pairs, options)) return ctx.reply.Integer(0);
  ctx.reply.Integer(1);
  FieldExpirer expirer(ctx, hash, *expiry_ms);
  if (!expirer.past())
    return SetExpiringFields(ctx, hash, *pairs, *expiry_ms,
                             options.expiration.kind == Expiration::kKeep);
  for (size_t i = 0; i < pairs->size(); i += 2) {
    if (FieldOf(hash, (*pairs)[i])) expirer.Expire((*pairs)[i]);
  }
  expirer.Log();
  // Valkey sets the fields first, and tells so.
  if (*entry == nullptr) ctx.Notify(EventClass::kNew, "new", ctx.keys[0]);
  ctx.Notify(EventClass::kHash, "hset", ctx.keys[0]);
  ctx.Notify(EventClass::kHash, "hexpire", ctx.keys[0]);
  NotifyTaken(ctx, hash, EventClass::kHash, "hexpired");
}

void HGetDel(CommandContext& ctx) {
  const auto names = FieldsBehindKey(ctx);
  if (!names) return;
  const auto entry = HashToChange(ctx, ctx.access.ForWrite(ctx.keys[0]), *names);
  if (!entry) return;
  CollectionChange hash(ctx.access, ctx.keys[0], *entry, ValueType::kHash);
  std::vector<std::string_view> erased;
  ctx.reply.Array(names->size());
  for (const std::string_view name : *names) {
    const auto field = FieldOf(hash, name);
    ReplyValue(ctx, field);
    if (!field) continue;
    memtable::EraseName(hash.Edit(), name);
    erased.push_back(name);
  }
  LogErased(ctx, erased);
  if (!erased.empty()) NotifyTaken(ctx, hash, EventClass::kHash, "hdel");
}

}  // namespace holdfast::commands
