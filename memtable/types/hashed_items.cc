#include "memtable/types/hashed_items.h"

#include <algorithm>

#include "holdfast/check.h"
#include "memtable/tree/tree_window.h"
#include "memtable/types/field_expiry.h"

namespace holdfast::memtable {
namespace {

// A cursor has 46 bits, so it has at most the 14 digits with which Lua prints a number.
constexpr int kCursorShift = 18;

// Where a name stands, or belongs.
struct Found {
  PageTree::Place place;  // void: a pack
  std::string_view run;
  const char* item = nullptr;  // null: it is not there, or was not looked for

  size_t offset() const { return static_cast<size_t>(item - run.data()); }
};

Found RunFor(const CollectionView& items, const PageOrder& order, const ElementCode& name) {
  const Collection* object = items.object();
  if (object == nullptr) return {.place = {}, .run = items.pack()};
  Found found{.place = object->pages.FindKey(name.Hash(order.seed)), .run = {}};
  if (found.place) found.run = object->pages.page(found.place);
  return found;
}

Found Find(const CollectionView& items, const PageOrder& order, const ElementCode& name) {
  Found found = RunFor(items, order, name);
  if (!found.run.empty()) found.item = FindItem(found.run, order.kind, name);
  return found;
}

// Where an integer belongs in a run of them.
size_t OffsetOfInteger(std::string_view run, const ItemKind& kind, int64_t value) {
  for (const char* item : ItemsIn(run, kind)) {
    if (ReadElement(item).integer > value) return static_cast<size_t>(item - run.data());
  }
  return run.size();
}

// A set is one of integers as long as it never had anything else.
size_t OffsetOfMember(CollectionEditor& set, std::string_view run, std::string_view member) {
  const auto integer = ParseInteger(member);
  if (set.view().size() == 0) set.SetShape(kAllIntegers, integer.has_value());
  if (!set.view().Has(kAllIntegers)) return run.size();
  if (!integer) {
    set.SetShape(kAllIntegers, false);
    return run.size();
  }
  return set.object() != nullptr ? run.size()
                                 : OffsetOfInteger(set.view().pack(), set.order().kind, *integer);
}

// As Valkey has it, a hash is a large one for good once a field of it expires.
void MarkExpiring(CollectionEditor& hash) {
  hash.SetShape(kFieldsExpire, true);
  hash.SetShape(kLargeEncoding, true);
}

size_t BytesOfExpiry(UnixMs expiry_ms) { return expiry_ms == kNoExpiry ? 0 : kExpiryBytes; }

// What stands before the value, if anything; returns what is behind it.
char* PutExpiry(char* out, UnixMs expiry_ms) {
  if (expiry_ms == kNoExpiry) return out;
  *out = static_cast<char>(kExpiring);
  std::memcpy(out + 1, &expiry_ms, sizeof(expiry_ms));
  return out + kExpiryBytes;
}

void Insert(CollectionEditor& set, Found& spot, std::string_view member, const ElementCode& code) {
  const size_t at = OffsetOfMember(set, spot.run, member);
  code.CopyTo(set.Splice(spot.place, at, 0, code.size(), 1));
  set.Settle(spot.place, at);
}

}  // namespace

std::optional<FieldValue> FindField(const CollectionView& hash, const HashSeed& seed,
                                    std::string_view field, UnixMs due_ms) {
  const Found found = Find(hash, PageOrder::Of(ValueType::kHash, seed), ElementCode(field));
  if (found.item == nullptr || IsDue(found.item, due_ms)) return std::nullopt;
  return FieldValue{ReadElement(found.item + ElementBytes(found.item)), ExpiryOfField(found.item)};
}

std::optional<Element> ValueOfField(const CollectionView& hash, const HashSeed& seed,
                                    std::string_view field, UnixMs due_ms) {
  const Found found = Find(hash, PageOrder::Of(ValueType::kHash, seed), ElementCode(field));
  if (found.item == nullptr || IsDue(found.item, due_ms)) return std::nullopt;
  return ReadElement(found.item + ElementBytes(found.item));
}

bool HasName(const CollectionView& items, const PageOrder& order, std::string_view name) {
  return Find(items, order, ElementCode(name)).item != nullptr;
}

bool PutField(CollectionEditor& hash, std::string_view field, std::string_view value,
              UnixMs expiry_ms) {
  if (expiry_ms != kNoExpiry) MarkExpiring(hash);
  const ElementCode field_code(field);
  const ElementCode value_code(value);
  const size_t value_bytes = BytesOfExpiry(expiry_ms) + value_code.size();
  // One that becomes large by this gets its second tree made.
  Collection* const large = hash.object();
  Found found = Find(hash.view(), hash.order(), field_code);
  const bool is_new = found.item == nullptr;
  const UnixMs before_ms = is_new ? kNoExpiry : ExpiryOfField(found.item);
  const size_t at = is_new ? found.run.size() : found.offset();
  if (is_new) {
    char* out = hash.Splice(found.place, at, 0, field_code.size() + value_bytes, 1);
    value_code.CopyTo(PutExpiry(field_code.CopyTo(out), expiry_ms));
  } else {
    const size_t value_at = at + ElementBytes(found.item);
    const size_t old_bytes = ElementBytes(found.run.data() + value_at);
    char* out = hash.Splice(found.place, value_at, old_bytes, value_bytes, 0);
    value_code.CopyTo(PutExpiry(out, expiry_ms));
  }
  hash.Settle(found.place, at);
  if (large != nullptr) NoteFieldExpiry(*large, hash.order().seed, field, before_ms, expiry_ms);
  return is_new;
}

void SetFieldExpiry(CollectionEditor& hash, std::string_view field, UnixMs expiry_ms) {
  if (expiry_ms != kNoExpiry) MarkExpiring(hash);
  Collection* const large = hash.object();
  Found found = Find(hash.view(), hash.order(), ElementCode(field));
  HF_CHECK(found.item != nullptr);
  const UnixMs before_ms = ExpiryOfField(found.item);
  if (before_ms == expiry_ms) return;
  const size_t at = found.offset();
  PutExpiry(hash.Splice(found.place, at + ElementBytes(found.item), BytesOfExpiry(before_ms),
                        BytesOfExpiry(expiry_ms), 0),
            expiry_ms);
  hash.Settle(found.place, at);
  if (large != nullptr) NoteFieldExpiry(*large, hash.order().seed, field, before_ms, expiry_ms);
}

bool AddMember(CollectionEditor& set, std::string_view member) {
  const ElementCode code(member);
  Found found = Find(set.view(), set.order(), code);
  if (found.item != nullptr) return false;
  Insert(set, found, member, code);
  return true;
}

void AddNewMember(CollectionEditor& set, std::string_view member) {
  const ElementCode code(member);
  Found spot = RunFor(set.view(), set.order(), code);
  HF_DCHECK(spot.run.empty() || FindItem(spot.run, set.order().kind, code) == nullptr);
  Insert(set, spot, member, code);
}

bool EraseName(CollectionEditor& items, std::string_view name) {
  Found found = Find(items.view(), items.order(), ElementCode(name));
  if (found.item == nullptr) return false;
  const size_t at = found.offset();
  const auto bytes = static_cast<size_t>(NextItem(found.item, items.order().kind) - found.item);
  const UnixMs expiry_ms = items.order().kind.expires ? ExpiryOfField(found.item) : kNoExpiry;
  items.Splice(found.place, at, bytes, 0, -1);
  items.Settle(found.place, at);
  if (Collection* large = items.object())
    NoteFieldExpiry(*large, items.order().seed, name, expiry_ms, kNoExpiry);
  return true;
}

const char* RankedItems::At(uint64_t rank) {
  HF_CHECK(rank < items_.size());
  if (rank >= first_ && rank - first_ < page_.size()) return page_[rank - first_].item;
  std::string_view run = items_.pack();
  uint64_t in_page = rank;
  if (const Collection* object = items_.object())
    run = object->pages.page(object->pages.AtRank(in_page));
  ItemsInOrder(run, order_, page_);
  first_ = rank - in_page;
  if (items_.object() == nullptr) first_ = 0;
  return page_[rank - first_].item;
}

std::vector<uint64_t> RanksDue(const CollectionView& hash, const PageOrder& order, UnixMs due_ms) {
  std::vector<uint64_t> ranks;
  std::vector<PlacedItem> page;
  if (const Collection* large = hash.object()) {
    for (const std::string& field : DueFields(hash, due_ms, SIZE_MAX)) {
      const Found found = Find(hash, order, ElementCode(field));
      HF_CHECK(found.item != nullptr);
      ItemsInOrder(found.run, order, page);
      const auto at = std::ranges::find(page, found.item, &PlacedItem::item) - page.begin();
      ranks.push_back(large->pages.ItemsBefore(found.place) + static_cast<uint64_t>(at));
    }
    std::ranges::sort(ranks);
    return ranks;
  }
  if (FieldsDue(hash, due_ms) == 0) return ranks;
  ItemsInOrder(hash.pack(), order, page);
  for (size_t i = 0; i < page.size(); ++i) {
    if (IsDue(page[i].item, due_ms)) ranks.push_back(i);
  }
  return ranks;
}

std::optional<uint64_t> HashAtCursor(uint64_t cursor) {
  if (cursor > UINT64_MAX >> kCursorShift) return std::nullopt;
  return cursor << kCursorShift;
}

uint64_t ScanHashed(const CollectionView& items, const PageOrder& order, uint64_t cursor,
                    uint64_t count, const std::function<void(const char* item)>& show) {
  if (items.object() != nullptr)
    return ScanPages(items.object()->pages, order, cursor, count, show);
  items.ForEachItem(order, show);
  return 0;
}

uint64_t ScanPages(const PageTree& pages, const PageOrder& order, uint64_t cursor, uint64_t count,
                   const std::function<void(const char* item)>& show) {
  std::vector<PlacedItem> page;
  uint64_t shown = 0;
  uint64_t last = 0;
  const std::optional<uint64_t> hash = HashAtCursor(cursor);
  if (!hash) return 0;
  for (auto place = pages.FindKey(*hash); place; NextPage(pages, place)) {
    ItemsInOrder(pages.page(place), order, page);
    for (const PlacedItem& placed : page) {
      const uint64_t position = placed.key >> kCursorShift;
      if (position < cursor) continue;
      if (shown >= count && position != last) return position;
      show(placed.item);
      last = position;
      ++shown;
    }
  }
  return 0;
}

}  // namespace holdfast::memtable
