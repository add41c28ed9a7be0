#include "engine/commands/shared/expire_time.h"

#include <fmt/core.h>

#include <algorithm>

#include "engine/commands/arguments.h"
#include "holdfast/bytes.h"
#include "holdfast/number.h"

namespace holdfast::commands {
namespace {

struct ExpirationToken {
  std::string_view name;
  Expiration expiration;
};
constexpr ExpirationToken kExpirationTokens[] = {
    {"ex", Expiration::kSeconds},
    {"px", Expiration::kMillis},
    {"exat", Expiration::kSecondsAt},
    {"pxat", Expiration::kMillisAt},
};

void ReplyInvalidExpiry(CommandContext& ctx) {
  ctx.reply.Error(fmt::format("ERR invalid expire time in '{}' command", ctx.entry.spec->name));
}

// A number below `least` is refused like one that is too large.
std::optional<UnixMs> ReadExpiry(CommandContext& ctx, size_t index, TimeUnit unit, bool relative,
                                 int64_t least) {
  const auto value = IntegerArgument(ctx, index);
  if (!value) return std::nullopt;
  const auto expiry_ms =
      *value >= least ? AbsoluteMs(*value, unit, relative, ctx.now_ms) : std::optional<UnixMs>();
  if (!expiry_ms) ReplyInvalidExpiry(ctx);
  return expiry_ms;
}

}  // namespace

std::optional<UnixMs> AbsoluteMs(int64_t value, TimeUnit unit, bool relative, UnixMs now_ms) {
  const auto value_ms =
      unit == TimeUnit::kSeconds ? CheckedMul<int64_t>(value, 1000) : std::optional(value);
  if (!value_ms) return std::nullopt;
  return relative ? CheckedAdd(*value_ms, now_ms) : value_ms;
}

std::optional<UnixMs> PositiveExpiryArgument(CommandContext& ctx, size_t index, TimeUnit unit,
                                             bool relative) {
  // A log may have been written with a 0: for what had expired before 1970.
  return ReadExpiry(ctx, index, unit, relative, ctx.access.replaying() ? 0 : 1);
}

std::optional<UnixMs> ExpiryArgument(CommandContext& ctx, size_t index, TimeUnit unit,
                                     bool relative) {
  return ReadExpiry(ctx, index, unit, relative, INT64_MIN);
}

std::optional<UnixMs> FieldExpiryArgument(CommandContext& ctx, size_t index, TimeUnit unit,
                                          bool relative) {
  return ReadExpiry(ctx, index, unit, relative, 0);
}

bool ExpirationOption::Take(std::span<const std::string_view> args, size_t& i, Expiration plain) {
  const Expiration before = kind;
  if (IsToken(args[i], plain == Expiration::kKeep ? "keepttl" : "persist")) {
    if (before != Expiration::kNone && before != plain) return false;
    kind = plain;
    return true;
  }
  for (const ExpirationToken& token : kExpirationTokens) {
    if (!IsToken(args[i], token.name)) continue;
    if (before != Expiration::kNone && before != token.expiration) return false;
    if (i + 1 == args.size()) return false;
    kind = token.expiration;
    number = ++i;
    return true;
  }
  return false;
}

std::optional<ExpiryConditions> ParseExpiryConditions(CommandContext& ctx, size_t first,
                                                      size_t end) {
  ExpiryConditions conditions;
  for (size_t i = first; i < end; ++i) {
    if (IsToken(ctx.args[i], "nx")) {
      conditions.absent = true;
    } else if (IsToken(ctx.args[i], "xx")) {
      conditions.present = true;
    } else if (IsToken(ctx.args[i], "gt")) {
      conditions.greater = true;
    } else if (IsToken(ctx.args[i], "lt")) {
      conditions.less = true;
    } else {
      // Redis cuts line ends off the end of an error.
      std::string_view option = UntilNul(ctx.args[i]);
      option = option.substr(0, option.find_last_not_of("\r\n") + 1);
      ctx.reply.Error(std::string("ERR Unsupported option ").append(option));
      return std::nullopt;
    }
  }
  if (conditions.absent && (conditions.present || conditions.greater || conditions.less)) {
    ctx.reply.Error("ERR NX and XX, GT or LT options at the same time are not compatible");
    return std::nullopt;
  }
  if (conditions.greater && conditions.less) {
    ctx.reply.Error("ERR GT and LT options at the same time are not compatible");
    return std::nullopt;
  }
  return conditions;
}

bool ExpiryConditions::Met(UnixMs current, UnixMs wanted) const {
  const bool expires = current != memtable::kNoExpiry;
  if (absent && expires) return false;
  if (present && !expires) return false;
  if (greater && (!expires || wanted <= current)) return false;
  return !less || !expires || wanted < current;
}

void SetExpiryOrDelete(CommandContext& ctx, const keyspace::KeyHandle& key, memtable::Entry* entry,
                       UnixMs expiry_ms) {
  if (expiry_ms <= ctx.now_ms && !ctx.access.replaying()) {
    ctx.access.Erase(key, entry);
    ctx.Notify(EventClass::kGeneric, "del", key);
    return ctx.LogEffect({"DEL", key.name()});
  }
  // A log of Redis's may hold times before 1970; they must not look like kNoExpiry.
  ctx.access.SetExpiry(key, entry, std::max<UnixMs>(expiry_ms, 1));
  ctx.Notify(EventClass::kGeneric, "expire", key);
  ctx.LogEffect({"PEXPIREAT", key.name(), IntegerText(expiry_ms).view()});
}

}  // namespace holdfast::commands
