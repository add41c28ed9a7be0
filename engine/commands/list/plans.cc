#include "engine/commands/list/plans.h"

#include <algorithm>
#include <cstdint>
#include <optional>

#include "engine/commands/arguments.h"
#include "engine/commands/list/positions.h"
#include "engine/commands/list/search_options.h"
#include "engine/commands/shared/index_range.h"
#include "engine/commands/shared/list_encoding.h"
#include "engine/commands/shared/multi_pop.h"
#include "engine/commands/shared/range_reply.h"
#include "engine/commands/shared/windows.h"
#include "holdfast/number.h"
#include "memtable/types/list_items.h"

namespace holdfast::commands {

using memtable::ListEnd;
using memtable::ListPart;
using memtable::ReadAhead;
using memtable::WhichTree;

namespace {

bool WantElement(PlanContext& ctx, uint64_t position) {
  return ctx.wants.Ranks(WhichTree::kFirst, position, position + 1);
}

// Wants the `count` elements that are nearest to one end.
bool WantEnd(PlanContext& ctx, ListEnd end, uint64_t count, bool read_ahead = false) {
  const uint64_t size = ctx.view.size();
  count = std::min(count, size);
  const bool left = end == ListEnd::kLeft;
  const ReadAhead inward = left ? ReadAhead::kForward : ReadAhead::kBackward;
  return ctx.wants.Ranks(WhichTree::kFirst, left ? 0 : size - count, left ? count : size,
                         read_ahead ? inward : ReadAhead::kNone);
}

ListPart WholeList(const PlanContext& ctx) { return {.end = ctx.view.size()}; }

ListPart LeftAfterPop(const PlanContext& ctx, ListEnd end, uint64_t count) {
  const uint64_t size = ctx.view.size();
  count = std::min(count, size);
  if (end == ListEnd::kLeft) return {.first = count, .end = size};
  return {.end = size - count};
}

void WantPush(PlanContext& ctx, ListEnd end) {
  WantEnd(ctx, end, 1);
  WantForGrowingList(ctx, WholeList(ctx));
}

void WantPopOne(PlanContext& ctx, ListEnd end) {
  WantEnd(ctx, end, 1, true);
  WantForShrunkList(ctx, LeftAfterPop(ctx, end, 1));
}

// To erase a range on the left, the handler also looks at the first element that stays.
void WantPopSeveral(PlanContext& ctx, ListEnd end, uint64_t count) {
  WantEnd(ctx, end, end == ListEnd::kLeft ? count + 1 : count, true);
  WantForShrunkList(ctx, LeftAfterPop(ctx, end, count));
}

void WantPop(PlanContext& ctx, ListEnd end) {
  if (ctx.args.size() == 2) return WantPopOne(ctx, end);
  const auto count = ctx.args.size() == 3 ? ParseInteger(ctx.args[2]) : std::nullopt;
  if (count && *count > 0) WantPopSeveral(ctx, end, static_cast<uint64_t>(*count));
}

// The number of keys is args[first].
void WantMultiPop(PlanContext& ctx, size_t first) {
  if (const auto pop = ParseMultiPop(ctx, "left", "right", first))
    WantPopSeveral(ctx, pop->second ? ListEnd::kRight : ListEnd::kLeft, pop->count);
}

void WantMove(PlanContext& ctx, ListEnd from, ListEnd to) {
  if (ctx.args[1] != ctx.args[2])
    return ctx.key_argument == 1 ? WantPopOne(ctx, from) : WantPush(ctx, to);
  // If the pop empties its page, a push at the same end goes to the next one.
  WantEnd(ctx, from, 2, true);
  WantEnd(ctx, to, 1);
  WantForGrowingList(ctx, LeftAfterPop(ctx, from, 1));
  WantForShrunkList(ctx, LeftAfterPop(ctx, from, 1));
}

std::optional<uint64_t> PositionArgument(const PlanContext& ctx) {
  const auto index = ParseInteger(ctx.args[2]);
  return index ? PositionOf(*index, ctx.view.size()) : std::nullopt;
}

std::optional<IndexRange> RangeArguments(const PlanContext& ctx) {
  const auto start = ParseInteger(ctx.args[2]);
  const auto end = ParseInteger(ctx.args[3]);
  if (!start || !end) return std::nullopt;
  return IndexRangeOf(*start, *end, ctx.view.size());
}

struct ElementSearch {
  std::string_view element;
  ListEnd from = ListEnd::kLeft;
  uint64_t matches = UINT64_MAX;  // The search ends after this many matches or steps.
  uint64_t steps = UINT64_MAX;
};

bool WantEndToSearch(PlanContext& ctx, ListEnd end, uint64_t count) {
  const uint64_t first = end == ListEnd::kLeft ? 0 : ctx.view.size() - count;
  return WantOrUseWindow(ctx, {.first = first, .end = first + count});
}

// Wants the elements that a search passes. The window grows fourfold until it has enough matches,
// so an early match reads little and a late one needs few round trips. Returns the number of
// elements from that end which cover the search, or null if pages are missing or do not fit.
std::optional<uint64_t> WantSearch(PlanContext& ctx, const ElementSearch& search) {
  constexpr uint64_t kFirstWindow = 16;
  constexpr uint64_t kGrowth = 4;
  // The plan compares under the lock, so it leaves longer searches to the handler.
  constexpr uint64_t kLastWindow = uint64_t{1} << 18;
  const uint64_t size = ctx.view.size();
  const uint64_t most = std::min(search.steps, size);
  const bool left = search.from == ListEnd::kLeft;
  const memtable::ElementCode code(search.element);
  uint64_t step = 0;
  uint64_t matches = 0;
  for (uint64_t window = kFirstWindow; window < most && window <= kLastWindow; window *= kGrowth) {
    if (window < search.matches) continue;
    if (!WantEndToSearch(ctx, search.from, window)) return std::nullopt;
    memtable::ListWalk walk(ctx.view, left ? step : size - 1 - step,
                            left ? ListEnd::kRight : ListEnd::kLeft);
    for (; step < window; ++step) {
      if (code.IsAt(walk.Next()) && ++matches == search.matches) return step + 1;
    }
  }
  return WantEndToSearch(ctx, search.from, most) ? std::optional(most) : std::nullopt;
}

uint64_t Magnitude(int64_t value) {
  const auto bits = static_cast<uint64_t>(value);
  return value < 0 ? 0 - bits : bits;
}

}  // namespace

void PlanLPush(PlanContext& ctx) { WantPush(ctx, ListEnd::kLeft); }
void PlanRPush(PlanContext& ctx) { WantPush(ctx, ListEnd::kRight); }

void PlanLPop(PlanContext& ctx) { WantPop(ctx, ListEnd::kLeft); }
void PlanRPop(PlanContext& ctx) { WantPop(ctx, ListEnd::kRight); }
void PlanBLPop(PlanContext& ctx) { WantPopOne(ctx, ListEnd::kLeft); }
void PlanBRPop(PlanContext& ctx) { WantPopOne(ctx, ListEnd::kRight); }
void PlanLMPop(PlanContext& ctx) { WantMultiPop(ctx, 1); }
void PlanBLMPop(PlanContext& ctx) { WantMultiPop(ctx, 2); }

void PlanLMove(PlanContext& ctx) {
  const auto from = ParseEnd(ctx.args[3]);
  const auto to = ParseEnd(ctx.args[4]);
  if (from && to) WantMove(ctx, *from, *to);
}

void PlanRPopLPush(PlanContext& ctx) { WantMove(ctx, ListEnd::kRight, ListEnd::kLeft); }

void PlanLIndex(PlanContext& ctx) {
  if (const auto position = PositionArgument(ctx)) WantElement(ctx, *position);
}

void PlanLRange(PlanContext& ctx) {
  if (const auto range = RangeArguments(ctx))
    WantRangeToAnswer(ctx, {.first = range->first, .end = range->first + range->count});
}

void PlanLSet(PlanContext& ctx) {
  const auto position = PositionArgument(ctx);
  if (!position) return;
  ListPart kept = WholeList(ctx);
  WantForGrowingList(ctx, kept);
  if (WantElement(ctx, *position))
    kept.erased_bytes = memtable::ElementBytes(memtable::SpotAt(ctx.view, *position).item());
  WantForShrunkList(ctx, kept);
}

void PlanLTrim(PlanContext& ctx) {
  const uint64_t size = ctx.view.size();
  const auto kept = RangeArguments(ctx);
  if (!kept || kept->count == 0 || kept->count == size) return;
  const uint64_t end = kept->first + kept->count;
  if (kept->first > 0) WantElement(ctx, kept->first);
  if (end < size) WantElement(ctx, end - 1);
  WantForShrunkList(ctx, {.first = kept->first, .end = end});
}

void PlanLPos(PlanContext& ctx) {
  const auto options = ParseListSearchOptions(ctx.args.subspan(3));
  if (!options) return;
  ElementSearch search{.element = ctx.args[2],
                       .from = options->rank > 0 ? ListEnd::kLeft : ListEnd::kRight};
  if (options->count != 0)
    search.matches = Magnitude(options->rank) - 1 + Magnitude(options->count.value_or(1));
  if (options->most_steps != 0) search.steps = Magnitude(options->most_steps);
  WantSearch(ctx, search);
}

void PlanLInsert(PlanContext& ctx) {
  const bool after = IsToken(ctx.args[2], "after");
  if (!after && !IsToken(ctx.args[2], "before")) return;
  const auto passed = WantSearch(ctx, {.element = ctx.args[3], .matches = 1});
  if (passed && after) WantElement(ctx, *passed);
  WantForGrowingList(ctx, WholeList(ctx));
}

void PlanLRem(PlanContext& ctx) {
  const auto count = ParseInteger(ctx.args[2]);
  if (!count) return;
  const ElementSearch search{.element = ctx.args[3],
                             .from = *count < 0 ? ListEnd::kRight : ListEnd::kLeft,
                             .matches = *count == 0 ? UINT64_MAX : Magnitude(*count)};
  const auto passed = WantSearch(ctx, search);
  if (!passed || *passed == ctx.view.size()) return;
  const uint64_t bytes = search.matches * memtable::ElementCode(search.element).size();
  WantForShrunkList(
      ctx, {.end = ctx.view.size(), .erased_items = search.matches, .erased_bytes = bytes});
}

}  // namespace holdfast::commands
