#include "engine/commands/bloom/room.h"

#include <algorithm>
#include <optional>

#include "engine/commands/shared/windows.h"
#include "engine/config/config.h"
#include "memtable/bloom/filter.h"
#include "memtable/tree/tree_window.h"

namespace holdfast::commands {
namespace {

namespace bloom = memtable::bloom;

// A window would take this much memory too.
constexpr uint64_t kFewBytes = memtable::TreeWindow::kUsualBytes;

bool FiltersSpill(const CommandContext& ctx) {
  using config::EvictionAction;
  return ctx.access.keyspace().cold_store() != nullptr &&
         ctx.services.config->Enum<EvictionAction>("eviction-action") == EvictionAction::kSpill;
}

uint64_t PagesOfItems(const bloom::Header& header, uint64_t items) {
  return header.Has(bloom::kPaged) ? items : items * header.last_layer().hashes;
}

// The change writes to pages of `bytes` in all, and may add a layer of `added_bytes`. A transaction
// that keeps its locks must not wait for the tier.
bool NewPagesNeedWindow(const CommandContext& ctx, const memtable::PageTree& tree, uint64_t bytes,
                        uint64_t added_bytes) {
  constexpr uint64_t kPartOfLimit = 16;
  const eviction::MemoryBudget& budget = ctx.access.keyspace().budget();
  if (tree.hold() == nullptr || ctx.in_transaction || !budget.limited() || !FiltersSpill(ctx))
    return false;
  const uint64_t absent = tree.items() - std::min(tree.items(), tree.allocated_bytes());
  const uint64_t unused = budget.limit() - std::min(budget.limit(), budget.used());
  return std::min(bytes, absent + added_bytes) >
         std::max({kFewBytes, budget.limit() / kPartOfLimit, unused / 2});
}

}  // namespace

FilterLimit LimitOfFilters(const CommandContext& ctx) {
  constexpr FilterLimit kLargest{bloom::kMostFilterBytes,
                                 "ERR the filter would be larger than 64 GiB"};
  if (ctx.access.replaying()) return kLargest;
  const bool spills = FiltersSpill(ctx);
  const config::Config& config = *ctx.services.config;
  const auto bytes =
      static_cast<uint64_t>(spills ? config.Integer("max-disk") : config.Integer("maxmemory"));
  if (bytes == 0 || bytes > kLargest.bytes) return kLargest;
  if (spills) return {bytes, "ERR the filter would be larger than max-disk"};
  return {bytes, "ERR the filter would be larger than maxmemory"};
}

// A check reads about two pages of each older layer. FitOrUseWindow counts smaller pages.
bool MayWantItems(PlanContext& plan, uint64_t items) {
  if (!bloom::WantHeader(plan.wants)) return false;
  const bloom::Header header = bloom::HeaderOf(plan.view);
  const uint64_t older = items * (header.layers() - 1) * (header.Has(bloom::kPaged) ? 1 : 2);
  const uint64_t bytes = (PagesOfItems(header, items) + older) * bloom::kPageBytes;
  if (bytes <= kFewBytes && !plan.config.IsChosen("cold-collection-limit")) return true;
  return FitOrUseWindow(plan, bytes / memtable::kMostPageBytes);
}

bool MayGrow(const bloom::Header& header, uint64_t items) {
  const bloom::Layer last = header.last_layer();
  return !header.Has(bloom::kNonScaling) && last.items + items > last.capacity;
}

// A single item takes at most one page for each hash.
bool AddsItemsInWindow(const CommandContext& ctx, const memtable::CollectionView& filter,
                       uint64_t items) {
  if (NeedsWindow(ctx, filter)) return true;
  if (items == 1 || filter.object() == nullptr) return false;
  const bloom::Header header = bloom::HeaderOf(filter);
  const uint64_t bytes = PagesOfItems(header, items) * bloom::kPageBytes;
  if (bytes <= kFewBytes) return false;
  const std::optional<bloom::Layer> next =
      MayGrow(header, items) ? header.NextLayer() : std::nullopt;
  return NewPagesNeedWindow(ctx, filter.object()->pages, bytes, next ? next->bytes : 0);
}

bool LoadsChunkInWindow(const CommandContext& ctx, const memtable::CollectionView& filter,
                        uint64_t bytes) {
  return NeedsWindow(ctx, filter) ||
         (filter.object() != nullptr && NewPagesNeedWindow(ctx, filter.object()->pages, bytes, 0));
}

}  // namespace holdfast::commands
