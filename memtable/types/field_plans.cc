#include "memtable/types/field_plans.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>

#include "memtable/types/bound_wants.h"
#include "memtable/types/field_expiry.h"
#include "memtable/types/hashed_items.h"
#include "memtable/types/sorted_bound.h"

namespace holdfast::memtable {
namespace {

bool WantName(PageWants& wants, const HashSeed& seed, std::string_view name) {
  return wants.Key(WhichTree::kFirst, ElementCode(name).Hash(seed));
}

// Wants the pages on both sides of the one that has the ranks from `first` to before `end`.
void WantNeighbours(PageWants& wants, WhichTree which, uint64_t first, uint64_t end) {
  wants.Ranks(which, first == 0 ? 0 : first - 1, end + 1);
}

// A page that loses all its items passes its range of hashes to a neighbour, where the next search
// for a name of that range then ends. The pages of the names are in memory.
void WantNeighboursOfEmptied(PageWants& wants, const PageTree& pages, const HashSeed& seed,
                             const NameChange& change) {
  std::map<uint64_t, uint64_t> names_by_page;  // The key is the rank of the page's first item.
  for (size_t i = 0; i < change.names.size(); i += change.step) {
    const PageTree::Place place = pages.FindKey(ElementCode(change.names[i]).Hash(seed));
    const uint64_t items = ItemsOfRun(pages.page(place));
    if (items > change.names.size()) continue;
    const uint64_t first = pages.ItemsBefore(place);
    if (++names_by_page[first] == items)
      WantNeighbours(wants, WhichTree::kFirst, first, first + items);
  }
}

// Returns where the field stands, or would stand, with this time. Null means that it is missing.
std::optional<SortedSpot> WantTime(PageWants& wants, const PageTree& expiries,
                                   std::string_view field, UnixMs expiry_ms) {
  const SortedBound bound{.score = static_cast<double>(expiry_ms), .member = field, .behind = true};
  if (!WantPageOfBound(wants, WhichTree::kSecond, expiries, bound)) return std::nullopt;
  return FindExpiry(expiries, field, expiry_ms);
}

// A page that loses its first item may also lose a part of its range, so a time that is inserted
// afterwards can go to a neighbour.
void WantOldTime(PageWants& wants, const PageTree& expiries, std::string_view field,
                 UnixMs expiry_ms, bool inserts) {
  const auto spot = WantTime(wants, expiries, field, expiry_ms);
  if (!spot || !inserts || spot->before != 1) return;
  const uint64_t first = expiries.ItemsBefore(spot->place);
  WantNeighbours(wants, WhichTree::kSecond, first, first + ItemsOfRun(spot->run));
}

// Wants the second tree's pages for one field. Returns true if the field is known to be due.
bool WantTimesOfField(PageWants& wants, const CollectionView& hash, const HashSeed& seed,
                      std::string_view name, const NameChange& change) {
  const PageTree& expiries = hash.object()->second;
  const UnixMs new_ms = change.expiry_ms.value_or(kNoExpiry);
  if (new_ms != kNoExpiry) WantTime(wants, expiries, name, new_ms);
  if (!WantName(wants, seed, name)) return false;
  const auto field = FindField(hash, seed, name, kNoExpiry);
  if (!field || field->expiry_ms == kNoExpiry) return false;
  const bool due = field->expiry_ms <= change.due_ms;
  if (due || change.erases || change.expiry_ms)
    WantOldTime(wants, expiries, name, field->expiry_ms, new_ms != kNoExpiry);
  return due;
}

}  // namespace

bool WantNames(PageWants& wants, const HashSeed& seed, std::span<const std::string_view> names,
               size_t step) {
  bool complete = true;
  for (size_t i = 0; i < names.size(); i += step) complete &= WantName(wants, seed, names[i]);
  return complete;
}

void WantNameChange(PageWants& wants, const CollectionView& items, const HashSeed& seed,
                    const NameChange& change) {
  const bool complete = WantNames(wants, seed, change.names, change.step);
  bool searches_after_erasing = change.erases && change.names.size() > change.step;
  if (items.Has(kFieldsExpire)) {
    for (size_t i = 0; i < change.names.size(); i += change.step) {
      searches_after_erasing |= WantTimesOfField(wants, items, seed, change.names[i], change);
    }
  }
  if (complete && searches_after_erasing)
    WantNeighboursOfEmptied(wants, items.object()->pages, seed, change);
}

// FieldsDue reads no page if the first time, which it compares as a double, is not due.
bool WantDueCount(PageWants& wants, const CollectionView& hash, UnixMs due_ms) {
  if (!hash.HasColdParts() || !hash.Has(kFieldsExpire) || due_ms == kNoExpiry) return true;
  const PageTree& expiries = hash.object()->second;
  const auto due = static_cast<double>(due_ms);
  return !expiries.HasColdParts() || static_cast<double>(FirstExpiry(hash)) > due ||
         WantPageOfBound(wants, WhichTree::kSecond, expiries, {.score = due, .behind = true});
}

bool WantDueFields(PageWants& wants, const CollectionView& hash, const HashSeed& seed,
                   UnixMs due_ms, size_t most) {
  if (!hash.HasColdParts()) return true;
  if (!WantDueCount(wants, hash, due_ms)) return false;
  const uint64_t due = FieldsDue(hash, due_ms);
  if (due == 0) return true;
  // DueFields stops at the item behind the last one that it takes.
  if (!wants.Ranks(WhichTree::kSecond, 0, std::min<uint64_t>(due, most) + 1)) return false;
  bool complete = true;
  for (const std::string& field : DueFields(hash, due_ms, most))
    complete &= WantName(wants, seed, field);
  return complete;
}

}  // namespace holdfast::memtable
