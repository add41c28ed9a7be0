#include "engine/commands/sorted_set/plans.h"

#include "engine/commands/shared/multi_pop.h"
#include "engine/commands/shared/range_reply.h"
#include "engine/commands/shared/sampling.h"
#include "engine/commands/shared/windows.h"
#include "engine/commands/sorted_set/add_request.h"
#include "engine/commands/sorted_set/range_request.h"
#include "engine/commands/sorted_set/wants.h"
#include "holdfast/number.h"

namespace holdfast::commands {

using memtable::PositionRange;
using memtable::ReadAhead;
using sorted_set::AddOptions;
using sorted_set::Range;
using sorted_set::RangeOf;
using sorted_set::RangeOptions;
using sorted_set::WantBound;
using sorted_set::WantName;
using sorted_set::WantPop;

namespace {

void PlanAdd(PlanContext& plan, const AddOptions& named) {
  const auto options = ParseAddOptions(plan, named);
  if (!options) return;
  const auto scores = sorted_set::ParseScores(plan, options->first);
  if (scores) WantAdditions(plan, *options, *scores, options->first + 1, 2);
}

// Returns whether the range can be turned into ranks. Both ends are asked for in the same round.
bool WantEnds(PlanContext& plan, const Range& range) {
  if (!range.from) return true;
  const bool has_first = WantBound(plan, *range.from).has_value();
  return WantBound(plan, range.to).has_value() && has_first;
}

// The range begins at args[first], and its options follow it.
void PlanRange(PlanContext& plan, const RangeOptions& named, size_t first = 2,
               bool stores = false) {
  // A client that reads this many members at once is likely to be walking through the set. For a
  // shorter range, reading ahead would mostly evict pages that are more useful.
  constexpr uint64_t kLongRange = 100;
  const auto options = ParseRangeOptions(plan, named, first + 2, stores);
  if (!options) return;
  const auto range = ParseRange(plan, *options->of, first, *options->backwards);
  if (!range || !WantEnds(plan, *range)) return;
  const PositionRange chosen = Chosen(*range, *options, plan.view);
  const ReadAhead onward = *options->backwards ? ReadAhead::kBackward : ReadAhead::kForward;
  const ReadAhead ahead = chosen.size() >= kLongRange ? onward : ReadAhead::kNone;
  if (stores) {
    sorted_set::WantRange(plan, chosen, ahead);
  } else {
    WantRangeToAnswer(plan, {.first = chosen.first, .end = chosen.end}, ahead);
  }
}

void PlanCount(PlanContext& plan, RangeOf of) {
  if (const auto range = ParseRange(plan, of, 2, false)) WantEnds(plan, *range);
}

// Otherwise the erasure is left to a window. The name of each member may lie in another page.
bool ErasureFits(PlanContext& plan, const PositionRange& range) {
  const uint64_t size = plan.view.size();
  if (range.size() == 0 || range.size() == size) return true;
  const bool is_long =
      memtable::ColdBytesExceed(plan.view.object()->pages, {.first = range.first, .end = range.end},
                                plan.most_searched_bytes);
  const bool needs_all = is_long || memtable::ErasingRemakesMembers(range.size(), size);
  return FitOrUseWindow(plan, needs_all ? UINT64_MAX : range.size());
}

void PlanRemoveRange(PlanContext& plan, RangeOf of) {
  const auto range = ParseRange(plan, of, 2, false);
  if (!range || !WantEnds(plan, *range)) return;
  const PositionRange erased = Positions(*range, plan.view);
  if (ErasureFits(plan, erased)) sorted_set::WantErasure(plan, erased);
}

void PlanPop(PlanContext& plan, bool highest) {
  if (plan.args.size() > 3) return;
  const auto count = ParseInteger(plan.args.size() == 3 ? plan.args[2] : "1");
  if (!count || *count <= 0) return;
  // The batches in which workers take their jobs are not worth a window.
  constexpr uint64_t kUsualBatch = 256;
  const uint64_t size = plan.view.size();
  const uint64_t popped = std::min(static_cast<uint64_t>(*count), size);
  const PositionRange range{.first = highest ? size - popped : 0, .end = highest ? size : popped};
  if (popped <= kUsualBatch || ErasureFits(plan, range)) return WantPop(plan, popped, highest);
  sorted_set::WantRange(plan, range);  // The reply is made of these pages.
}

// The number of keys is args[first].
void PlanMultiPop(PlanContext& plan, size_t first) {
  if (const auto pop = ParseMultiPop(plan, "min", "max", first))
    WantPop(plan, pop->count, pop->second);
}

}  // namespace

void PlanZAdd(PlanContext& plan) { PlanAdd(plan, {}); }
void PlanZIncrBy(PlanContext& plan) { PlanAdd(plan, {.increments = true}); }
void PlanZRem(PlanContext& plan) { sorted_set::WantRemovals(plan, plan.args.subspan(2)); }

void PlanZScore(PlanContext& plan) {
  for (const std::string_view member : plan.args.subspan(2)) WantName(plan, member);
}

void PlanZRank(PlanContext& plan) {
  const std::string_view member = plan.args[2];
  if (plan.args.size() > 4 || (plan.args.size() == 4 && !IsToken(plan.args[3], "withscore")))
    return;
  if (!WantName(plan, member)) return;
  if (const auto score = memtable::ScoreOf(plan.view, plan.order.seed, member))
    WantBound(plan, {.score = score, .member = member});
}

void PlanZCount(PlanContext& plan) { PlanCount(plan, RangeOf::kScores); }
void PlanZLexCount(PlanContext& plan) { PlanCount(plan, RangeOf::kTexts); }

void PlanZRange(PlanContext& plan) { PlanRange(plan, {}); }
void PlanZRevRange(PlanContext& plan) {
  PlanRange(plan, {.of = RangeOf::kPositions, .backwards = true});
}
void PlanZRangeByScore(PlanContext& plan) {
  PlanRange(plan, {.of = RangeOf::kScores, .backwards = false});
}
void PlanZRevRangeByScore(PlanContext& plan) {
  PlanRange(plan, {.of = RangeOf::kScores, .backwards = true});
}
void PlanZRangeByLex(PlanContext& plan) {
  PlanRange(plan, {.of = RangeOf::kTexts, .backwards = false});
}
void PlanZRevRangeByLex(PlanContext& plan) {
  PlanRange(plan, {.of = RangeOf::kTexts, .backwards = true});
}

// The target is only overwritten, but it may also be the source.
void PlanZRangeStore(PlanContext& plan) {
  if (plan.args[plan.key_argument] == plan.args[2]) PlanRange(plan, {}, 3, true);
}

void PlanZRemRangeByRank(PlanContext& plan) { PlanRemoveRange(plan, RangeOf::kPositions); }
void PlanZRemRangeByScore(PlanContext& plan) { PlanRemoveRange(plan, RangeOf::kScores); }
void PlanZRemRangeByLex(PlanContext& plan) { PlanRemoveRange(plan, RangeOf::kTexts); }

void PlanZPopMin(PlanContext& plan) { PlanPop(plan, false); }
void PlanZPopMax(PlanContext& plan) { PlanPop(plan, true); }
void PlanBZPopMin(PlanContext& plan) { WantPop(plan, 1, false); }
void PlanBZPopMax(PlanContext& plan) { WantPop(plan, 1, true); }

void PlanZMPop(PlanContext& plan) { PlanMultiPop(plan, 1); }
void PlanBZMPop(PlanContext& plan) { PlanMultiPop(plan, 2); }

void PlanZRandMember(PlanContext& plan) {
  if (const auto count = PlannedCount(plan)) WantPicks(plan, *count);
}

void PlanZScan(PlanContext& plan) { WantScanStep(plan, memtable::WhichTree::kSecond); }

}  // namespace holdfast::commands
