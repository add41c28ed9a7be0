#include "engine/commands/geo/plans.h"

#include <algorithm>
#include <vector>

#include "engine/commands/geo/cover.h"
#include "engine/commands/geo/place_arguments.h"
#include "engine/commands/geo/search.h"
#include "engine/commands/shared/windows.h"
#include "engine/commands/sorted_set/wants.h"

namespace holdfast::commands {

using geo::SearchForm;
using memtable::PositionRange;
using sorted_set::WantBound;
using sorted_set::WantName;
using sorted_set::WantRange;

namespace {

// A search with ANY stops once it has found enough, so the cells are read in windows that double.
// Each window is a multiple of the step by which the handler goes.
void WantUntilFound(PlanContext& plan, std::span<const PositionRange> cells,
                    const geo::SearchRequest& request) {
  std::vector<geo::FoundMember> found;
  uint64_t width = geo::kSearchStep;
  for (const PositionRange& cell : cells) {
    for (uint64_t at = cell.first; at < cell.end;) {
      const PositionRange window{.first = at, .end = std::min(cell.end, at + width)};
      if (!WantOrUseWindow(plan, {.first = window.first, .end = window.end})) return;
      if (!geo::FindIn(plan.view, window, request.shape, request.count, found)) return;
      if (window.size() == width) width *= 2;
      at = window.end;
    }
  }
}

// The cells share the room.
void WantCells(PlanContext& plan, std::span<const PositionRange> cells) {
  plan.in_window = std::ranges::any_of(cells, [&](const PositionRange& cell) {
    return memtable::ColdBytesExceed(plan.view.object()->pages,
                                     {.first = cell.first, .end = cell.end},
                                     plan.most_searched_bytes / cells.size());
  });
  if (plan.in_window) return;
  for (const PositionRange& cell : cells) WantRange(plan, cell);
}

void PlanSearch(PlanContext& plan, SearchForm form) {
  // A target is only overwritten, but it may also be the source.
  if (plan.args[plan.key_argument] != plan.args[form == SearchForm::kSearchStore ? 2 : 1]) return;
  const auto request =
      geo::ReadSearch(plan, form, [&](std::string_view member) -> std::optional<double> {
        if (!WantName(plan, member)) return std::nullopt;
        return memtable::ScoreOf(plan.view, plan.order.seed, member);
      });
  if (!request) return;
  const std::vector<geo::Range> around = geo::ScoresAround(request->shape);
  std::vector<PositionRange> cells;
  for (const geo::Range& scores : around) {
    const auto first = WantBound(plan, {.score = scores.min});
    const auto end = WantBound(plan, {.score = scores.max});
    if (!first || !end) continue;
    cells.push_back({.first = *first, .end = *end});
  }
  if (cells.size() < around.size()) return;
  request->any ? WantUntilFound(plan, cells, *request) : WantCells(plan, cells);
}

}  // namespace

void PlanGeoAdd(PlanContext& plan) {
  const auto places = geo::ParseAddedPlaces(plan);
  if (!places) return;
  sorted_set::WantAdditions(plan,
                            {.only_new = places->only_new, .only_existing = places->only_existing},
                            places->scores, places->first + 2, 3);
}

void PlanGeoPos(PlanContext& plan) {
  for (const std::string_view member : plan.args.subspan(2)) WantName(plan, member);
}

void PlanGeoDist(PlanContext& plan) {
  if (plan.args.size() > 5 || (plan.args.size() == 5 && !geo::UnitArgument(plan, 4))) return;
  WantName(plan, plan.args[2]);
  WantName(plan, plan.args[3]);
}

void PlanGeoRadius(PlanContext& plan) { PlanSearch(plan, SearchForm::kRadius); }
void PlanGeoRadiusRo(PlanContext& plan) { PlanSearch(plan, SearchForm::kRadiusReadOnly); }
void PlanGeoRadiusByMember(PlanContext& plan) { PlanSearch(plan, SearchForm::kByMember); }
void PlanGeoRadiusByMemberRo(PlanContext& plan) { PlanSearch(plan, SearchForm::kByMemberReadOnly); }
void PlanGeoSearch(PlanContext& plan) { PlanSearch(plan, SearchForm::kSearch); }
void PlanGeoSearchStore(PlanContext& plan) { PlanSearch(plan, SearchForm::kSearchStore); }

}  // namespace holdfast::commands
