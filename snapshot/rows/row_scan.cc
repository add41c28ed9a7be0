#include "snapshot/rows/row_scan.h"

#include <algorithm>
#include <limits>
#include <vector>

#include "holdfast/check.h"
#include "snapshot/format/column_families.h"
#include "snapshot/rows/row_cursor.h"
#include "snapshot/rows/row_database.h"

namespace holdfast::snapshot {

using memtable::KeyOrder;

namespace {

// D2: it is made before the cursor whose rows it judges.
class TrustedRows {
 public:
  explicit TrustedRows(const DamageLedger& ledger)
      : ledger_(ledger), version_(ledger.version()), lost_(ledger.LostRanges()) {}

  bool Has(std::string_view place, const ColdRow& row) const {
    return !IsMarker(row.header) && ledger_.version() == version_ &&
           std::ranges::none_of(lost_, [place](const auto& range) { return range.Has(place); });
  }

 private:
  const DamageLedger& ledger_;
  const uint64_t version_;
  const std::vector<PlaceRange> lost_;
};

// Returns `end`, unless a list of the keys before it would leave out some whose names are lost.
Result<KeyOrder> UnlessNamesAreLost(const RowStore& rows, SpaceId space, KeyOrder from,
                                    KeyOrder end) {
  for (const PlaceRange& range : rows.database().damage.LostRanges()) {
    if (const auto lost = range.In(space); lost && lost->from < end && from < lost->end) {
      return MakeError(ErrorCode::kUnavailable,
                       "the names of some damaged keys are lost, so the keys cannot be listed. See "
                       "DAMAGE HELP");
    }
  }
  return end;
}

template <typename Take>
Result<KeyOrder> VisitHeaders(const RowStore& rows, SpaceId space, KeyOrder from, KeyOrder end,
                              size_t enough, const Take& take) {
  HF_CHECK(from <= end && end <= memtable::kOrderEnd);
  RowCursor cursor(rows, space, end);
  KeyOrder last = from;
  size_t taken = 0;
  for (cursor.Seek(space, from); cursor.Valid(); cursor.Next()) {
    const ColdKey key = HF_TRY(cursor.Key());
    HF_CHECK(key.space == space && key.order >= last && key.order < end);
    if (taken >= enough && key.order != last)
      return UnlessNamesAreLost(rows, space, from, key.order);
    const auto row = cursor.Header();
    if (!row) return std::unexpected(WithKey(row.error(), key));
    take(WholeKey(key, *row), row->header, cursor);
    last = key.order;
    ++taken;
  }
  HF_TRY_STATUS(cursor.Finish("listing cold keys"));
  return UnlessNamesAreLost(rows, space, from, end);
}

}  // namespace

Result<KeyOrder> ListRows(const RowStore& rows, SpaceId space, KeyOrder from, KeyOrder end,
                          size_t enough, const TakeColdHeader& take) {
  return VisitHeaders(
      rows, space, from, end, enough,
      [&](const ColdKey& key, const ColdHeader& header, const RowCursor&) { take(key, header); });
}

Result<KeyOrder> ListRowSizes(
    const RowStore& rows, SpaceId space, KeyOrder from, KeyOrder end, size_t enough,
    const std::function<void(const ColdKey&, const ColdHeader&, uint64_t row_bytes)>& take) {
  return VisitHeaders(rows, space, from, end, enough,
                      [&](const ColdKey& key, const ColdHeader& header, const RowCursor& cursor) {
                        take(key, header, cursor.place().size() + cursor.Stored().size());
                      });
}

Result<std::optional<SpaceId>> FirstSpaceWithRows(const RowStore& rows, SpaceId from) {
  RowCursor cursor(rows, std::numeric_limits<SpaceId>::max(), memtable::kOrderEnd);
  cursor.Seek(from, 0);
  HF_TRY_STATUS(cursor.Finish("looking for cold keys"));
  if (!cursor.Valid()) return std::nullopt;
  const ColdKey key = HF_TRY(cursor.Key());
  HF_CHECK(key.space >= from);
  return key.space;
}

// A step to the next row costs a small part of a seek, which asks every file. So where the orders
// lie close to each other, the cursor steps over the rows in between.
Status ReadRowsAt(const RowStore& rows, SpaceId space, std::span<const KeyOrder> orders,
                  KeyOrder near, const TakeColdRow& take) {
  if (orders.empty()) return {};
  const TrustedRows trusted(rows.database().damage);
  RowCursor cursor(rows, space, orders.back() + 1);
  KeyOrder at = 0;  // It is the order of the cursor's row.
  bool placed = false;
  for (size_t i = 0; i < orders.size(); ++i) {
    const KeyOrder wanted = orders[i];
    HF_CHECK(i == 0 || wanted > orders[i - 1]);
    while (placed && cursor.Valid() && at < wanted && wanted - at <= near) {
      cursor.Next();
      if (cursor.Valid()) at = HF_TRY(cursor.Key()).order;
    }
    if (!placed || (cursor.Valid() && at < wanted)) {
      cursor.Seek(space, wanted);
      placed = true;
      if (cursor.Valid()) at = HF_TRY(cursor.Key()).order;
    }
    for (; cursor.Valid() && at == wanted; cursor.Next()) {
      const ColdKey key = HF_TRY(cursor.Key());
      if (key.order != wanted) {
        at = key.order;
        break;
      }
      const ColdRow row = HF_TRY(cursor.Row());
      if (trusted.Has(cursor.place(), row) && !take(WholeKey(key, row), row)) return {};
    }
    if (!cursor.Valid()) break;
  }
  return cursor.Finish("reading cold keys by their order");
}

Status ReadRowsBetween(const RowStore& rows, SpaceId space, KeyOrder from, KeyOrder end,
                       const TakeColdRow& take) {
  HF_CHECK(from < end);
  const TrustedRows trusted(rows.database().damage);
  RowCursor cursor(rows, space, end);
  for (cursor.Seek(space, from); cursor.Valid(); cursor.Next()) {
    const ColdKey key = HF_TRY(cursor.Key());
    const ColdRow row = HF_TRY(cursor.Row());
    if (trusted.Has(cursor.place(), row) && !take(WholeKey(key, row), row)) return {};
  }
  return cursor.Finish("reading cold keys in their order");
}

}  // namespace holdfast::snapshot
