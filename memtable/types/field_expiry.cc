#include "memtable/types/field_expiry.h"

#include <algorithm>
#include <cstring>

#include "holdfast/check.h"
#include "memtable/tree/tree_window.h"

namespace holdfast::memtable {
namespace {

constexpr ItemKind kHashItem = KindOf(ValueType::kHash);
constexpr ItemKind kTimedName = KindOf(ValueType::kSortedSet);

PageOrder OrderOfExpiries(const HashSeed& seed) {
  return PageOrder::Of(ValueType::kSortedSet, seed);
}

// Behind all that is due. Times are searched as the doubles that scores are: those after the year
// 287,000, which these do not tell apart, are in the order of the names.
SortedBound BoundBehind(UnixMs due_ms) {
  return {.score = static_cast<double>(due_ms), .member = std::nullopt, .behind = true};
}

UnixMs TimeOf(const char* timed_name) { return ReadElement(timed_name).integer; }

std::string TimedName(UnixMs expiry_ms, std::string_view field) {
  const ElementCode time = ElementCode::OfInteger(expiry_ms);
  const ElementCode name(field);
  std::string item(time.size() + name.size(), '\0');
  name.CopyTo(time.CopyTo(item.data()));
  return item;
}

// Of those that doubles do not tell apart any may be the least.
UnixMs FirstTime(const PageTree& expiries) {
  if (expiries.empty()) return kNoExpiry;
  constexpr UnixMs kToldApart = UnixMs{1} << 53;
  UnixMs first = TimeOf(expiries.FirstPage().data() + kRunHeaderBytes);
  if (first < kToldApart || expiries.HasColdParts()) return first;
  const auto alike = static_cast<double>(first);
  for (auto place = expiries.First(); place; expiries.Next(place)) {
    for (const char* item : ItemsIn(expiries.page(place), kTimedName)) {
      if (static_cast<double>(TimeOf(item)) != alike) return first;
      first = std::min(first, TimeOf(item));
    }
  }
  return first;
}

// This needs no page, so a hash without due fields never reads its second tree to learn that.
bool NoneIsDue(const PageTree& expiries, UnixMs due_ms) {
  if (expiries.empty()) return true;
  const UnixMs first = TimeOf(expiries.FirstPage().data() + kRunHeaderBytes);
  return static_cast<double>(first) > static_cast<double>(due_ms);
}

// Returns true if the last fence in memory shows a time that is not due. It reads no page, which
// matters to those who look at a hash without a plan, such as SCAN.
bool EndsLater(const PageTree& expiries, UnixMs due_ms) {
  const TreeChild* last = &expiries.root();
  uint8_t height = expiries.height();
  for (; height > 0 && !last->cold(); --height)
    last = &static_cast<const TreeNode*>(last->below)->all().back();
  return TimeOf(FirstRunBelow(*last, height).data() + kRunHeaderBytes) > due_ms;
}

// SCAN and KEYS ask this without a plan, and cannot fail for one key. If the page of the last time
// cannot be read, the hash counts as present, and commands on it report the error.
bool AllColdTimesAreDue(const Collection& hash, UnixMs due_ms) {
  Collection copy(hash);
  TreeWindow window(copy, {});
  uint64_t due = 0;
  const Status read = RunInWindows([&] { due = FieldsDue(CollectionView(copy), due_ms); });
  return read && due == hash.pages.items();
}

void Fill(PageTree& expiries, const PageOrder& order, std::string_view item) {
  PageFiller filler(expiries, order);
  filler.Add(item);
  filler.Finish();
}

void InsertExpiry(PageTree& expiries, const PageOrder& order, std::string_view field,
                  UnixMs expiry_ms) {
  const std::string item = TimedName(expiry_ms, field);
  if (expiries.empty()) return Fill(expiries, order, item);
  SortedSpot spot = FindExpiry(expiries, field, expiry_ms);
  const size_t at = spot.offset();
  item.copy(SplicePage(expiries, spot.place, at, 0, item.size(), 1), item.size());
  SettlePage(expiries, order, spot.place, at);
}

void Remove(PageTree& expiries, const PageOrder& order, std::string_view field, UnixMs expiry_ms) {
  SortedSpot spot = FindExpiry(expiries, field, expiry_ms);
  HF_CHECK(spot.last != nullptr && TimeOf(spot.last) == expiry_ms);
  HF_DCHECK(ElementText(ReadElement(NameOfItem(spot.last, kTimedName))).view() == field);
  const auto at = static_cast<size_t>(spot.last - spot.run.data());
  SplicePage(expiries, spot.place, at, static_cast<size_t>(spot.next - spot.last), 0, -1);
  SettlePage(expiries, order, spot.place, at);
}

}  // namespace

UnixMs FirstExpiry(const CollectionView& hash) {
  if (!hash.Has(kFieldsExpire)) return kNoExpiry;
  if (const Collection* large = hash.object()) return FirstTime(large->second);
  UnixMs first = kNoExpiry;
  for (const char* item : ItemsIn(hash.pack(), kHashItem)) {
    const UnixMs expiry_ms = ExpiryOfField(item);
    if (expiry_ms != kNoExpiry && (first == kNoExpiry || expiry_ms < first)) first = expiry_ms;
  }
  return first;
}

uint64_t FieldsDue(const CollectionView& hash, UnixMs due_ms) {
  if (!hash.Has(kFieldsExpire) || due_ms == kNoExpiry) return 0;
  if (const Collection* large = hash.object()) {
    if (NoneIsDue(large->second, due_ms)) return 0;
    const SortedSpot behind = FindBound(large->second, BoundBehind(due_ms));
    return behind.place ? large->second.ItemsBefore(behind.place) + behind.before : 0;
  }
  uint64_t due = 0;
  for (const char* item : ItemsIn(hash.pack(), kHashItem)) due += IsDue(item, due_ms) ? 1 : 0;
  return due;
}

bool AllAreDue(const CollectionView& hash, UnixMs due_ms) {
  if (hash.size() == 0) return false;
  if (const Collection* large = hash.object()) {
    if (large->second.items() != large->pages.items() || EndsLater(large->second, due_ms))
      return false;
    if (large->second.HasColdParts()) return AllColdTimesAreDue(*large, due_ms);
    return FieldsDue(hash, due_ms) == hash.size();
  }
  for (const char* item : ItemsIn(hash.pack(), kHashItem)) {
    if (!IsDue(item, due_ms)) return false;
  }
  return true;
}

std::vector<std::string> DueFields(const CollectionView& hash, UnixMs due_ms, size_t most) {
  std::vector<std::string> fields;
  if (!hash.Has(kFieldsExpire) || due_ms == kNoExpiry) return fields;
  const auto take = [&fields](const char* name) {
    fields.emplace_back(ElementText(ReadElement(name)).view());
  };
  const Collection* large = hash.object();
  if (large == nullptr) {
    for (const char* item : ItemsIn(hash.pack(), kHashItem)) {
      if (fields.size() < most && IsDue(item, due_ms)) take(item);
    }
    return fields;
  }
  const PageTree& expiries = large->second;
  if (NoneIsDue(expiries, due_ms)) return fields;
  for (auto place = expiries.First(); place; expiries.Next(place)) {
    for (const char* item : ItemsIn(expiries.page(place), kTimedName)) {
      if (fields.size() == most || TimeOf(item) > due_ms) return fields;
      take(NameOfItem(item, kTimedName));
    }
  }
  return fields;
}

SortedSpot FindExpiry(const PageTree& expiries, std::string_view field, UnixMs expiry_ms) {
  return FindBound(expiries,
                   {.score = static_cast<double>(expiry_ms), .member = field, .behind = true});
}

void FillExpiries(Collection& hash, const PageOrder& order) {
  HF_CHECK(order.kind.expires && hash.second.empty());
  struct Timed {
    UnixMs expiry_ms;
    std::string field;
  };
  std::vector<Timed> fields;
  for (auto place = hash.pages.First(); place; hash.pages.Next(place)) {
    for (const char* item : ItemsIn(hash.pages.page(place), order.kind)) {
      const UnixMs expiry_ms = ExpiryOfField(item);
      if (expiry_ms != kNoExpiry)
        fields.push_back({expiry_ms, std::string(ElementText(ReadElement(item)).view())});
    }
  }
  std::ranges::sort(fields, [](const Timed& one, const Timed& other) {
    // As BoundBehind has them.
    const auto first = static_cast<double>(one.expiry_ms);
    const auto second = static_cast<double>(other.expiry_ms);
    return first != second ? first < second : one.field < other.field;
  });
  const PageOrder by_time = OrderOfExpiries(order.seed);
  PageFiller filler(hash.second, by_time);
  for (const Timed& field : fields) filler.Add(TimedName(field.expiry_ms, field.field));
  filler.Finish();
}

void NoteFieldExpiry(Collection& hash, const HashSeed& seed, std::string_view field,
                     UnixMs before_ms, UnixMs now_ms) {
  if (before_ms == now_ms) return;
  const PageOrder order = OrderOfExpiries(seed);
  if (before_ms != kNoExpiry) Remove(hash.second, order, field, before_ms);
  if (now_ms != kNoExpiry) InsertExpiry(hash.second, order, field, now_ms);
}

}  // namespace holdfast::memtable
