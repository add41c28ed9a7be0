// SET and its forms, MSETEX, and GETEX, which share their options. A relative expiration is logged
// as an absolute one. A comparison is not logged, because Redis 7 could not load it.
#include <climits>
#include <expected>

#include "engine/commands/arguments.h"
#include "engine/commands/shared/expire_time.h"
#include "engine/commands/string/access.h"
#include "engine/commands/string/comparison.h"
#include "engine/commands/string/handlers.h"
#include "holdfast/number.h"

namespace holdfast::commands {

using memtable::Entry;
using memtable::kNoExpiry;

namespace {

struct SetOptions {
  bool only_absent = false;   // NX
  bool only_present = false;  // XX
  bool get = false;
  std::optional<Comparison> comparison;
  ExpirationOption expiration;
};

enum class OptionsOf : uint8_t { kSet, kMSetEx, kGetEx };

// As in Redis, a comparison may be repeated with another operand.
bool TakeComparison(std::span<const std::string_view> args, size_t& i, SetOptions& options) {
  const auto kind = Comparison::KindNamed(args[i]);
  if (!kind || i + 1 == args.size() || options.only_absent || options.only_present) return false;
  if (options.comparison && options.comparison->kind != *kind) return false;
  options.comparison = {*kind, args[++i]};
  return true;
}

// With `is_logged`, it also accepts what only a log has. Redis and Valkey log `MSETEX ... EX 5 EX
// 7` as `... EX 5 PXAT time`, of which the last one counts. Redis 8.8 lets NX or XX follow a
// comparison.
std::optional<SetOptions> ParseOptions(std::span<const std::string_view> args, size_t first,
                                       OptionsOf command, bool is_logged = false) {
  SetOptions options;
  const bool sets = command != OptionsOf::kGetEx;
  const Expiration plain = sets ? Expiration::kKeep : Expiration::kPersist;
  for (size_t i = first; i < args.size(); ++i) {
    if (sets && IsToken(args[i], "nx") && !options.only_present) {
      options.only_absent = true;
    } else if (sets && IsToken(args[i], "xx") && !options.only_absent) {
      options.only_present = true;
    } else if (command == OptionsOf::kSet && IsToken(args[i], "get")) {
      options.get = true;
    } else if (command != OptionsOf::kSet || !TakeComparison(args, i, options)) {
      if (is_logged && command == OptionsOf::kMSetEx) options.expiration = {};
      if (!options.expiration.Take(args, i, plain)) return std::nullopt;
    }
  }
  if (options.comparison && (options.only_absent || options.only_present) && !is_logged)
    return std::nullopt;
  return options;
}

// The expiry that the options ask for, kNoExpiry if none; nullopt after answering an error.
std::optional<UnixMs> ExpiryOf(CommandContext& ctx, const SetOptions& options) {
  const ExpirationOption& option = options.expiration;
  if (option.number == 0) return kNoExpiry;
  return PositiveExpiryArgument(ctx, option.number, option.unit(), option.relative());
}

// Whatever the key was: nothing of it matters.
bool IsBlind(const SetOptions& options) {
  return !options.get && !options.only_absent && !options.only_present && !options.comparison &&
         options.expiration.kind != Expiration::kKeep;
}

Need NeedOf(const std::optional<SetOptions>& options) {
  if (!options) return Need::kNothing;
  if (options->get || options->comparison) return Need::kValue;
  if (options->expiration.kind == Expiration::kKeep) return Need::kHeader;
  return IsBlind(*options) ? Need::kNothing : Need::kExistence;
}

// Returns whether the conditions allow the write, or the text of an error.
std::expected<bool, std::string_view> Allows(const SetOptions& options, const Entry* entry) {
  if (entry == nullptr ? options.only_present : options.only_absent) return false;
  if (!options.comparison) return true;
  if (entry == nullptr) return options.comparison->HoldsForMissingKey();
  if (entry->type() != memtable::ValueType::kString) return std::unexpected(errors::kWrongType);
  if (!options.comparison->IsValid()) return std::unexpected(kInvalidDigest);
  return options.comparison->HoldsFor(*entry);
}

UnixMs NewExpiry(const SetOptions& options, const Entry* entry, UnixMs requested_ms) {
  const bool keeps = options.expiration.kind == Expiration::kKeep && entry != nullptr;
  return keeps ? entry->expiry_ms() : requested_ms;
}

void SetWithOptions(CommandContext& ctx, const SetOptions& options) {
  const auto requested_ms = ExpiryOf(ctx, options);
  if (!requested_ms) return;
  const keyspace::KeyHandle& key = ctx.keys[0];
  Entry* entry = options.get        ? ctx.access.ReadForWrite(key)
                 : IsBlind(options) ? ctx.access.ForOverwrite(key)
                                    : ctx.access.ForWrite(key);
  if (options.get && !IsStringOrAbsent(ctx, entry)) return;
  const auto allowed = Allows(options, entry);
  if (!allowed) return ctx.reply.Error(allowed.error());
  if (options.get && entry != nullptr) {
    if (!ReplyString(ctx, *entry)) return;
  } else if (options.get || !*allowed) {
    ctx.reply.Null();
  }
  if (!*allowed) return;
  const UnixMs expiry_ms = NewExpiry(options, entry, *requested_ms);
  SetToArgument(ctx, key, entry, 2, expiry_ms);
  // As in Redis, SET key value PXAT time is logged as it was sent.
  const bool is_absolute = options.expiration.kind == Expiration::kMillisAt &&
                           ctx.args.size() == 5 && expiry_ms > ctx.now_ms;
  if ((options.expiration.number != 0 && !is_absolute) || options.comparison) {
    ctx.effects_only = true;
    LogSet(ctx, ctx.args[1], ctx.args[2], expiry_ms);
  }
  if (options.expiration.number != 0) ctx.Notify(EventClass::kGeneric, "expire", key);
  if (!options.get) ctx.reply.Ok();
}

// Returns the position of the first option of MSETEX, or the text of an error.
std::expected<size_t, std::string_view> FirstOptionOfMSetEx(
    std::span<const std::string_view> args) {
  const auto pairs = args.size() > 1 ? ParseInteger(args[1]) : std::nullopt;
  if (!pairs || *pairs < 1 || *pairs > INT_MAX) return std::unexpected("ERR invalid numkeys value");
  const size_t first = 2 + 2 * static_cast<size_t>(*pairs);
  if (first > args.size()) return std::unexpected("ERR wrong number of key-value pairs");
  return first;
}

// SETEX, PSETEX: key, time, value.
void SetExpiring(CommandContext& ctx, TimeUnit unit) {
  const auto expiry_ms = PositiveExpiryArgument(ctx, 2, unit, true);
  if (!expiry_ms) return;
  SetToArgument(ctx, ctx.keys[0], ctx.access.ForOverwrite(ctx.keys[0]), 3, *expiry_ms);
  LogSet(ctx, ctx.args[1], ctx.args[3], *expiry_ms);
  ctx.Notify(EventClass::kGeneric, "expire", ctx.keys[0]);
  ctx.reply.Ok();
}

}  // namespace

void Set(CommandContext& ctx) {
  if (ctx.args.size() == 3) [[likely]] {
    SetToArgument(ctx, ctx.keys[0], ctx.access.ForOverwrite(ctx.keys[0]), 2, kNoExpiry);
    return ctx.reply.Ok();
  }
  const auto options = ParseOptions(ctx.args, 3, OptionsOf::kSet, ctx.access.replaying());
  if (!options) return ctx.reply.Error(errors::kSyntax);
  SetWithOptions(ctx, *options);
}

Need NeedOfSet(std::span<const std::string_view> args) {
  if (args.size() == 3) return Need::kNothing;
  return NeedOf(ParseOptions(args, 3, OptionsOf::kSet, true));
}

// An option's name counts anywhere after the value, as in Redis: the arguments may still be wrong.
uint16_t KeyUseOfSet(std::span<const std::string_view> args) {
  constexpr size_t kFirstOption = 3;
  bool compares = false;
  for (size_t i = kFirstOption; i < args.size(); ++i) {
    if (IsToken(args[i], "get")) return kKeyRW | kKeyAccess | kKeyUpdate;
    compares = compares || Comparison::KindNamed(args[i]).has_value();
  }
  return (compares ? kKeyRW : kKeyOW) | kKeyUpdate;
}

// The errors, and the order of the two events, are those of Redis. Valkey's differ.
void MSetEx(CommandContext& ctx) {
  const auto first = FirstOptionOfMSetEx(ctx.args);
  if (!first) return ctx.reply.Error(first.error());
  const auto options = ParseOptions(ctx.args, *first, OptionsOf::kMSetEx, ctx.access.replaying());
  if (!options) return ctx.reply.Error(errors::kSyntax);
  const auto requested_ms = ExpiryOf(ctx, *options);
  if (!requested_ms) return;
  if (options->only_absent || options->only_present) {
    for (const keyspace::KeyHandle& key : ctx.keys) {
      if (!*Allows(*options, ctx.access.ForWrite(key))) return ctx.reply.Integer(0);
    }
  }
  for (size_t i = 0; i < ctx.keys.size(); ++i) {
    const keyspace::KeyHandle& key = ctx.keys[i];
    const size_t value_index = 3 + 2 * i;
    Entry* entry = IsBlind(*options) ? ctx.access.ForOverwrite(key) : ctx.access.ForWrite(key);
    const UnixMs expiry_ms = NewExpiry(*options, entry, *requested_ms);
    StoreArgument(ctx, key, entry, value_index, expiry_ms);
    LogSet(ctx, key.name(), ctx.args[value_index], expiry_ms);
    if (options->expiration.number != 0) ctx.Notify(EventClass::kGeneric, "expire", key);
    ctx.Notify(EventClass::kString, "set", key);
  }
  ctx.reply.Integer(1);
}

Need NeedOfMSetEx(std::span<const std::string_view> args) {
  const auto first = FirstOptionOfMSetEx(args);
  return first ? NeedOf(ParseOptions(args, *first, OptionsOf::kMSetEx, true)) : Need::kNothing;
}

void SetNx(CommandContext& ctx) {
  if (ctx.access.ForWrite(ctx.keys[0]) != nullptr) return ctx.reply.Integer(0);
  SetToArgument(ctx, ctx.keys[0], nullptr, 2, kNoExpiry);
  ctx.reply.Integer(1);
}

void SetEx(CommandContext& ctx) { SetExpiring(ctx, TimeUnit::kSeconds); }
void PSetEx(CommandContext& ctx) { SetExpiring(ctx, TimeUnit::kMillis); }

void GetEx(CommandContext& ctx) {
  const auto options = ParseOptions(ctx.args, 2, OptionsOf::kGetEx);
  if (!options) return ctx.reply.Error(errors::kSyntax);
  if (options->expiration.kind == Expiration::kNone) {
    const Entry* entry = ctx.access.Read(ctx.keys[0]);
    if (entry == nullptr) return ctx.reply.Null();
    if (IsStringOrAbsent(ctx, entry)) ReplyString(ctx, *entry);
    return;
  }
  Entry* entry = ctx.access.ReadForWrite(ctx.keys[0]);
  if (entry == nullptr) return ctx.reply.Null();
  if (!IsStringOrAbsent(ctx, entry)) return;
  const auto expiry_ms = ExpiryOf(ctx, *options);
  if (!expiry_ms) return;
  if (!ReplyString(ctx, *entry)) return;
  if (options->expiration.kind == Expiration::kPersist) {
    if (entry->expiry_ms() == kNoExpiry) return;
    ctx.access.SetExpiry(ctx.keys[0], entry, kNoExpiry);
    ctx.Notify(EventClass::kGeneric, "persist", ctx.keys[0]);
    return ctx.LogEffect({"PERSIST", ctx.args[1]});
  }
  SetExpiryOrDelete(ctx, ctx.keys[0], entry, *expiry_ms);
}

}  // namespace holdfast::commands
