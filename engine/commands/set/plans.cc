#include "engine/commands/set/plans.h"

#include <algorithm>
#include <cstdint>

#include "engine/commands/set/encoding.h"
#include "engine/commands/shared/sampling.h"
#include "holdfast/number.h"
#include "memtable/types/field_plans.h"

namespace holdfast::commands {
namespace {

// When an intset gets another kind of member, EncodingOfAddition measures all its members.
void WantAddition(PlanContext& ctx, std::span<const std::string_view> members) {
  const bool intset =
      ctx.view.Has(memtable::kAllIntegers) && !ctx.view.Has(memtable::kLargeEncoding);
  const auto is_integer = [](std::string_view member) { return ParseInteger(member).has_value(); };
  if (intset && !std::ranges::all_of(members, is_integer)) {
    ctx.wants.All();
  } else {
    memtable::WantNames(ctx.wants, ctx.order.seed, members);
  }
}

}  // namespace

void PlanSIsMember(PlanContext& ctx) {
  memtable::WantNames(ctx.wants, ctx.order.seed, ctx.args.subspan(2));
}

void PlanSRandMember(PlanContext& ctx) {
  const auto count = PlannedCount(ctx);
  if (count && ctx.args.size() <= 3) WantPicks(ctx, *count);
}

void PlanSScan(PlanContext& ctx) { WantScanStep(ctx, memtable::WhichTree::kFirst); }

void PlanSAdd(PlanContext& ctx) { WantAddition(ctx, ctx.args.subspan(2)); }

void PlanSRem(PlanContext& ctx) {
  memtable::WantNameChange(ctx.wants, ctx.view, ctx.order.seed,
                           {.names = ctx.args.subspan(2), .erases = true});
}

void PlanSMove(PlanContext& ctx) {
  if (ctx.args[ctx.key_argument] != ctx.args[1]) return WantAddition(ctx, ctx.args.subspan(3));
  memtable::WantNames(ctx.wants, ctx.order.seed, ctx.args.subspan(3));
}

void PlanSPop(PlanContext& ctx) {
  const auto count = PlannedCount(ctx);
  if (!count || *count <= 0 || ctx.args.size() > 3) return;
  const uint64_t size = ctx.view.size();
  if (PopLeavesSetInPlace(size, ItemsAnswered(*count, size))) return WantPicks(ctx, *count);
  ctx.wants.All();
}

}  // namespace holdfast::commands
