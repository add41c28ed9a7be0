// The options that several families of typed commands share. They are plain values.
//
// tools/dev/typed-commands generates this file. Do not edit it by hand.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "holdfast/command.h"
#include "holdfast/command_arguments.h"

namespace holdfast::cmd {

// The new expiry of the value that is read. At most one field may be given.
struct GetExOptions {
  std::optional<std::chrono::milliseconds> ttl = {};
  std::optional<Instant> expire_at = {};
  bool persist = false;  // Remove the expiry time.

  void AppendTo(Words& words) const {
    words.Add(detail::Option{"PX", ttl});
    words.Add(detail::Option{"PXAT", expire_at});
    words.Add(detail::Flag{"PERSIST", persist});
  }
};

// The condition for a write.
enum class When {
  kAlways,
  kAbsent,   // Write only if the key, field or member does not exist.
  kPresent,  // Write only if it exists.
};
inline std::string_view Keyword(When value) {
  constexpr std::string_view kKeywords[] = {"", "NX", "XX"};
  return kKeywords[static_cast<int>(value)];
}

// The condition for changing an expiry time. No expiry counts as later than any time.
enum class ExpireWhen {
  kAlways,
  kAbsent,   // There is no expiry time yet.
  kPresent,  // There is an expiry time.
  kLater,    // The new time is later than the current one.
  kEarlier,  // The new time is earlier than the current one.
};
inline std::string_view Keyword(ExpireWhen value) {
  constexpr std::string_view kKeywords[] = {"", "NX", "XX", "GT", "LT"};
  return kKeywords[static_cast<int>(value)];
}

// Selects a part of a result.
struct Limit {
  int64_t offset = 0;
  int64_t count = -1;  // A negative count selects all the rest.

  void AppendTo(Words& words) const {
    words.Add(offset);
    words.Add(count);
  }
};

// The order of a result.
enum class Order {
  kDefault,  // Sort ascends. GeoSearch leaves the order open unless it has a count.
  kAscending,
  kDescending,
};
inline std::string_view Keyword(Order value) {
  constexpr std::string_view kKeywords[] = {"", "ASC", "DESC"};
  return kKeywords[static_cast<int>(value)];
}

// The options of HScan, SScan and ZScan.
struct MatchOptions {
  std::optional<std::string> match = {};  // A glob-style pattern.
  std::optional<int64_t> count = {};      // A hint of how many items one step examines.

  void AppendTo(Words& words) const {
    words.Add(detail::Option{"MATCH", match});
    words.Add(detail::Option{"COUNT", count});
  }
};

// When the memory of flushed data is freed.
enum class FlushMode {
  kDefault,  // The configuration decides.
  kSync,
  kAsync,
};
inline std::string_view Keyword(FlushMode value) {
  constexpr std::string_view kKeywords[] = {"", "SYNC", "ASYNC"};
  return kKeywords[static_cast<int>(value)];
}

}  // namespace holdfast::cmd
