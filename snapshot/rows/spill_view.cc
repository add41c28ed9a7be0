#include "snapshot/rows/spill_view.h"

#include <ranges>

namespace holdfast::snapshot {

Result<std::optional<SpilledRow>> SpillView::Find(std::string_view place, bool only_cached,
                                                  std::string& buffer) const {
  const std::optional<ColdKey> key = DecodeColdKey(place);
  if (!key) return std::nullopt;
  for (const Entry& entry : std::views::reverse(entries)) {
    if (entry.Hides(key->space)) continue;
    auto found = entry.generation->Find(*key, place, only_cached, buffer);
    if (!found || found->has_value()) return found;
  }
  return std::nullopt;
}

void SpillView::Prefetch(std::string_view place) const {
  const std::optional<ColdKey> key = DecodeColdKey(place);
  if (!key) return;
  for (const Entry& entry : entries) entry.generation->Prefetch(*key);
}

}  // namespace holdfast::snapshot
