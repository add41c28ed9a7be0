// Expiration times of SET, GETEX, EXPIRE and the like, and of those for fields of a hash: from an
// argument to an absolute Unix time in milliseconds, with Redis's checks. A pure reading of the
// arguments but for SetExpiryOrDelete.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "engine/commands/context.h"
#include "memtable/entry.h"

namespace holdfast::commands {

enum class TimeUnit : uint8_t { kSeconds, kMillis };
// A time or a span, in that unit: rounded to the nearest, as Redis does.
constexpr int64_t InUnit(int64_t value_ms, TimeUnit unit) {
  if (unit == TimeUnit::kMillis) return value_ms;
  return value_ms / 1000 + (value_ms % 1000 >= 500 ? 1 : 0);
}

// Converts a time, or a span that begins now, to a Unix time. Returns nullopt on overflow.
std::optional<UnixMs> AbsoluteMs(int64_t value, TimeUnit unit, bool relative, UnixMs now_ms);

// args[index], relative to now or absolute. Anything not in the future of 1970 is answered with
// "ERR invalid expire time in 'set' command" (the command's own name).
std::optional<UnixMs> PositiveExpiryArgument(CommandContext& ctx, size_t index, TimeUnit unit,
                                             bool relative);
// The same for EXPIRE's family, where a time in the past is allowed: only overflow is an error.
std::optional<UnixMs> ExpiryArgument(CommandContext& ctx, size_t index, TimeUnit unit,
                                     bool relative);
// Of a hash's fields: the past is allowed, as far as it lies behind 1970 or no span is negative.
std::optional<UnixMs> FieldExpiryArgument(CommandContext& ctx, size_t index, TimeUnit unit,
                                          bool relative);

// EX, PX, EXAT and PXAT with a number, or KEEPTTL or PERSIST.
enum class Expiration : uint8_t {
  kNone,
  kSeconds,
  kMillis,
  kSecondsAt,
  kMillisAt,
  kKeep,
  kPersist
};
struct ExpirationOption {
  Expiration kind = Expiration::kNone;
  size_t number = 0;  // its index; 0: there is none

  // args[i] is such an option: `i` moves on to its last argument. One of two excludes the other;
  // the same one may be repeated, the last number counts. `plain`: the one without a number that
  // the command has. False: it is none, or does not fit.
  bool Take(std::span<const std::string_view> args, size_t& i, Expiration plain);
  TimeUnit unit() const {
    const bool seconds = kind == Expiration::kSeconds || kind == Expiration::kSecondsAt;
    return seconds ? TimeUnit::kSeconds : TimeUnit::kMillis;
  }
  bool relative() const { return kind == Expiration::kSeconds || kind == Expiration::kMillis; }
};

// NX, XX, GT and LT of EXPIRE and HEXPIRE.
struct ExpiryConditions {
  bool absent = false;   // NX
  bool present = false;  // XX
  bool greater = false;  // GT
  bool less = false;     // LT

  // What has no expiry counts as what never expires.
  bool Met(UnixMs current, UnixMs wanted) const;
};
// args[first] up to, not including, args[end].
std::optional<ExpiryConditions> ParseExpiryConditions(CommandContext& ctx, size_t first,
                                                      size_t end);

// Gives a live key an expiry and logs PEXPIREAT; if the time has passed, deletes it and logs DEL.
// During replay nothing expires: the time is set whatever it is.
void SetExpiryOrDelete(CommandContext& ctx, const keyspace::KeyHandle& key, memtable::Entry* entry,
                       UnixMs expiry_ms);

}  // namespace holdfast::commands
