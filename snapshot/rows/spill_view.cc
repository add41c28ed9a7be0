#include "snapshot/rows/spill_view.h"

#include <algorithm>
#include <ranges>

#include "snapshot/env/read_batch.h"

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

void SpillView::FindEach(size_t count, const PlaceAt& place_at, bool only_cached,
                         const TakeFound& take) const {
  constexpr size_t kAhead = 8;
  std::string buffer;
  std::vector<size_t> missed;
  const auto find = [&](size_t i, bool may_miss) {
    const auto found = Find(place_at(i), only_cached || may_miss, buffer);
    if (may_miss && !found && found.error().code == ErrorCode::kUnavailable) return false;
    take(i, found);
    return true;
  };
  for (size_t i = 0, prefetched = 1; i < count; ++i) {
    for (; prefetched < std::min(count, i + kAhead); ++prefetched) Prefetch(place_at(prefetched));
    if (!find(i, /*may_miss=*/!only_cached)) missed.push_back(i);
  }
  ReadTogether(
      missed.size(), [&](size_t at) { return find(missed[at], /*may_miss=*/true); },
      [&](size_t at) { find(missed[at], /*may_miss=*/false); });
}

void SpillView::Prefetch(std::string_view place) const {
  const std::optional<ColdKey> key = DecodeColdKey(place);
  if (!key) return;
  for (const Entry& entry : entries) entry.generation->Prefetch(*key);
}

}  // namespace holdfast::snapshot
