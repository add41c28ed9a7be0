// Adapts logged commands that set the expiration time of hash fields to Redis, which rejects times
// that Holdfast and Valkey accept.
//
// These are plain functions that any thread may call. They cannot fail.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "holdfast/clock.h"

namespace holdfast::aof {

inline constexpr UnixMs kLatestRedisFieldTimeMs = (UnixMs{1} << 46) - 1;  // in the year 4199

// Whether the command has an absolute time that Redis rejects.
bool HasDistantFieldTime(std::span<const std::string_view> args);

// Works like AppendRequest, but caps the absolute time in HPEXPIREAT, HEXPIREAT, HSETEX and HGETEX.
void AppendRequestForRedis(std::string& out, std::span<const std::string_view> args);

}  // namespace holdfast::aof
