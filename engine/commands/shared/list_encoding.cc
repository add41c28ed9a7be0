#include "engine/commands/shared/list_encoding.h"

#include <algorithm>
#include <cstdint>
#include <optional>

#include "engine/config/config.h"

namespace holdfast::commands {
namespace {

struct ListpackLimits {
  uint64_t bytes = 8192;
  std::optional<uint64_t> elements = std::nullopt;
};

// list-max-listpack-size: a number of elements, or -1 to -5 for 4 to 64 KiB.
ListpackLimits LimitsOfLists(const config::Config& config) {
  const int64_t size = config.Integer("list-max-listpack-size");
  if (size >= 0) return {.elements = std::max<uint64_t>(static_cast<uint64_t>(size), 1)};
  return {.bytes = uint64_t{2048} << std::min<int64_t>(-size, 5)};
}

}  // namespace

void NoteGrowingList(const CommandContext& ctx, memtable::CollectionEditor& list,
                     std::span<const std::string_view> added) {
  const memtable::CollectionView view = list.view();
  if (view.Has(memtable::kLargeEncoding)) return;
  const ListpackLimits limits = LimitsOfLists(*ctx.services.config);
  uint64_t bytes = 0;
  for (const std::string_view element : added) bytes += element.size();
  if ((limits.elements && view.size() + added.size() > *limits.elements) || bytes > limits.bytes ||
      memtable::ListpackExceeds(view, limits.bytes - bytes)) {
    list.SetShape(memtable::kLargeEncoding, true);
  }
}

void NoteShrunkList(const CommandContext& ctx, memtable::CollectionEditor& list) {
  const memtable::CollectionView view = list.view();
  if (!view.Has(memtable::kLargeEncoding)) return;
  const ListpackLimits limits = LimitsOfLists(*ctx.services.config);
  const bool small = limits.elements ? view.size() <= *limits.elements / 2
                                     : !memtable::ListpackExceeds(view, limits.bytes / 2);
  if (small) list.SetShape(memtable::kLargeEncoding, false);
}

void WantForGrowingList(PlanContext& ctx, const memtable::ListPart& part) {
  if (ctx.view.Has(memtable::kLargeEncoding)) return;
  memtable::WantListpackFront(ctx.wants, ctx.view, part, LimitsOfLists(ctx.config).bytes);
}

// The list's encoding is not looked at here, because the same command may make it the large one.
void WantForShrunkList(PlanContext& ctx, const memtable::ListPart& part) {
  const ListpackLimits limits = LimitsOfLists(ctx.config);
  if (!limits.elements) memtable::WantListpackFront(ctx.wants, ctx.view, part, limits.bytes / 2);
}

}  // namespace holdfast::commands
