// The keys that aof-check --match restores.
//
// These are plain values and functions for any thread. They cannot fail.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/clock.h"

namespace holdfast::aof {

struct KeySelection {
  std::vector<std::string> patterns;
  std::optional<int64_t> database = {};  // If it is empty, all databases are selected.
  // A key that has expired by then is left out.
  UnixMs now_ms = 0;

  bool HasName(std::string_view name) const;
  bool HasDatabase(uint32_t number) const { return database.value_or(number) == number; }
};

// The text with which every name begins that matches a pattern.
struct LiteralPrefix {
  std::string text;
  bool is_whole_name = false;  // The pattern has no wildcard.
};
LiteralPrefix LiteralPrefixOf(std::string_view pattern);

}  // namespace holdfast::aof
