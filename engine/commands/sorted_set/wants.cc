#include "engine/commands/sorted_set/wants.h"

#include <algorithm>
#include <cmath>
#include <vector>

#include "memtable/run.h"
#include "memtable/types/bound_wants.h"

namespace holdfast::commands::sorted_set {

using memtable::PageTree;
using memtable::PositionRange;
using memtable::ReadAhead;
using memtable::ScoredName;
using memtable::SortedBound;
using memtable::WhichTree;

namespace {

const PageTree& ByScore(const PlanContext& plan) { return plan.view.object()->pages; }
const PageTree& ByName(const PlanContext& plan) { return plan.view.object()->second; }

uint64_t HashOf(const PlanContext& plan, std::string_view member) {
  return memtable::ElementCode(member).Hash(plan.order.seed);
}

uint64_t HashOf(const PlanContext& plan, const ScoredName& member) {
  return memtable::HashOfElement(plan.order.seed, member.member());
}

// Wants the page of the first tree in which the bound lies.
bool WantPageAt(PlanContext& plan, const SortedBound& bound) {
  return memtable::WantPageOfBound(plan.wants, WhichTree::kFirst, ByScore(plan), bound);
}

double ScoreAtRank(const PlanContext& plan, uint64_t rank) {
  double score = 0;
  memtable::ForEachIn(plan.view, {.first = rank, .end = rank + 1}, false,
                      [&score](const ScoredName& member) { score = member.score; });
  return score;
}

// PutScore and EraseMember search for this bound.
SortedBound BoundBehind(std::string_view member, double score) {
  return {.score = score, .member = member, .behind = true};
}

// When a page loses its first member, a part of its range can pass to the page before it. When the
// first page of all becomes empty, its range passes to the next one. A later member of the same
// command may be inserted there. When any page becomes empty, the search for such a member may have
// to look into the next page, whose fence need not tell it from that member. The page of the moved
// member is in memory.
void WantHeirsOfMoved(PlanContext& plan, const SortedBound& moved, size_t members) {
  const memtable::SortedSpot spot = memtable::FindBound(ByScore(plan), moved);
  if (spot.before != 1) return;
  const uint64_t first = ByScore(plan).ItemsBefore(spot.place);
  const uint64_t end = first + memtable::ItemsOfRun(spot.run);
  const bool may_empty = end - first <= members;
  WantRange(plan, {.first = first == 0 ? 0 : first - 1, .end = may_empty ? end + 1 : end});
}

void WantAddition(PlanContext& plan, const AddOptions& options, std::string_view member,
                  double score, size_t members) {
  if (!WantName(plan, member)) {
    // The page of the new score is likely to be needed, and asking for it now saves a round trip.
    if (!options.increments) WantPageAt(plan, BoundBehind(member, score));
    return;
  }
  if (!ByScore(plan).HasColdParts()) return;
  const Addition addition =
      AdditionOf(options, memtable::ScoreOf(plan.view, plan.order.seed, member), score);
  if (std::isnan(addition.score) || !addition.Changes()) return;
  WantPageAt(plan, BoundBehind(member, addition.score));
  if (!addition.old) return;
  const SortedBound old = BoundBehind(member, *addition.old);
  if (WantPageAt(plan, old) && members > 1) WantHeirsOfMoved(plan, old, members);
}

// The range of a page of names that becomes empty passes to a neighbour, where a later member of
// the same command is then looked for. That happens only to a member that is absent by then, so it
// shares its page with another argument. The pages of all members are in memory.
void WantHeirsOfNames(PlanContext& plan, std::span<const std::string_view> members) {
  const PageTree& names = ByName(plan);
  struct Page {
    uint64_t first;
    uint64_t items;
    auto operator<=>(const Page&) const = default;
  };
  std::vector<Page> pages;
  for (const std::string_view member : members) {
    const PageTree::Place place = names.FindKey(HashOf(plan, member));
    const uint64_t items = memtable::ItemsOfRun(names.page(place));
    if (items < members.size()) pages.push_back({names.ItemsBefore(place), items});
  }
  std::ranges::sort(pages);
  const auto arguments_in = [&](const Page& page) {
    return std::ranges::equal_range(pages, page).size();
  };
  if (std::ranges::none_of(pages, [&](const Page& one) { return arguments_in(one) > one.items; }))
    return;
  for (const Page& page : pages) {
    if (arguments_in(page) < page.items) continue;
    plan.wants.Ranks(WhichTree::kSecond, page.first == 0 ? 0 : page.first - 1,
                     page.first + page.items + 1);
  }
}

// The names of a queue's members lie in random pages, so each pop would wait for a read of its own.
// Instead, about one pop in 16 also asks for the names of the members that follow it in memory. The
// hash of the outermost member decides which pops do so, so that every try of a plan agrees.
void WantNamesAhead(PlanContext& plan, bool highest) {
  constexpr uint64_t kOneIn = 16;
  constexpr size_t kMostMembers = 48;
  constexpr size_t kMostBytes = size_t{64} << 10;
  constexpr memtable::ItemKind kKind = memtable::KindOf(memtable::ValueType::kSortedSet);
  const PageTree& pages = ByScore(plan);
  PageTree::Place place = highest ? pages.Last() : pages.First();
  const std::string_view end_page = pages.page(place);
  const char* outermost =
      memtable::ItemAt(end_page, kKind, highest ? memtable::ItemsOfRun(end_page) - 1 : 0);
  if (HashOf(plan, ScoredName::Of(outermost)) % kOneIn != 0) return;
  std::vector<const char*> items;
  size_t bytes = 0;
  do {
    const std::string_view page = pages.page(place);
    bytes += page.size();
    if (bytes > kMostBytes) break;
    const auto before = std::ssize(items);
    for (const char* item : memtable::ItemsIn(page, kKind)) items.push_back(item);
    if (highest) std::reverse(items.begin() + before, items.end());
  } while (items.size() < kMostMembers &&
           (highest ? pages.PreviousInMemory(place) : pages.NextInMemory(place)));
  items.resize(std::min(items.size(), kMostMembers));
  for (const char* item : items)
    plan.wants.Key(WhichTree::kSecond, HashOf(plan, ScoredName::Of(item)));
}

}  // namespace

bool WantName(PlanContext& plan, std::string_view member) {
  return !ByName(plan).HasColdParts() || plan.wants.Key(WhichTree::kSecond, HashOf(plan, member));
}

std::optional<uint64_t> WantBound(PlanContext& plan, const SortedBound& bound) {
  if (IsOutermost(bound)) return memtable::ItemsBefore(plan.view, bound);
  if (bound.score) {
    if (!WantPageAt(plan, bound)) return std::nullopt;
    return memtable::ItemsBefore(plan.view, bound);
  }
  // For a text, ItemsBefore first looks at both ends to see whether all scores are equal.
  const uint64_t size = plan.view.size();
  const bool has_first = WantRange(plan, {.first = 0, .end = 1});
  if (!WantRange(plan, {.first = size - 1, .end = size}) || !has_first) return std::nullopt;
  if (ScoreAtRank(plan, 0) == ScoreAtRank(plan, size - 1) && !WantPageAt(plan, bound))
    return std::nullopt;
  uint64_t before = 0;
  if (!plan.wants.Probe([&] { before = memtable::ItemsBefore(plan.view, bound); }))
    return std::nullopt;
  return before;
}

bool WantRange(PlanContext& plan, const PositionRange& range, ReadAhead ahead) {
  return plan.wants.Ranks(WhichTree::kFirst, range.first, range.end, ahead);
}

void WantAdditions(PlanContext& plan, const AddOptions& options, std::span<const double> scores,
                   size_t first_member, size_t stride) {
  for (size_t i = 0; i < scores.size(); ++i)
    WantAddition(plan, options, plan.args[first_member + i * stride], scores[i], scores.size());
}

void WantRemovals(PlanContext& plan, std::span<const std::string_view> members) {
  bool has_names = true;
  for (const std::string_view member : members) {
    if (!WantName(plan, member)) {
      has_names = false;
    } else if (const auto score = memtable::ScoreOf(plan.view, plan.order.seed, member)) {
      WantPageAt(plan, BoundBehind(member, *score));
    }
  }
  if (has_names && members.size() > 1 && ByName(plan).HasColdParts())
    WantHeirsOfNames(plan, members);
}

bool WantErasure(PlanContext& plan, const PositionRange& range, ReadAhead ahead) {
  const uint64_t size = plan.view.size();
  if (range.size() == 0 || range.size() == size) return false;
  if (memtable::ErasingRemakesMembers(range.size(), size)) return plan.wants.All();
  // EraseItems also looks at the page of the first member that stays behind the range.
  if (!WantRange(plan, {.first = range.first, .end = range.end + 1}, ahead)) return false;
  if (!ByName(plan).HasColdParts()) return true;
  memtable::ForEachIn(plan.view, range, false, [&](const ScoredName& member) {
    plan.wants.Key(WhichTree::kSecond, HashOf(plan, member));
  });
  return true;
}

void WantPop(PlanContext& plan, uint64_t count, bool highest) {
  const uint64_t size = plan.view.size();
  if (count == 0) return;
  if (count >= size) {
    WantRange(plan, {.first = 0, .end = size});
    return;
  }
  const uint64_t first = highest ? size - count : 0;
  const PositionRange range{.first = first, .end = first + count};
  const bool has_members =
      WantErasure(plan, range, highest ? ReadAhead::kBackward : ReadAhead::kForward);
  if (has_members && ByName(plan).HasColdParts()) WantNamesAhead(plan, highest);
}

}  // namespace holdfast::commands::sorted_set
