#include "snapshot/rocks/row_scan.h"

#include <limits>

#include "holdfast/check.h"
#include "snapshot/rocks/row_cursor.h"

namespace holdfast::snapshot {

using memtable::KeyOrder;

Result<KeyOrder> ListRows(const RowStore& rows, SpaceId space, KeyOrder from, KeyOrder end,
                          size_t enough, const LiveTier::TakeRow& take) {
  HF_CHECK(from <= end && end <= memtable::kOrderEnd);
  RowCursor cursor(rows, space, end);
  KeyOrder last = from;
  size_t taken = 0;
  for (cursor.Seek(space, from); cursor.Valid(); cursor.Next()) {
    const ColdKey key = HF_TRY(cursor.Key());
    HF_CHECK(key.space == space && key.order >= last && key.order < end);
    if (taken >= enough && key.order != last) return key.order;
    const auto row = cursor.Header();
    if (!row) return std::unexpected(WithKey(row.error(), key));
    take(WholeKey(key, *row), row->header);
    last = key.order;
    ++taken;
  }
  HF_TRY_STATUS(cursor.Finish("listing cold keys"));
  return end;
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
                  KeyOrder near, const LiveTier::TakeOrdered& take) {
  if (orders.empty()) return {};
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
      if (!take(WholeKey(key, row), row)) return {};
    }
    if (!cursor.Valid()) break;
  }
  return cursor.Finish("reading cold keys by their order");
}

Status ReadRowsBetween(const RowStore& rows, SpaceId space, KeyOrder from, KeyOrder end,
                       const LiveTier::TakeOrdered& take) {
  HF_CHECK(from < end);
  RowCursor cursor(rows, space, end);
  for (cursor.Seek(space, from); cursor.Valid(); cursor.Next()) {
    const ColdKey key = HF_TRY(cursor.Key());
    const ColdRow row = HF_TRY(cursor.Row());
    if (!take(WholeKey(key, row), row)) return {};
  }
  return cursor.Finish("reading cold keys in their order");
}

}  // namespace holdfast::snapshot
