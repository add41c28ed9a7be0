#include "engine/execution/memory/tier_memory_warning.h"

#include <fmt/core.h>

#include "engine/core/core.h"

namespace holdfast {

void TierMemoryWarning::Look(uint64_t tier_bytes, bool eviction_exhausted) {
  // Queued writes raise the figure for a shorter time than this.
  constexpr int64_t kLeastDurationNs = 10'000'000'000;
  // Below this, the fixed overhead is the cause, and not the size of the data.
  constexpr uint64_t kLeastBytes = uint64_t{2} << 20;
  const eviction::MemoryBudget& budget = core_.keyspace().budget();
  const uint64_t limit = budget.limit();
  const int64_t now_ns = core_.clock().MonotonicNs();
  if (tier_bytes <= limit / 4 * 3 || !high_since_ns_) high_since_ns_ = now_ns;
  const bool lasts = now_ns - *high_since_ns_ >= kLeastDurationNs;
  const bool refuses =
      tier_bytes > limit / 2 && eviction_exhausted && budget.AboveLimit(0) && budget.leaving() == 0;
  if (tier_bytes < kLeastBytes || !(lasts || refuses) || limit == warned_limit_) return;
  warned_limit_ = limit;
  core_.Report(LogLevel::kWarning,
               fmt::format("the cold tier needs {} bytes of memory for the data on disk, and "
                           "maxmemory is {} bytes: writes are refused when no room for keys is "
                           "left; raise maxmemory to at least {}mb, or delete data",
                           tier_bytes, limit, (2 * tier_bytes >> 20) + 1));
}

}  // namespace holdfast
