// These functions read all data that a row refers to: the chunks of a long string, or the pieces of
// a large collection. They keep one path of a tree in memory.
//
// Any thread may call these functions, and they read the disk. A part that is missing or does not
// match its parent is kCorruption. They are private to snapshot/.
#pragma once

#include <functional>
#include <string_view>

#include "holdfast/clock.h"
#include "holdfast/result.h"
#include "snapshot/format/cold_row.h"

namespace holdfast::snapshot {

struct TierDatabase;

// `name` is what follows the value id in the key that the part would have in `chunks`.
using TakeStoredPart = std::function<Status(std::string_view name, std::string_view bytes)>;
Status VisitStoredParts(const TierDatabase& database, const ColdRow& row,
                        const TakeStoredPart& take);
Status CheckStoredValue(const TierDatabase& database, const ColdRow& row);

// The time at which the first field of a hash expires, or kNoExpiry.
Result<UnixMs> FirstFieldExpiry(const TierDatabase& database, const ColdRow& row);

}  // namespace holdfast::snapshot
