// INCREX of Redis 8.8: an increment with bounds and an expiration. It is logged as the SET of its
// result, or as DEL if the expiration time has passed.
#include <cmath>
#include <limits>
#include <optional>
#include <string>

#include "engine/commands/arguments.h"
#include "engine/commands/shared/expire_time.h"
#include "engine/commands/string/access.h"
#include "engine/commands/string/handlers.h"
#include "holdfast/bytes.h"
#include "holdfast/number.h"

namespace holdfast::commands {
namespace {

using memtable::Entry;
using memtable::kNoExpiry;

// The two kinds of counter have the same members, so that one template serves both.
struct IntegerCounter {
  using Number = int64_t;
  static constexpr std::string_view kInvalid = " is not an integer or out of range";
  static constexpr std::string_view kStepTooLarge = "ERR applied increment would overflow";
  static constexpr std::string_view kEvent = "incrby";

  static std::optional<Number> Parse(std::string_view text) { return ParseInteger(text); }
  static bool IsFinite(Number) { return true; }
  static std::optional<Number> Sum(Number a, Number b) { return CheckedAdd(a, b); }
  static std::optional<Number> Difference(Number a, Number b) {
    Number difference = 0;
    return __builtin_sub_overflow(a, b, &difference) ? std::nullopt : std::optional(difference);
  }
  static std::string Text(Number value) { return std::string(IntegerText(value).view()); }
  static void Store(CommandContext& ctx, Entry* entry, Number value, UnixMs expiry_ms) {
    ctx.access.SetInteger(ctx.keys[0], entry, value, expiry_ms);
  }
  static void Reply(ReplySink& reply, Number value) { reply.Integer(value); }
};

struct FloatCounter {
  using Number = long double;
  static constexpr std::string_view kInvalid = " is not a valid float";
  static constexpr std::string_view kStepTooLarge = "ERR applied increment would be Infinity";
  static constexpr std::string_view kEvent = "incrbyfloat";

  static std::optional<Number> Parse(std::string_view text) { return ParseLongDouble(text); }
  static bool IsFinite(Number value) { return std::isfinite(value); }
  static std::optional<Number> Sum(Number a, Number b) {
    return IsFinite(a + b) ? std::optional(a + b) : std::nullopt;
  }
  static std::optional<Number> Difference(Number a, Number b) { return Sum(a, -b); }
  static std::string Text(Number value) { return FormatLongDouble(value); }
  static void Store(CommandContext& ctx, Entry* entry, Number value, UnixMs expiry_ms) {
    const std::string text = Text(value);
    ctx.access.SetString(ctx.keys[0], entry,
                         {.bytes = text, .expiry_ms = expiry_ms, .try_integer = false});
  }
  static void Reply(ReplySink& reply, Number value) {
    reply.Decimal(static_cast<double>(value), Text(value));
  }
};

// Returns nullopt after replying with an error that calls the number `name`.
template <typename Counter>
std::optional<typename Counter::Number> ParseNamed(CommandContext& ctx, std::string_view name,
                                                   std::string_view text) {
  const auto number = Counter::Parse(text);
  if (!number) ctx.reply.Error(std::string("ERR ").append(name).append(Counter::kInvalid));
  return number;
}

struct IncrExOptions {
  std::optional<int64_t> by_integer;
  std::optional<long double> by_float;
  // The bounds stay text until all options are read, because BYFLOAT may follow them.
  std::optional<std::string_view> lower_bound;
  std::optional<std::string_view> upper_bound;
  bool saturate = false;
  bool only_without_expiry = false;  // ENX
  ExpirationOption expiration;
};

// Takes the option at args[i], unless it is an increment. No option may be repeated.
bool TakeIncrExOption(std::span<const std::string_view> args, size_t& i, IncrExOptions& options) {
  const bool has_value = i + 1 < args.size();
  if (IsToken(args[i], "saturate") && !options.saturate) {
    options.saturate = true;
  } else if (IsToken(args[i], "enx") && !options.only_without_expiry) {
    options.only_without_expiry = true;
  } else if (IsToken(args[i], "lbound") && has_value && !options.lower_bound) {
    options.lower_bound = args[++i];
  } else if (IsToken(args[i], "ubound") && has_value && !options.upper_bound) {
    options.upper_bound = args[++i];
  } else if (options.expiration.kind != Expiration::kNone ||
             !options.expiration.Take(args, i, Expiration::kPersist)) {
    return false;
  }
  return !options.only_without_expiry || options.expiration.kind != Expiration::kPersist;
}

// Returns false after replying with an error.
bool ParseIncrExOptions(CommandContext& ctx, IncrExOptions& options) {
  for (size_t i = 2; i < ctx.args.size(); ++i) {
    const bool takes_increment =
        i + 1 < ctx.args.size() && !options.by_integer && !options.by_float;
    if (takes_increment && IsToken(ctx.args[i], "byint")) {
      options.by_integer = ParseNamed<IntegerCounter>(ctx, "Increment", ctx.args[++i]);
      if (!options.by_integer) return false;
    } else if (takes_increment && IsToken(ctx.args[i], "byfloat")) {
      options.by_float = ParseNamed<FloatCounter>(ctx, "Increment", ctx.args[++i]);
      if (!options.by_float) return false;
      if (std::isinf(*options.by_float)) {
        ctx.reply.Error("ERR BYFLOAT increment cannot be Infinity");
        return false;
      }
    } else if (!TakeIncrExOption(ctx.args, i, options)) {
      ctx.reply.Error(errors::kSyntax);
      return false;
    }
  }
  return true;
}

template <typename Counter>
struct CounterBounds {
  using Number = typename Counter::Number;

  // Returns false after replying with an error.
  bool Parse(CommandContext& ctx, const IncrExOptions& options) {
    const auto take = [&ctx](std::string_view name, std::optional<std::string_view> text,
                             Number& bound) {
      const auto number = text ? ParseNamed<Counter>(ctx, name, *text) : std::optional(bound);
      bound = number.value_or(bound);
      return number.has_value();
    };
    if (!take("LBOUND", options.lower_bound, lower)) return false;
    if (!take("UBOUND", options.upper_bound, upper)) return false;
    if (lower > upper) ctx.reply.Error("ERR LBOUND can't be greater than UBOUND");
    return lower <= upper;
  }

  // Returns the new value, or nullopt if the sum is out of bounds and may not be saturated.
  std::optional<Number> Add(Number value, Number increment, bool saturate) const {
    const auto sum = Counter::Sum(value, increment);
    if (sum && *sum >= lower && *sum <= upper) return sum;
    if (!saturate) return std::nullopt;
    return (sum ? *sum > upper : increment > 0) ? upper : lower;
  }

  Number lower = std::numeric_limits<Number>::lowest();
  Number upper = std::numeric_limits<Number>::max();
};

// Returns the time that the options ask for, kNoExpiry if there is none, or nullopt after an error.
std::optional<UnixMs> RequestedExpiry(CommandContext& ctx, const IncrExOptions& options) {
  const ExpirationOption& option = options.expiration;
  if (option.number != 0)
    return PositiveExpiryArgument(ctx, option.number, option.unit(), option.relative());
  if (!options.only_without_expiry) return kNoExpiry;
  ctx.reply.Error("ERR ENX flag requires an expiration");
  return std::nullopt;
}

// Returns nullopt after replying with an error. A missing key counts as 0.
template <typename Counter>
std::optional<typename Counter::Number> CurrentValue(CommandContext& ctx, const Entry* entry) {
  if (!IsStringOrAbsent(ctx, entry)) return std::nullopt;
  Entry::Scratch scratch;
  const auto value =
      ParseNamed<Counter>(ctx, "value", entry == nullptr ? "0" : NumberText(*entry, scratch));
  if (!value || Counter::IsFinite(*value)) return value;
  ctx.reply.Error("ERR value cannot be Infinity");
  return std::nullopt;
}

template <typename Counter>
void StoreCounter(CommandContext& ctx, Entry* entry, typename Counter::Number value,
                  const IncrExOptions& options, UnixMs requested_ms) {
  const keyspace::KeyHandle& key = ctx.keys[0];
  const UnixMs current_ms = entry == nullptr ? kNoExpiry : entry->expiry_ms();
  const bool expires =
      requested_ms != kNoExpiry && (!options.only_without_expiry || current_ms == kNoExpiry);
  const bool persists = options.expiration.kind == Expiration::kPersist && current_ms != kNoExpiry;
  if (expires && requested_ms <= ctx.now_ms && !ctx.access.replaying()) {
    if (entry != nullptr) SetExpiryOrDelete(ctx, key, entry, requested_ms);
    return;
  }
  const UnixMs expiry_ms = expires || persists ? requested_ms : current_ms;
  Counter::Store(ctx, entry, value, expiry_ms);
  LogSet(ctx, key.name(), Counter::Text(value), expiry_ms);
  ctx.Notify(EventClass::kString, Counter::kEvent, key);
  if (expires || persists) ctx.Notify(EventClass::kGeneric, expires ? "expire" : "persist", key);
}

template <typename Counter>
void IncrementWithin(CommandContext& ctx, const IncrExOptions& options,
                     typename Counter::Number increment) {
  CounterBounds<Counter> bounds;
  if (!bounds.Parse(ctx, options)) return;
  const auto requested_ms = RequestedExpiry(ctx, options);
  if (!requested_ms) return;
  Entry* entry = ctx.access.ForWrite(ctx.keys[0]);
  const auto current = CurrentValue<Counter>(ctx, entry);
  if (!current) return;
  const auto result = bounds.Add(*current, increment, options.saturate);
  const auto applied = Counter::Difference(result.value_or(*current), *current);
  if (!applied) return ctx.reply.Error(Counter::kStepTooLarge);
  if (result) StoreCounter<Counter>(ctx, entry, *result, options, *requested_ms);
  ctx.reply.Array(2);
  Counter::Reply(ctx.reply, result.value_or(*current));
  Counter::Reply(ctx.reply, *applied);
}

}  // namespace

void IncrEx(CommandContext& ctx) {
  IncrExOptions options;
  if (!ParseIncrExOptions(ctx, options)) return;
  if (options.by_float) return IncrementWithin<FloatCounter>(ctx, options, *options.by_float);
  IncrementWithin<IntegerCounter>(ctx, options, options.by_integer.value_or(1));
}

}  // namespace holdfast::commands
