#include "engine/commands/shared/sampling.h"

#include <algorithm>
#include <unordered_set>
#include <vector>

#include "engine/commands/arguments.h"
#include "engine/commands/shared/collections.h"
#include "engine/commands/shared/scan_arguments.h"
#include "engine/commands/shared/windows.h"
#include "holdfast/number.h"
#include "memtable/tree/tree_window.h"
#include "memtable/types/field_expiry.h"
#include "memtable/types/hashed_items.h"

namespace holdfast::commands {
namespace {

constexpr int64_t kMostPicks = 10'000'000;

// Found in the order of their ranks, and answered in that in which they were drawn.
void AnswerAny(SeededRandom& random, uint64_t count, const RandomItems& items) {
  constexpr uint64_t kAtOnce = 65536;
  struct Pick {
    uint64_t rank;
    size_t drawn;
  };
  std::vector<Pick> picks;
  std::vector<const char*> found;
  for (; count > 0; count -= picks.size()) {
    picks.resize(std::min(count, kAtOnce));
    for (size_t i = 0; i < picks.size(); ++i) picks[i] = {random.Below(items.size), i};
    std::ranges::sort(picks, {}, &Pick::rank);
    found.resize(picks.size());
    for (const Pick& pick : picks) found[pick.drawn] = items.find(pick.rank);
    for (const char* item : found) items.answer(item);
  }
}

}  // namespace

// Floyd's way.
std::vector<uint64_t> PickRanks(SeededRandom& random, uint64_t size, uint64_t count) {
  std::unordered_set<uint64_t> picked;
  for (uint64_t most = size - count; most < size; ++most) {
    const uint64_t rank = random.Below(most + 1);
    picked.insert(picked.contains(rank) ? most : rank);
  }
  std::vector<uint64_t> ranks(picked.begin(), picked.end());
  std::ranges::sort(ranks);
  return ranks;
}

std::optional<Sample> ParseSample(CommandContext& ctx, std::string_view with_word) {
  if (ctx.args.size() == 2) return Sample();
  const auto count = RangedIntegerArgument(ctx, 2, -INT64_MAX, INT64_MAX);
  if (!count) return std::nullopt;
  const bool with_values = ctx.args.size() == 4 && IsToken(ctx.args[3], with_word);
  if (ctx.args.size() > 3 && !with_values) {
    ctx.reply.Error(errors::kSyntax);
    return std::nullopt;
  }
  if (with_values && (*count < -(INT64_MAX / 2) || *count > INT64_MAX / 2)) {
    ctx.reply.Error("ERR value is out of range");
    return std::nullopt;
  }
  return Sample{.count = count, .with_values = with_values};
}

uint64_t ItemsAnswered(int64_t count, uint64_t size) {
  if (size == 0) return 0;
  return count < 0 ? static_cast<uint64_t>(-count) : std::min(static_cast<uint64_t>(count), size);
}

void ReplyRandomItems(CommandContext& ctx, const Sample& sample, const RandomItems& items) {
  const int64_t count = *sample.count;
  if (count < -kMostPicks && items.size > 0)
    return ctx.reply.Error("ERR value is out of range, at most 10000000 random items at once");
  const bool pairs = sample.with_values && ctx.reply.Protocol() > 2;
  const uint64_t answered = ItemsAnswered(count, items.size);
  ctx.reply.Array(sample.with_values && !pairs ? 2 * answered : answered);
  const auto answer = [&](const char* item) {
    if (pairs) ctx.reply.Array(2);
    items.answer(item);
  };
  if (answered == 0) return;
  if (count < 0) return AnswerAny(ctx.random, answered, {items.size, items.find, answer});
  if (answered == items.size) {
    for (uint64_t rank = 0; rank < answered; ++rank) answer(items.find(rank));
  } else {
    for (const uint64_t rank : PickRanks(ctx.random, items.size, answered))
      answer(items.find(rank));
  }
}

std::optional<int64_t> PlannedCount(const PlanContext& ctx) {
  if (ctx.args.size() == 2) return 1;
  const auto count = ParseInteger(ctx.args[2]);
  return count && *count >= -kMostPicks ? count : std::nullopt;
}

void WantPicks(PlanContext& ctx, int64_t count) {
  WantPicks(ctx, count, ctx.view.size(), [](uint64_t pick) { return pick; });
}

void WantPicks(PlanContext& ctx, int64_t count, uint64_t size,
               const std::function<uint64_t(uint64_t pick)>& rank_of) {
  // A sample this dense touches most pages, and drawing it would hold the lock for too long.
  constexpr uint64_t kDenseOneIn = 16;
  const uint64_t picks = ItemsAnswered(count, size);
  if (picks == 0) return;
  if (picks >= size || (picks > kManyItems && picks >= size / kDenseOneIn)) {
    ctx.wants.Ranks(memtable::WhichTree::kFirst, 0, ctx.view.size());
    return;
  }
  if (ctx.random == nullptr) return;
  const auto want = [&](uint64_t pick) {
    const uint64_t rank = rank_of(pick);
    ctx.wants.Ranks(memtable::WhichTree::kFirst, rank, rank + 1);
  };
  if (count > 1) {
    for (const uint64_t pick : PickRanks(*ctx.random, size, picks)) want(pick);
  } else {
    for (uint64_t i = 0; i < picks; ++i) want(ctx.random->Below(size));
  }
}

namespace {

ScanOf ScanOfHashed(const memtable::PageOrder& order) {
  return order.kind.elements == 1 ? ScanOf::kSet : ScanOf::kHash;
}

}  // namespace

void ReplyScanOfItems(CommandContext& ctx, const memtable::CollectionView& items,
                      const memtable::PageOrder& order, uint64_t cursor) {
  // As in Redis, whose answer for an absent key comes before the options are looked at.
  if (items.size() == 0) {
    ctx.reply.Array(2);
    ctx.reply.BulkString("0");
    return ctx.reply.Array(0);
  }
  const auto options = ParseScanOptions(ctx, 3, ScanOfHashed(order));
  if (!options) return;
  const auto answer = [&](ReplySink& reply, const memtable::CollectionView& view) {
    memtable::TreeWindow* window = memtable::WindowOf(view);
    std::vector<const char*> shown;
    const uint64_t next = memtable::ScanHashed(
        view, order, cursor, static_cast<uint64_t>(options->count), [&](const char* item) {
          if (order.kind.expires && memtable::IsDue(item, ctx.access.due_ms())) return;
          if (!options->Matches(memtable::ElementText(memtable::ReadElement(item)).view())) return;
          if (window != nullptr) item = window->Keep({item, memtable::NextItem(item, order.kind)});
          shown.push_back(item);
        });
    reply.Array(2);
    reply.BulkString(IntegerText(static_cast<int64_t>(next)).view());
    const int elements = options->names_only ? 1 : order.kind.elements;
    reply.Array(shown.size() * elements);
    for (const char* item : shown) {
      for (int i = 0; i < elements; ++i, item += memtable::ElementBytes(item))
        ReplyElement(reply, memtable::ReadElement(item));
    }
  };
  NeedsWindow(ctx, items) ? AnswerInWindow(ctx, answer) : answer(ctx.reply, items);
}

// The cursor may lie anywhere in its page, and the item behind the last one gives the next cursor.
void WantScanStep(PlanContext& ctx, memtable::WhichTree which) {
  const auto cursor = ParseCursor(ctx.args[2]);
  if (!cursor) return;
  const auto hash = memtable::HashAtCursor(*cursor);
  const ScanOf subject =
      which == memtable::WhichTree::kSecond ? ScanOf::kSortedSet : ScanOfHashed(ctx.order);
  const auto options = ReadScanOptions(ctx.args.subspan(3), subject);
  if (!hash || !options || !ctx.wants.Key(which, *hash)) return;
  const memtable::Collection& items = *ctx.view.object();
  const memtable::PageTree& tree =
      which == memtable::WhichTree::kFirst ? items.pages : items.second;
  const memtable::PageTree::Place place = tree.FindKey(*hash);
  const uint64_t behind = tree.ItemsBefore(place) + memtable::ItemsOfRun(tree.page(place));
  WantOrUseWindow(ctx, {.first = behind, .end = behind + static_cast<uint64_t>(options->count) + 1},
                  which);
}

}  // namespace holdfast::commands
