#include "snapshot/rows/row_scan.h"

#include <algorithm>
#include <limits>
#include <vector>

#include "holdfast/check.h"
#include "snapshot/env/read_batch.h"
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

// Shows the rows at given orders. A seek reads a block of each sorted run, because the filters know
// only whole keys.
class RowsAtOrders {
 public:
  RowsAtOrders(const RowStore& rows, SpaceId space, std::span<const KeyOrder> orders,
               const TakeColdRow& take)
      : rows_(rows),
        space_(space),
        orders_(orders),
        take_(take),
        trusted_(rows.database().damage),
        passed_rows_(orders.size()) {}

  Status Read(KeyOrder near) {
    const size_t first = HF_TRY(ReadWhileCached(near));
    ReadTogether(
        orders_.size() - first,
        [&](size_t i) { return SeekAndShow(first + i, /*only_cached=*/true); },
        [&](size_t i) { SeekAndShow(first + i, /*only_cached=*/false); });
    return status_;
  }

 private:
  static constexpr std::string_view kDoing = "reading cold keys by their order";

  // A step to the next row costs a small part of a seek. So where the orders lie close to each
  // other, the cursor steps over the rows in between. Returns the index of the first order that
  // is left.
  Result<size_t> ReadWhileCached(KeyOrder near) {
    RowCursor cursor(rows_, space_, orders_.back() + 1, RowCursor::Reads::kCachedRows);
    cursor.Seek(space_, orders_.front());
    for (size_t i = 0; i < orders_.size() && wants_more_; ++i) {
      const KeyOrder wanted = orders_[i];
      HF_CHECK(i == 0 || wanted > orders_[i - 1]);
      while (cursor.Valid()) {
        const KeyOrder at = HF_TRY(cursor.Key()).order;
        if (at >= wanted) break;
        wanted - at <= near ? cursor.Next() : cursor.Seek(space_, wanted);
      }
      HF_TRY_STATUS(Show(cursor, i));
      if (cursor.Valid()) continue;
      if (cursor.HasMissed()) return i;
      HF_TRY_STATUS(cursor.Finish(kDoing));
      break;
    }
    return orders_.size();
  }

  // An iterator may repeat its last miss without reading again, so each round needs a new one.
  bool SeekAndShow(size_t index, bool only_cached) {
    if (!status_ || !wants_more_) return true;
    if (!cursor_ || !only_cached || index <= last_index_) {
      cursor_.emplace(rows_, space_, orders_[index] + 1,
                      only_cached ? RowCursor::Reads::kCachedRows : RowCursor::Reads::kRows);
    }
    last_index_ = only_cached ? index : SIZE_MAX;
    cursor_->SeekOnly(space_, orders_[index]);
    status_ = Show(*cursor_, index);
    if (status_ && cursor_->HasMissed()) return false;
    if (status_) status_ = cursor_->Finish(kDoing);
    return true;
  }

  // The step behind a row may miss the page cache. The next try then skips that row.
  Status Show(RowCursor& cursor, size_t index) {
    for (uint32_t seen = 0; wants_more_ && cursor.Valid(); cursor.Next()) {
      const ColdKey key = HF_TRY(cursor.Key());
      if (key.order != orders_[index]) break;
      if (++seen <= passed_rows_[index]) continue;
      passed_rows_[index] = seen;
      const ColdRow row = HF_TRY(cursor.Row());
      if (trusted_.Has(cursor.place(), row)) wants_more_ = take_(WholeKey(key, row), row);
    }
    return {};
  }

  const RowStore& rows_;
  const SpaceId space_;
  const std::span<const KeyOrder> orders_;
  const TakeColdRow& take_;
  const TrustedRows trusted_;
  std::vector<uint32_t> passed_rows_;  // It has a number for each order.
  std::optional<RowCursor> cursor_;
  size_t last_index_ = 0;
  bool wants_more_ = true;
  Status status_;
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
  RowCursor cursor(rows, space, end, RowCursor::Reads::kHeaders);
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
                        take(key, header, cursor.place().size() + cursor.StoredBytes());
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

Status ReadRowsAt(const RowStore& rows, SpaceId space, std::span<const KeyOrder> orders,
                  KeyOrder near, const TakeColdRow& take) {
  return orders.empty() ? Status() : RowsAtOrders(rows, space, orders, take).Read(near);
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
