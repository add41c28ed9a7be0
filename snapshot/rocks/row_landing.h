// AddWrites adds the writes of keys to a Landing (landing.h): their rows, the chunks or pieces of
// long values, and the hints that lead to the rows.
//
// The thread that fills the Landing calls it. It does not fail. It is private to snapshot/.
#pragma once

#include <span>

#include "snapshot/rocks/landing.h"
#include "snapshot/rocks/live_tier.h"

namespace holdfast::snapshot {

// Returns true if the writes have enough bytes in large strings and runs to be worth a piece table.
bool HasStringsToSeparate(std::span<const ColdWrite> writes);
// The writes must stay where they are until the landing is over. Only a landing that has pieces may
// separate strings.
void AddWrites(TierDatabase& database, Landing& landing, std::span<const ColdWrite> writes,
               bool separates_strings = false);

}  // namespace holdfast::snapshot
