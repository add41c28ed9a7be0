#include "aof/check/key_selection.h"

#include <algorithm>

#include "holdfast/glob.h"

namespace holdfast::aof {

// As in KEYS, only the pattern "*" matches the empty name.
bool KeySelection::HasName(std::string_view name) const {
  return std::ranges::any_of(patterns, [name](const std::string& pattern) {
    return pattern == "*" || GlobMatch(pattern, name);
  });
}

LiteralPrefix LiteralPrefixOf(std::string_view pattern) {
  LiteralPrefix prefix;
  for (size_t at = 0; at < pattern.size(); ++at) {
    if (HasGlobCharacter(pattern.substr(at, 1))) return prefix;
    if (pattern[at] == '\\' && at + 1 < pattern.size()) ++at;
    prefix.text += pattern[at];
  }
  prefix.is_whole_name = true;
  return prefix;
}

}  // namespace holdfast::aof
