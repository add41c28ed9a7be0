#include "engine/support/parse_text.h"

#include <algorithm>

namespace holdfast {

std::string_view TakeUntil(std::string_view& text, std::string_view separator) {
  const std::string_view part = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(text.size(), part.size() + separator.size()));
  return part;
}

std::string_view FindInfoField(std::string_view info, std::string_view name) {
  while (!info.empty()) {
    const std::string_view line = TakeUntil(info, "\n");
    const size_t colon = line.find(':');
    if (colon == std::string_view::npos || line.substr(0, colon) != name) continue;
    const std::string_view value = line.substr(colon + 1);
    return value.substr(0, value.find('\r'));
  }
  return {};
}

}  // namespace holdfast
