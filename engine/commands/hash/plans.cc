#include "engine/commands/hash/plans.h"

#include <cstdint>
#include <optional>

#include "engine/commands/hash/access.h"
#include "engine/commands/hash/living_fields.h"
#include "engine/commands/hash/options_first.h"
#include "engine/commands/shared/collections.h"
#include "engine/commands/shared/expire_time.h"
#include "engine/commands/shared/sampling.h"
#include "holdfast/number.h"
#include "memtable/types/field_expiry.h"
#include "memtable/types/field_plans.h"

namespace holdfast::commands {

using memtable::kNoExpiry;
using memtable::NameChange;
using memtable::WhichTree;

namespace {

using FieldNames = std::span<const std::string_view>;

void WantChange(PlanContext& ctx, NameChange change) {
  change.due_ms = ctx.due_ms;
  memtable::WantNameChange(ctx.wants, ctx.view, ctx.order.seed, change);
}

// Returns the arguments behind "FIELDS numfields", or none if the word is missing.
FieldNames NamedFields(const PlanContext& ctx) {
  const auto word = FieldsWordIn(ctx.args, 2);
  return word ? ctx.args.subspan(*word + 2) : FieldNames();
}

// The fields get the time in `argument`, or are erased if it has passed.
void WantExpiry(PlanContext& ctx, NameChange change, std::string_view argument, TimeUnit unit,
                bool relative) {
  const auto value = ParseInteger(argument);
  // An invalid time does not end the plan: HGETEX and HSETEX erase due fields before they refuse
  // it.
  const auto expiry_ms = value ? AbsoluteMs(*value, unit, relative, ctx.now_ms) : std::nullopt;
  if (expiry_ms && *expiry_ms <= ctx.due_ms) {
    change.erases = true;
  } else {
    change.expiry_ms = expiry_ms;
  }
  WantChange(ctx, change);
}

void WantExpireCommand(PlanContext& ctx, TimeUnit unit, bool relative) {
  const OptionsFirst reordered(ctx.args, 3);
  WantExpiry(ctx, {.names = NamedFields(ctx)}, ctx.args[2], unit, relative);
}

// Finds the expiration among the options of HGETEX or HSETEX, and skips the other options.
ExpirationOption ExpirationIn(const PlanContext& ctx, Expiration plain) {
  const FieldNames options = ctx.args.first(FieldsWordIn(ctx.args, 2).value_or(0));
  ExpirationOption option;
  for (size_t i = 2; i < options.size(); ++i) option.Take(options, i, plain);
  return option;
}

// Follows the handler's tries for a field that is not due. Returns true if all of them fail. After
// a miss it goes on for as many tries as a success takes on average, which saves round trips.
bool WantTries(PlanContext& ctx, uint64_t due) {
  const uint64_t size = ctx.view.size();
  memtable::RankedItems fields(ctx.view, ctx.order);
  uint64_t misses = 0;
  for (int i = 0; i < kTriesForLivingField && misses * (size - due) < size; ++i) {
    const uint64_t rank = ctx.random->Below(size);
    if (!ctx.wants.Ranks(WhichTree::kFirst, rank, rank + 1)) {
      ++misses;
    } else if (!memtable::IsDue(fields.At(rank), ctx.due_ms)) {
      return false;
    }
  }
  return misses == 0;
}

}  // namespace

void PlanHGet(PlanContext& ctx) {
  memtable::WantNames(ctx.wants, ctx.order.seed, ctx.args.subspan(2));
}

void PlanHTtl(PlanContext& ctx) {
  memtable::WantNames(ctx.wants, ctx.order.seed, NamedFields(ctx));
}

void PlanHRandField(PlanContext& ctx) {
  const auto count = PlannedCount(ctx);
  if (!count || !memtable::WantDueCount(ctx.wants, ctx.view, ctx.due_ms)) return;
  const uint64_t due = memtable::FieldsDue(ctx.view, ctx.due_ms);
  if (due == 0) return WantPicks(ctx, *count);
  if (due == ctx.view.size()) return;  // The key counts as absent.
  if (ctx.args.size() == 2 && (ctx.random == nullptr || !WantTries(ctx, due))) return;
  if (due > kManyItems) {  // It would take too long to find their ranks under the lock.
    ctx.wants.All();
  } else if (memtable::WantDueFields(ctx.wants, ctx.view, ctx.order.seed, ctx.due_ms, SIZE_MAX)) {
    const LivingFields living(ctx.view, ctx.order, ctx.due_ms);
    WantPicks(ctx, *count, living.size(), [&](uint64_t pick) { return living.RankAmongAll(pick); });
  }
}

void PlanHScan(PlanContext& ctx) { WantScanStep(ctx, WhichTree::kFirst); }

void PlanHSet(PlanContext& ctx) {
  if (ctx.args.size() % 2 != 0) return;
  WantChange(ctx, {.names = ctx.args.subspan(2), .step = 2, .expiry_ms = kNoExpiry});
}

void PlanHIncrBy(PlanContext& ctx) { WantChange(ctx, {.names = ctx.args.subspan(2, 1)}); }

void PlanHDel(PlanContext& ctx) { WantChange(ctx, {.names = ctx.args.subspan(2), .erases = true}); }

void PlanHGetDel(PlanContext& ctx) { WantChange(ctx, {.names = NamedFields(ctx), .erases = true}); }

void PlanHGetEx(PlanContext& ctx) {
  const OptionsFirst reordered(ctx.args, 2);
  const ExpirationOption option = ExpirationIn(ctx, Expiration::kPersist);
  if (option.kind == Expiration::kNone) return PlanHTtl(ctx);
  if (option.kind == Expiration::kPersist) return PlanHPersist(ctx);
  WantExpiry(ctx, {.names = NamedFields(ctx)}, ctx.args[option.number], option.unit(),
             option.relative());
}

void PlanHSetEx(PlanContext& ctx) {
  const OptionsFirst reordered(ctx.args, 2, 2);
  const ExpirationOption option = ExpirationIn(ctx, Expiration::kKeep);
  NameChange change{.names = NamedFields(ctx), .step = 2};
  if (option.number != 0)
    return WantExpiry(ctx, change, ctx.args[option.number], option.unit(), option.relative());
  if (option.kind != Expiration::kKeep) change.expiry_ms = kNoExpiry;
  WantChange(ctx, change);
}

void PlanHExpire(PlanContext& ctx) { WantExpireCommand(ctx, TimeUnit::kSeconds, true); }
void PlanHPExpire(PlanContext& ctx) { WantExpireCommand(ctx, TimeUnit::kMillis, true); }
void PlanHExpireAt(PlanContext& ctx) { WantExpireCommand(ctx, TimeUnit::kSeconds, false); }
void PlanHPExpireAt(PlanContext& ctx) { WantExpireCommand(ctx, TimeUnit::kMillis, false); }

void PlanHPersist(PlanContext& ctx) {
  WantChange(ctx, {.names = NamedFields(ctx), .expiry_ms = kNoExpiry});
}

}  // namespace holdfast::commands
