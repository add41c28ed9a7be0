#include "memtable/types/sorted_items.h"

#include <algorithm>
#include <cmath>
#include <cstring>
#include <limits>
#include <string>
#include <vector>

#include "holdfast/check.h"
#include "memtable/pack_limits.h"
#include "memtable/tree/tree_residency.h"
#include "memtable/tree/tree_window.h"

namespace holdfast::memtable {
namespace {

constexpr ItemKind kSorted = KindOf(ValueType::kSortedSet);
constexpr ItemKind kByName = KindOf(ValueType::kHash);

size_t OffsetIn(std::string_view run, const char* item) {
  return static_cast<size_t>(item - run.data());
}

using Spot = SortedSpot;

Spot FindBound(const CollectionView& set, const SortedBound& bound) {
  return set.object() != nullptr ? memtable::FindBound(set.object()->pages, bound)
                                 : memtable::FindBound(set.pack(), bound);
}

// Right behind the member, or where it belongs.
Spot FindMember(const CollectionView& set, std::string_view member, double score) {
  return FindBound(set, {.score = score, .member = member, .behind = true});
}

// ---- the second tree of a large set: each member with its score

struct NamedScore {
  PageTree::Place place;
  std::string_view run;
  const char* item = nullptr;  // null: there is no such member, or it was not looked for
};

NamedScore PageOfName(const PageTree& members, const HashSeed& seed, const ElementCode& name) {
  NamedScore found{.place = members.FindKey(name.Hash(seed)), .run = {}};
  if (found.place) found.run = members.page(found.place);
  return found;
}

NamedScore FindName(const PageTree& members, const HashSeed& seed, const ElementCode& name) {
  NamedScore found = PageOfName(members, seed, name);
  if (found.place) found.item = FindItem(found.run, kByName, name);
  return found;
}

void NoteScore(Collection& large, const HashSeed& seed, std::string_view member, double score,
               bool is_new) {
  const ElementCode name(member);
  NamedScore found =
      is_new ? PageOfName(large.second, seed, name) : FindName(large.second, seed, name);
  HF_CHECK(found.place && is_new == (found.item == nullptr));
  const ElementCode score_code = ElementCode::OfScore(score);
  size_t at = found.run.size();
  if (!is_new) {
    at = OffsetIn(found.run, found.item);
    const char* old = found.item + ElementBytes(found.item);
    score_code.CopyTo(SplicePage(large.second, found.place, OffsetIn(found.run, old),
                                 ElementBytes(old), score_code.size(), 0));
  } else {
    char* out = SplicePage(large.second, found.place, at, 0, name.size() + score_code.size(), 1);
    score_code.CopyTo(name.CopyTo(out));
  }
  SettlePage(large.second, OrderOfMembers(seed), found.place, at);
}

void ForgetScore(Collection& large, const HashSeed& seed, std::string_view member) {
  NamedScore found = FindName(large.second, seed, ElementCode(member));
  HF_CHECK(found.item != nullptr);
  const size_t at = OffsetIn(found.run, found.item);
  const auto bytes = static_cast<size_t>(NextItem(found.item, kByName) - found.item);
  SplicePage(large.second, found.place, at, bytes, 0, -1);
  SettlePage(large.second, OrderOfMembers(seed), found.place, at);
}

// Erases the members from `first` to `last` in one pass over all pages of the second tree.
void ForgetScoresBetween(Collection& large, const HashSeed& seed, const ScoredName& first,
                         const ScoredName& last) {
  PageTree& names = large.second;
  std::string kept;
  for (uint64_t rank = 0; rank < names.items(); SlideWindow(CollectionView(large))) {
    uint64_t index = rank;
    PageTree::Place place = names.AtRank(index);
    const std::string_view run = names.page(place);
    int erased = 0;
    kept.clear();
    for (const char* item : ItemsIn(run, kByName)) {
      const ScoredName member{.score = ReadScore(item + ElementBytes(item)), .name = item};
      if (StandsBefore(member, first) || StandsBefore(last, member)) {
        kept.append(item, NextItem(item, kByName));
      } else {
        ++erased;
      }
    }
    rank += ItemsOfRun(run) - index - static_cast<uint64_t>(erased);
    if (erased == 0) continue;
    const size_t bytes = run.size() - kRunHeaderBytes;
    kept.copy(SplicePage(names, place, kRunHeaderBytes, bytes, kept.size(), -erased), kept.size());
    SettlePage(names, OrderOfMembers(seed), place, kRunHeaderBytes);
  }
}

// Names lie in random pages. If there are more names than pages, looking for each of them would
// read and write most pages several times, because a window keeps only a few.
void ForgetScoresInWindow(Collection& large, const HashSeed& seed, const PositionRange& range) {
  const CollectionView set(large);
  const uint64_t before = large.second.items();
  const uint64_t pages = large.second.pages() + ColdBytes(large.second) / kMostPageBytes;
  if (range.size() < pages / 2) {
    ForEachIn(set, range, false, [&](const ScoredName& member) {
      ForgetScore(large, seed, ElementText(member.member()).view());
    });
  } else {
    const auto kept_at = [&](uint64_t rank) {
      ScoredName kept;
      ForEachIn(set, {.first = rank, .end = rank + 1}, false, [&](const ScoredName& member) {
        kept = {.score = member.score, .name = KeepElement(set, member.name)};
      });
      return kept;
    };
    ForgetScoresBetween(large, seed, kept_at(range.first), kept_at(range.end - 1));
  }
  HF_CHECK(large.second.items() + range.size() == before);
}

// ---- changes of the first

void InsertAt(CollectionEditor& set, Spot spot, std::string_view member, double score) {
  const ElementCode score_code = ElementCode::OfScore(score);
  const ElementCode name(member);
  const size_t at = spot.offset();
  char* out = set.Splice(spot.place, at, 0, score_code.size() + name.size(), 1);
  name.CopyTo(score_code.CopyTo(out));
  set.Settle(spot.place, at);
}

// `spot` lies right behind the item.
void EraseBefore(CollectionEditor& set, Spot spot) {
  HF_CHECK(spot.last != nullptr);
  const size_t at = OffsetIn(spot.run, spot.last);
  set.Splice(spot.place, at, static_cast<size_t>(spot.next - spot.last), 0, -1);
  set.Settle(spot.place, at);
}

// The item before `from` goes to `to`, in the same run, with another score: what lies between them
// moves aside.
void MoveWithin(CollectionEditor& set, Spot from, const Spot& to, double score) {
  const ElementCode code = ElementCode::OfScore(score);
  std::string item(code.size(), '\0');
  code.CopyTo(item.data());
  item.append(NameOfItem(from.last, kSorted), from.next);
  const char* begin = std::min(from.last, to.next);
  const char* end = std::max(from.next, to.next);
  std::string moved;
  moved.reserve(static_cast<size_t>(end - begin) + sizeof(double));
  if (to.next <= from.last) moved = item;
  moved.append(to.next <= from.last ? std::string_view(begin, from.last)
                                    : std::string_view(from.next, end));
  if (to.next > from.last) moved += item;
  const size_t at = OffsetIn(from.run, begin);
  char* out = set.Splice(from.place, at, static_cast<size_t>(end - begin), moved.size(), 0);
  moved.copy(out, moved.size());
  set.Settle(from.place, at);
}

void MoveMember(CollectionEditor& set, std::string_view member, double old, double score) {
  const Spot from = FindMember(set.view(), member, old);
  HF_CHECK(from.last != nullptr);
  const Spot to = FindMember(set.view(), member, score);
  if (from.run.data() == to.run.data()) return MoveWithin(set, from, to, score);
  // In this order, so that a tree never is without pages.
  InsertAt(set, to, member, score);
  EraseBefore(set, FindMember(set.view(), member, old));
}

// The items [from, end) of a run.
void TakeItems(std::string_view run, const PositionRange& range, bool backwards,
               const std::function<void(const ScoredName&)>& take) {
  const char* item = ItemAt(run, kSorted, range.first);
  std::vector<const char*> items;
  for (uint64_t i = range.first; i < range.end; ++i, item = NextItem(item, kSorted)) {
    if (backwards) {
      items.push_back(item);
    } else {
      take(ScoredName::Of(item));
    }
  }
  for (; !items.empty(); items.pop_back()) take(ScoredName::Of(items.back()));
}

}  // namespace

bool StandsBefore(const ScoredName& first, const ScoredName& second) {
  if (first.score != second.score) return first.score < second.score;
  return ElementText(first.member()).view() < ElementText(second.member()).view();
}

std::optional<double> ScoreOf(const CollectionView& set, const HashSeed& seed,
                              std::string_view member) {
  if (const Collection* object = set.object()) {
    const NamedScore found = FindName(object->second, seed, ElementCode(member));
    if (found.item == nullptr) return std::nullopt;
    return ReadScore(found.item + ElementBytes(found.item));
  }
  if (set.pack().empty()) return std::nullopt;
  const char* item = FindItem(set.pack(), kSorted, ElementCode(member));
  if (item == nullptr) return std::nullopt;
  return ReadScore(item);
}

namespace {

ScoredName At(const CollectionView& set, uint64_t rank) {
  ScoredName found;
  ForEachIn(set, {.first = rank, .end = rank + 1}, false,
            [&](const ScoredName& member) { found = member; });
  return found;
}

// Where scores differ texts are in no order. Of a small set it is what stands before the first that
// is not, as in Redis, whose skiplists find anything in a large one; here the members alone decide,
// whatever pages they lie in: replay must find the same.
uint64_t ItemsBeforeText(const CollectionView& set, const SortedBound& bound) {
  constexpr uint64_t kSmall = 512;
  const auto stands_before = [&](uint64_t rank) {
    const int order = ElementText(At(set, rank).member()).view().compare(*bound.member);
    return order < 0 || (order == 0 && bound.behind);
  };
  uint64_t first = 0;
  if (set.size() <= kSmall) {
    while (first < set.size() && stands_before(first)) ++first;
    return first;
  }
  for (uint64_t end = set.size(); first < end;) {
    const uint64_t middle = first + (end - first) / 2;
    if (stands_before(middle)) {
      first = middle + 1;
    } else {
      end = middle;
    }
  }
  return first;
}

}  // namespace

bool IsOutermost(const SortedBound& bound) {
  constexpr double kInfinity = std::numeric_limits<double>::infinity();
  return !bound.member && (!bound.score || *bound.score == (bound.behind ? kInfinity : -kInfinity));
}

uint64_t ItemsBefore(const CollectionView& set, const SortedBound& bound) {
  if (IsOutermost(bound)) return bound.behind ? set.size() : 0;
  const bool by_text = !bound.score && set.size() != 0;
  if (by_text && At(set, 0).score != At(set, set.size() - 1).score)
    return ItemsBeforeText(set, bound);
  const Spot spot = FindBound(set, bound);
  return spot.place ? set.object()->pages.ItemsBefore(spot.place) + spot.before : spot.before;
}

void ForEachIn(const CollectionView& set, const PositionRange& range, bool backwards,
               const std::function<void(const ScoredName&)>& take) {
  HF_CHECK(range.end <= set.size());
  if (range.size() == 0) return;
  if (set.object() == nullptr) return TakeItems(set.pack(), range, backwards, take);
  const PageTree& pages = set.object()->pages;
  uint64_t at = backwards ? range.end - 1 : range.first;  // in its page
  PageTree::Place place = pages.AtRank(at);
  for (uint64_t left = range.size(); left > 0;) {
    const std::string_view page = pages.page(place);
    const uint64_t here = std::min(left, backwards ? at + 1 : ItemsOfRun(page) - at);
    const uint64_t first = backwards ? at + 1 - here : at;
    TakeItems(page, {.first = first, .end = first + here}, backwards, take);
    left -= here;
    if (left == 0) return;
    HF_CHECK(backwards ? PreviousPage(pages, place) : NextPage(pages, place));
    at = backwards ? ItemsOfRun(pages.page(place)) - uint64_t{1} : 0;
  }
}

void PutScore(CollectionEditor& set, std::string_view member, std::optional<double> old,
              double score) {
  HF_CHECK(!std::isnan(score));
  // One that becomes large by this gets its second tree made.
  Collection* const large = set.object();
  if (old) {
    MoveMember(set, member, *old, score);
  } else {
    InsertAt(set, FindMember(set.view(), member, score), member, score);
  }
  if (large != nullptr) NoteScore(*large, set.order().seed, member, score, !old);
}

void EraseMember(CollectionEditor& set, std::string_view member, double score) {
  EraseBefore(set, FindMember(set.view(), member, score));
  if (Collection* large = set.object()) ForgetScore(*large, set.order().seed, member);
}

// If many members go, sorting the others anew takes less time than finding each of them.
bool ErasingRemakesMembers(uint64_t erased, uint64_t size) {
  constexpr uint64_t kManyTimes = 4;
  return erased * kManyTimes > size - erased;
}

void EraseRange(CollectionEditor& set, const PositionRange& range) {
  HF_CHECK(range.end <= set.view().size());
  Collection* const large = set.object();
  if (WindowOf(set.view()) != nullptr) [[unlikely]] {
    ForgetScoresInWindow(*large, set.order().seed, range);
    return set.EraseItems(range.first, range.size());
  }
  const uint64_t staying = set.view().size() - range.size();
  const bool remakes = ErasingRemakesMembers(range.size(), set.view().size());
  if (large != nullptr && !remakes) {
    ForEachIn(set.view(), range, false, [&](const ScoredName& member) {
      ForgetScore(*large, set.order().seed, ElementText(member.member()).view());
    });
  }
  set.EraseItems(range.first, range.size());
  if (large == nullptr || !remakes) return;
  if (staying > 0) {
    large->RemakeMembers(set.order());
  } else {
    large->second = {};
  }
}

CollectionValue MakeSorted(std::span<const ScoredName> members, const HashSeed& seed,
                           uint8_t shape) {
  std::string items;
  std::vector<size_t> ends;
  ends.reserve(members.size());
  for (const ScoredName& member : members) {
    const ElementCode score = ElementCode::OfScore(member.score);
    const size_t at = items.size();
    items.resize(at + score.size());
    score.CopyTo(items.data() + at);
    items += member.code();
    ends.push_back(items.size());
  }
  if (FitsPack(ValueType::kSortedSet, members.size(), kRunHeaderBytes + items.size())) {
    std::string run = EmptyRun(shape) + items;
    PutItemsOfRun(run.data(), members.size());
    return CollectionValue(BlockRef::Adopt(MakeBlock(run)));
  }
  const PageOrder order = PageOrder::Of(ValueType::kSortedSet, seed);
  PageTree pages;
  PageFiller filler(pages, order);
  size_t at = 0;
  for (const size_t end : ends) {
    filler.Add(std::string_view(items).substr(at, end - at));
    at = end;
  }
  filler.Finish();
  return CollectionValue(Collection::Of(std::move(pages), shape, order));
}

}  // namespace holdfast::memtable
