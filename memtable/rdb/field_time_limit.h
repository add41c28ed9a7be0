// The range of expiration times that Redis accepts for a hash field. Holdfast and Valkey accept any
// time, so payloads and RDB files in Redis's format have to cap them.
//
// This is a plain function that any thread may call.
#pragma once

#include <algorithm>

#include "holdfast/clock.h"
#include "memtable/entry.h"

namespace holdfast::memtable {

inline constexpr UnixMs kLatestRedisFieldTimeMs = (UnixMs{1} << 46) - 1;  // in the year 4199

// The result is never 0, which Redis reads as "does not expire".
constexpr UnixMs FieldTimeForRedis(UnixMs expiry_ms) {
  if (expiry_ms == kNoExpiry) return kNoExpiry;
  return std::clamp<UnixMs>(expiry_ms, 1, kLatestRedisFieldTimeMs);
}

}  // namespace holdfast::memtable
