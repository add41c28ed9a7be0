#include "engine/commands/shared/window_size.h"

#include <algorithm>

#include "engine/config/config.h"

namespace holdfast::commands {

// Each landing is a file, so a larger store collects more changed pages for one.
uint64_t ChangedBytesOfWindow(const CommandContext& ctx) {
  constexpr uint64_t kPartOfLimit = 32;
  constexpr uint64_t kLeastBytes = uint64_t{1} << 20;
  constexpr uint64_t kMostBytes = uint64_t{8} << 20;
  constexpr uint64_t kLeastLimitedBytes = uint64_t{64} << 10;
  const eviction::MemoryBudget& budget = ctx.access.keyspace().budget();
  const uint64_t bytes = budget.limited()
                             ? std::clamp(budget.limit() / kPartOfLimit, kLeastBytes, kMostBytes)
                             : kMostBytes;
  const auto limit = static_cast<uint64_t>(ctx.services.config->Integer("cold-collection-limit"));
  return limit == 0 ? bytes : std::clamp(limit, kLeastLimitedBytes, bytes);
}

}  // namespace holdfast::commands
