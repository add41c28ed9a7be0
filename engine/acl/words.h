// Handles letter case and white space in ACL rules. Any thread may call these pure functions.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/text.h"

namespace holdfast::acl {

constexpr bool EndsWithWord(std::string_view text, std::string_view word) {
  return text.size() >= word.size() &&
         EqualIgnoringCase(text.substr(text.size() - word.size()), word);
}

// What a line of ACL LIST or of a file could not hold in one word.
constexpr bool HasSpaces(std::string_view text) {
  return text.find_first_of(std::string_view(" \t\n\v\f\r\0", 7)) != std::string_view::npos;
}

// At each of the separators, as Redis does: two in a row have an empty word between them.
inline std::vector<std::string_view> SplitAtEach(std::string_view text,
                                                 std::string_view separators) {
  std::vector<std::string_view> words;
  for (size_t at = 0; at <= text.size();) {
    const size_t end = std::min(text.find_first_of(separators, at), text.size());
    words.push_back(text.substr(at, end - at));
    at = end + 1;
  }
  return words;
}

// Whether this is one of Valkey's rules that limit a user's databases, or a selector that has one.
inline bool LimitsDatabases(std::string_view rule) {
  return std::ranges::any_of(
      SplitAtEach(rule, rule.starts_with('(') ? " ()" : ""), [](std::string_view word) {
        return EqualIgnoringCase(word, "resetdbs") || EqualIgnoringCase(word.substr(0, 3), "db=");
      });
}

}  // namespace holdfast::acl
