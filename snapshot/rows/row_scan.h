// These functions read many rows in key order, for callers that do not know their names. LiveTier
// describes each function.
//
// Any thread may call them. Errors are those of LiveTier. They are private to snapshot/.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>

#include "holdfast/result.h"
#include "snapshot/format/live_tier_types.h"
#include "snapshot/rows/row_store.h"

namespace holdfast::snapshot {

Result<memtable::KeyOrder> ListRows(const RowStore& rows, SpaceId space, memtable::KeyOrder from,
                                    memtable::KeyOrder end, size_t enough,
                                    const TakeColdHeader& take);
Result<memtable::KeyOrder> ListRowSizes(
    const RowStore& rows, SpaceId space, memtable::KeyOrder from, memtable::KeyOrder end,
    size_t enough,
    const std::function<void(const ColdKey&, const ColdHeader&, uint64_t row_bytes)>& take);
Result<std::optional<SpaceId>> FirstSpaceWithRows(const RowStore& rows, SpaceId from);
Status ReadRowsAt(const RowStore& rows, SpaceId space, std::span<const memtable::KeyOrder> orders,
                  memtable::KeyOrder near, const TakeColdRow& take);
Status ReadRowsBetween(const RowStore& rows, SpaceId space, memtable::KeyOrder from,
                       memtable::KeyOrder end, const TakeColdRow& take);

}  // namespace holdfast::snapshot
