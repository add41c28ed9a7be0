#include "engine/config/config_table.h"

#include <utility>

#include "engine/config/later_names.h"
#include "engine/support/nearest_name.h"
#include "holdfast/text.h"

namespace holdfast::config {

std::optional<RowMatch> FindRow(std::string_view name) {
  if (name.empty()) return std::nullopt;
  for (size_t i = 0; i < kRowCount; ++i) {
    const auto index = static_cast<uint16_t>(i);
    if (EqualIgnoringCase(kRows[i].name, name)) return RowMatch{index, kRows[i].name};
    if (EqualIgnoringCase(kRows[i].alias, name)) return RowMatch{index, kRows[i].alias};
  }
  for (const LaterName& later : kLaterNames) {
    if (later.known_as.empty() || !EqualIgnoringCase(later.name, name)) continue;
    return RowMatch{FindRow(later.known_as).value().index, later.name};
  }
  return std::nullopt;
}

std::string_view SuggestName(std::string_view unknown) {
  // Other programs use these names, which are not spelled like ours.
  static constexpr std::pair<std::string_view, std::string_view> kSynonyms[] = {
      {"p", "port"},
      {"a", "requirepass"},
      {"password", "requirepass"},
      {"host", "bind"},
      {"data-dir", "dir"},
      {"memory", "maxmemory"},
      {"eviction-policy", "maxmemory-policy"}};
  for (const auto& [synonym, name] : kSynonyms) {
    if (EqualIgnoringCase(unknown, synonym)) return name;
  }
  NearestName nearest(unknown);
  for (const ConfigRow& row : kRows) {
    nearest.Consider(row.name);
    nearest.Consider(row.alias);
  }
  for (const char* directive : {"include", "loadmodule", "rename-command", "user"})
    nearest.Consider(directive);
  return nearest.name();
}

}  // namespace holdfast::config
