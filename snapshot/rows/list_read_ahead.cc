#include "snapshot/rows/list_read_ahead.h"

#include <algorithm>
#include <utility>

#include "holdfast/check.h"
#include "snapshot/rows/row_database.h"
#include "snapshot/rows/row_scan.h"

namespace holdfast::snapshot {
namespace {

constexpr size_t kRowsReadAhead = 256;
// A caller that wants more rows spends little of its time on the seek.
constexpr size_t kMostRowsOfShortList = kRowsReadAhead / 4;
constexpr memtable::KeyOrder kNarrowOrders = 256;
// The memory is not counted, so longer names are not kept.
constexpr size_t kMostNameBytesReadAhead = size_t{64} << 10;

}  // namespace

// A store with damage reads directly, because its ledger changes without a landing.
Result<memtable::KeyOrder> ListReadAhead::List(const RowStore& rows, SpaceId space,
                                               memtable::KeyOrder from, memtable::KeyOrder end,
                                               size_t enough, const TakeColdHeader& take) {
  // A SCAN also lists all rows up to its next cursor, which are seldom any.
  const auto is_narrow_and_known = [&] {
    const MutexLock lock(mutex_);
    return end - from <= kNarrowOrders &&
           std::ranges::any_of(ranges_, [&](const SharedRange& range) {
             return range != nullptr && range->version == version_.load() &&
                    range->space == space && range->from <= from && end <= range->end;
           });
  };
  if (enough == 0 || rows.database().damage.version() != 0 ||
      (enough > kMostRowsOfShortList && !is_narrow_and_known()))
    return ListRows(rows, space, from, end, enough, take);
  size_t taken = 0;
  while (from < end && taken < enough) {
    const SharedRange range = RangeAt(rows, space, from);
    if (range == nullptr) {
      const memtable::KeyOrder next =
          HF_TRY(ListRows(rows, space, from, end, enough - taken, take));
      Remember(std::make_shared<const Range>(Range{.space = space, .from = from, .end = next}),
               nullptr);
      return next;
    }
    HF_CHECK(range->from <= from && from < range->end);
    for (auto row = std::ranges::lower_bound(range->rows, from, {}, &Row::order);
         row != range->rows.end() && row->order < end; ++row, ++taken) {
      if (taken >= enough && row->order != from) return row->order;
      take({space, row->order, row->name}, row->header);
      from = row->order;
    }
    from = std::min(range->end, end);
  }
  return from;
}

ListReadAhead::SharedRange ListReadAhead::RangeAt(const RowStore& rows, SpaceId space,
                                                  memtable::KeyOrder from) {
  SharedRange continued;
  {
    const MutexLock lock(mutex_);
    for (const SharedRange& range : ranges_) {
      if (range == nullptr || range->space != space || from < range->from || from > range->end)
        continue;
      if (range->version == version_.load() && from < range->end) return range;
      if (from > range->from) continued = range;
    }
  }
  if (continued == nullptr) return nullptr;
  SharedRange range = ReadAhead(rows, space, from);
  if (range != nullptr) Remember(range, continued);
  return range;
}

// An error may concern a row that the caller does not want, so it is left to the direct read.
ListReadAhead::SharedRange ListReadAhead::ReadAhead(const RowStore& rows, SpaceId space,
                                                    memtable::KeyOrder from) const {
  HF_CHECK(from < memtable::kOrderEnd);
  Range range{.space = space, .from = from, .end = memtable::kOrderEnd, .version = version_.load()};
  size_t name_bytes = 0;
  const auto keep = [&](const ColdKey& key, const ColdHeader& header) {
    name_bytes += key.name.size();
    if (name_bytes > kMostNameBytesReadAhead) range.end = std::min(range.end, key.order);
    if (key.order < range.end) range.rows.push_back({key.order, std::string(key.name), header});
  };
  const Result<memtable::KeyOrder> next =
      ListRows(rows, space, from, memtable::kOrderEnd, kRowsReadAhead, keep);
  if (!next || range.end == from) return nullptr;
  range.end = std::min(range.end, *next);
  while (!range.rows.empty() && range.rows.back().order >= range.end) range.rows.pop_back();
  return std::make_shared<const Range>(std::move(range));
}

// The range takes the place of `replaced`, or else that of the oldest one.
void ListReadAhead::Remember(SharedRange range, const SharedRange& replaced) {
  const MutexLock lock(mutex_);
  for (SharedRange& kept : ranges_) {
    kept.swap(range);
    if (range == replaced) return;
  }
}

}  // namespace holdfast::snapshot
