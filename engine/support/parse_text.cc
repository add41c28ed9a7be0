#include "engine/support/parse_text.h"

#include <algorithm>

namespace holdfast {

std::string_view FindInfoField(std::string_view info, std::string_view name) {
  while (!info.empty()) {
    const std::string_view line = info.substr(0, info.find('\n'));
    info.remove_prefix(std::min(info.size(), line.size() + 1));
    const size_t colon = line.find(':');
    if (colon == std::string_view::npos || line.substr(0, colon) != name) continue;
    const std::string_view value = line.substr(colon + 1);
    return value.substr(0, value.find('\r'));
  }
  return {};
}

}  // namespace holdfast
