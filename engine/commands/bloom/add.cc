// BF.RESERVE, BF.ADD, BF.MADD and BF.INSERT. A creation is logged as BF.LOADCHUNK of the header, so
// that a replay depends on no parameter. Only the items that have changed the filter are logged.
#include <algorithm>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "engine/commands/bloom/handlers.h"
#include "engine/commands/bloom/requests.h"
#include "engine/commands/bloom/room.h"
#include "engine/commands/shared/collections.h"
#include "engine/commands/shared/long_change.h"
#include "holdfast/check.h"
#include "memtable/bloom/filter.h"
#include "memtable/tree/tree_window.h"

namespace holdfast::commands {
namespace {

namespace bloom = memtable::bloom;
using keyspace::CollectionChange;
using memtable::ValueType;
using Items = std::span<const std::string_view>;

enum class ItemOutcome : uint8_t {
  kPresent,
  kAdded,
  kFull,
  kTooLarge,
  kEmptyLayer,  // The next layer would have a capacity or an error rate of 0. Redis fails too.
  kCannotGrow,
};

bool NextLayerIsEmpty(const bloom::Header& header) {
  const bloom::Layer last = header.last_layer();
  return last.capacity == 0 || header.expansion() == 0 || last.error_rate / 2 == 0;
}

// `change` is a CollectionChange or a CopyChange.
template <typename Change>
ItemOutcome AddItem(Change& change, std::string_view item, uint64_t most_bytes) {
  const bloom::Filter filter(change.view());
  bloom::Insertion insertion(filter.Hash(item));
  if (!insertion.IsNeeded(filter)) return ItemOutcome::kPresent;
  const bloom::Header& header = filter.header();
  if (header.items() == bloom::kMostItems) return ItemOutcome::kCannotGrow;
  if (const bloom::Layer last = header.last_layer(); last.items >= last.capacity) [[unlikely]] {
    if (header.Has(bloom::kNonScaling)) return ItemOutcome::kFull;
    const std::optional<bloom::Layer> next = header.NextLayer();
    if (!next)
      return NextLayerIsEmpty(header) ? ItemOutcome::kEmptyLayer : ItemOutcome::kCannotGrow;
    if (change.view().size() + bloom::Header::kLayerBytes + next->bytes > most_bytes)
      return ItemOutcome::kTooLarge;
    bloom::AppendLayer(change.Edit(), *next);
  }
  insertion.Apply(change.Edit());
  return ItemOutcome::kAdded;
}

// As in Redis, a full filter ends the command, and other errors concern only their item.
template <typename Change>
std::vector<ItemOutcome> AddEachItem(Change& change, Items items, uint64_t most_bytes) {
  std::vector<ItemOutcome> outcomes;
  outcomes.reserve(items.size());
  for (const std::string_view item : items) {
    memtable::SlideWindow(change.view());
    outcomes.push_back(AddItem(change, item, most_bytes));
    if (outcomes.back() == ItemOutcome::kFull) break;
  }
  return outcomes;
}

// Redis logs and replicates a command even if it has refused an item. A replay therefore does not
// report the errors that Redis has had too.
void ReplyOutcome(CommandContext& ctx, ItemOutcome outcome, const FilterLimit& limit) {
  if (outcome == ItemOutcome::kTooLarge) return ctx.reply.Error(limit.error);
  const bool replaying = ctx.access.replaying();
  if (outcome == ItemOutcome::kCannotGrow || (outcome == ItemOutcome::kEmptyLayer && !replaying))
    return ctx.reply.Error("ERR problem inserting into filter");
  if (outcome == ItemOutcome::kFull && !replaying)
    return ctx.reply.Error("ERR non scaling filter is full");
  ctx.reply.Boolean(outcome == ItemOutcome::kAdded);
}

void LogAddedItems(const CommandContext& ctx, Items items, std::span<const ItemOutcome> outcomes) {
  HF_CHECK(outcomes.size() <= items.size());
  const auto added = static_cast<size_t>(std::ranges::count(outcomes, ItemOutcome::kAdded));
  if (added == 0 || ctx.access.log() == nullptr) return;
  if (items.size() == 1) return ctx.LogEffect({"BF.ADD", ctx.args[1], items[0]});
  std::vector<std::string_view> command;
  command.reserve(2 + added);
  command.assign({"BF.MADD", ctx.args[1]});
  for (size_t i = 0; i < outcomes.size(); ++i) {
    if (outcomes[i] == ItemOutcome::kAdded) command.push_back(items[i]);
  }
  ctx.LogEffect(command);
}

// Returns false after replying with the error.
bool CreateFilter(CommandContext& ctx, CollectionChange& change, bloom::Settings settings) {
  if (settings.error_rate == 0) settings.error_rate = DefaultFilterErrorRate(*ctx.services.config);
  const std::optional<std::string> header = bloom::NewHeader(settings);
  const FilterLimit limit = LimitOfFilters(ctx);
  if (!header || bloom::Header(*header).FilterBytes() > limit.bytes) {
    ctx.reply.Error(header ? limit.error : "ERR could not create filter");
    return false;
  }
  bloom::Create(change.Edit(), bloom::Header(*header));
  ctx.LogEffect({"BF.LOADCHUNK", ctx.args[1], "1", *header});
  return true;
}

// `settings` is null if a new filter gets the defaults.
struct FilterAddition {
  Items items;
  bool replies_with_array = true;
  bool creates = true;
  const bloom::Settings* settings = nullptr;
};

void FinishAddition(CommandContext& ctx, const FilterAddition& addition, const FilterLimit& limit,
                    std::span<const ItemOutcome> outcomes) {
  LogAddedItems(ctx, addition.items, outcomes);
  if (addition.replies_with_array) ctx.reply.Array(outcomes.size());
  for (const ItemOutcome outcome : outcomes) ReplyOutcome(ctx, outcome, limit);
}

void AddToFilter(CommandContext& ctx, const FilterAddition& addition) {
  memtable::Entry* entry = ctx.access.ForWrite(ctx.keys[0]);
  if (!IsTypeOrAbsent(ctx, entry, ValueType::kBloom)) return;
  if (entry == nullptr && !addition.creates) return ctx.reply.Error(kFilterNotFound);
  CollectionChange change(ctx.access, ctx.keys[0], entry, ValueType::kBloom);
  const FilterLimit limit = LimitOfFilters(ctx);
  const Items items = addition.items;
  if (entry == nullptr) {
    const bloom::Settings settings = addition.settings != nullptr
                                         ? *addition.settings
                                         : DefaultFilterSettings(*ctx.services.config);
    if (!CreateFilter(ctx, change, settings)) return;
  } else if (AddsItemsInWindow(ctx, change.view(), items.size())) {
    const auto outcomes = ChangeInWindow(
        ctx, change, [&](CopyChange& copy) { return AddEachItem(copy, items, limit.bytes); });
    if (outcomes != nullptr) FinishAddition(ctx, addition, limit, *outcomes);
    return;
  }
  if (items.size() > 1)
    return FinishAddition(ctx, addition, limit, AddEachItem(change, items, limit.bytes));
  const ItemOutcome outcome = AddItem(change, items[0], limit.bytes);
  FinishAddition(ctx, addition, limit, {&outcome, 1});
}

// A new layer is appended behind the last page.
void WantToAddItems(PlanContext& plan, Items items) {
  if (!MayWantItems(plan, items.size())) return;
  if (MayGrow(bloom::HeaderOf(plan.view), items.size()))
    plan.wants.Ranks(memtable::WhichTree::kFirst, plan.view.size() - 1, plan.view.size());
  for (const std::string_view item : items) bloom::WantToInsert(plan.wants, plan.view, item);
}

}  // namespace

void BfReserve(CommandContext& ctx) {
  const auto settings = ParseReserve(ctx);
  if (!settings) return;
  const memtable::Entry* entry = ctx.access.ForWrite(ctx.keys[0]);
  if (!IsTypeOrAbsent(ctx, entry, ValueType::kBloom)) return;
  if (entry != nullptr) return ctx.reply.Error("ERR item exists");
  CollectionChange change(ctx.access, ctx.keys[0], nullptr, ValueType::kBloom);
  if (CreateFilter(ctx, change, *settings)) ctx.reply.Ok();
}

void BfAdd(CommandContext& ctx) {
  AddToFilter(ctx, {.items = ctx.args.subspan(2), .replies_with_array = false});
}

void BfMadd(CommandContext& ctx) { AddToFilter(ctx, {.items = ctx.args.subspan(2)}); }

void BfInsert(CommandContext& ctx) {
  const auto request = ParseInsert(ctx, /*any_capacity=*/ctx.access.replaying());
  if (!request) return;
  AddToFilter(
      ctx, {.items = request->items, .creates = request->creates, .settings = &request->settings});
}

void PlanBfAdd(PlanContext& plan) { WantToAddItems(plan, plan.args.subspan(2)); }

void PlanBfInsert(PlanContext& plan) {
  if (const auto request = ParseInsert(plan, /*any_capacity=*/true))
    WantToAddItems(plan, request->items);
}

}  // namespace holdfast::commands
