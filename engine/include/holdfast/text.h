// Handles text as Redis does: names are case-insensitive, and some arguments end at a NUL. Any
// thread may call these pure functions.
#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <string>
#include <string_view>

namespace holdfast {

// Of ASCII alone, whatever the locale.
constexpr char LowerCase(char c) {
  return c >= 'A' && c <= 'Z' ? static_cast<char>(c + ('a' - 'A')) : c;
}

inline std::string InLowerCase(std::string_view text) {
  std::string lower(text);
  std::ranges::transform(lower, lower.begin(), LowerCase);
  return lower;
}

constexpr bool EqualIgnoringCase(std::string_view one, std::string_view other) {
  return std::ranges::equal(one, other, {}, LowerCase, LowerCase);
}

// Where Redis reads a text as a C string it ends at its first NUL.
constexpr std::string_view UntilNul(std::string_view text) {
  return text.substr(0, text.find('\0'));
}

// For tables with keys of std::string in which a view is looked up.
struct TextHash {
  using is_transparent = void;
  size_t operator()(std::string_view text) const { return std::hash<std::string_view>()(text); }
};

}  // namespace holdfast
