// Decides how large a Bloom filter may become, and whether there is memory for the pages that a
// command touches. If not, the command works in a window (engine/commands/shared/windows.h).
//
// These functions are called under the lock of the key's shard. None of them sends a reply.
#pragma once

#include <cstdint>
#include <string_view>

#include "engine/commands/context.h"
#include "engine/commands/spec/plan_context.h"
#include "memtable/bloom/header.h"
#include "memtable/tree/collection.h"

namespace holdfast::commands {

inline constexpr std::string_view kFilterNotFound = "ERR not found";

// A filter takes room only as it is filled, so its full size is checked beforehand.
struct FilterLimit {
  uint64_t bytes;
  std::string_view error;
};
// Parameters do not limit a replay.
FilterLimit LimitOfFilters(const CommandContext& ctx);

// Returns true if the header is in memory and the pages of so many items fit. The plan then asks
// for them.
bool MayWantItems(PlanContext& plan, uint64_t items);

// Whether so many new items would make the filter add a layer.
bool MayGrow(const memtable::bloom::Header& header, uint64_t items);

// These two say whether a change is made in a window. That is also so without cold pages, if the
// pages that replace zero pages might not fit.
bool AddsItemsInWindow(const CommandContext& ctx, const memtable::CollectionView& filter,
                       uint64_t items);
bool LoadsChunkInWindow(const CommandContext& ctx, const memtable::CollectionView& filter,
                        uint64_t bytes);

}  // namespace holdfast::commands
