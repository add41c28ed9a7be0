#include "engine/commands/bloom/room.h"

#include <algorithm>

#include "engine/commands/shared/windows.h"
#include "engine/config/config.h"
#include "memtable/bloom/filter.h"
#include "memtable/tree_window.h"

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

uint64_t PagesOfItems(const memtable::CollectionView& filter, uint64_t items) {
  const bloom::Header header = bloom::HeaderOf(filter);
  return header.Has(bloom::kPaged) ? items : items * header.last_layer().hashes;
}

// A check reads about two pages of each older layer. FitOrUseWindow counts smaller pages.
bool MayWantItems(PlanContext& plan, uint64_t items) {
  if (!bloom::WantHeader(plan.wants)) return false;
  const bloom::Header header = bloom::HeaderOf(plan.view);
  const uint64_t older = items * (header.layers() - 1) * (header.Has(bloom::kPaged) ? 1 : 2);
  const uint64_t bytes = (PagesOfItems(plan.view, items) + older) * bloom::kPageBytes;
  if (bytes <= kFewBytes && plan.config.Integer("cold-collection-limit") == 0) return true;
  return FitOrUseWindow(plan, bytes / memtable::kMostPageBytes);
}

// A transaction that keeps its locks must not wait for the tier.
bool ChangesFilterInWindow(const CommandContext& ctx, const memtable::CollectionView& filter,
                           uint64_t pages) {
  constexpr uint64_t kPartOfLimit = 16;
  if (NeedsWindow(ctx, filter)) return true;
  const uint64_t bytes = std::min(pages * bloom::kPageBytes, filter.size());
  if (bytes <= kFewBytes || ctx.in_transaction || !FiltersSpill(ctx)) return false;
  const memtable::PageTree& tree = filter.object()->pages;
  const eviction::MemoryBudget& budget = ctx.access.keyspace().budget();
  if (tree.hold() == nullptr || !budget.limited()) return false;
  const uint64_t absent = filter.size() - std::min(filter.size(), tree.allocated_bytes());
  const uint64_t unused = budget.limit() - std::min(budget.limit(), budget.used());
  return std::min(bytes, absent) > std::max({kFewBytes, budget.limit() / kPartOfLimit, unused / 2});
}

}  // namespace holdfast::commands
