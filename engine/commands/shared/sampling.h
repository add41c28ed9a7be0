// Writes replies with some of a collection's items, for HRANDFIELD, SRANDMEMBER and ZRANDMEMBER
// with a count, and for HSCAN and SSCAN. The parts that their plans share are here too.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>
#include <vector>

#include "engine/commands/context.h"
#include "engine/commands/spec/plan_context.h"
#include "memtable/tree/collection.h"

namespace holdfast::commands {

// `count` different ranks below `size`, ascending.
std::vector<uint64_t> PickRanks(SeededRandom& random, uint64_t size, uint64_t count);

// [count [WITH...]] from args[2] on, the second word only with a count.
struct Sample {
  std::optional<int64_t> count;
  bool with_values = false;
};
std::optional<Sample> ParseSample(CommandContext& ctx, std::string_view with_word);

// So many of `size` items are answered.
uint64_t ItemsAnswered(int64_t count, uint64_t size);

// Items that stay where they are: found by their ranks, and answered as one element, or two if the
// sample is with values.
struct RandomItems {
  uint64_t size;
  std::function<const char*(uint64_t rank)> find;  // quick if ranks ascend
  std::function<void(const char* item)> answer;
};
// `count` of them, each another one; of a negative count any, also more than there are: up to ten
// million, where Redis goes on until its memory ends.
void ReplyRandomItems(CommandContext& ctx, const Sample& sample, const RandomItems& items);

// Returns the count in args[2], or 1 if the command has none: a single pick is drawn like a sample
// of one. Returns null if the count is invalid.
std::optional<int64_t> PlannedCount(const PlanContext& ctx);
// Wants the pages of the first tree with the items that ReplyRandomItems is going to draw for this
// count. It wants nothing if the handler's generator is not known yet.
void WantPicks(PlanContext& ctx, int64_t count);
// The same for a sample of only `size` of the items. `rank_of` gives a pick's rank among all items.
void WantPicks(PlanContext& ctx, int64_t count, uint64_t size,
               const std::function<uint64_t(uint64_t pick)>& rank_of);

// A step of a scan of a hash or set: options from args[3] on, next cursor, items.
void ReplyScanOfItems(CommandContext& ctx, const memtable::CollectionView& items,
                      const memtable::PageOrder& order, uint64_t cursor);
// Wants the pages that the step in the arguments reads from a tree that is in the order of hashes.
void WantScanStep(PlanContext& ctx, memtable::WhichTree which);

}  // namespace holdfast::commands
