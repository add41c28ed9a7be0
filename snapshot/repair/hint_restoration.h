// Writes the entries of `expiries` and `references` again that a damaged table has lost. Both
// follow from the rows, so it reads all rows once.
//
// One thread calls it, while the tier deletes no values. Errors are those of LiveTier. It is
// private to snapshot/.
#pragma once

#include <vector>

#include "holdfast/result.h"
#include "snapshot/format/damage_record.h"

namespace holdfast::snapshot {

struct TierDatabase;

// The ranges are those of the keys in the two column families.
struct LostHints {
  std::vector<PlaceRange> expiries;
  std::vector<PlaceRange> references;

  bool empty() const { return expiries.empty() && references.empty(); }
};

Status RestoreHints(TierDatabase& database, const LostHints& lost);

}  // namespace holdfast::snapshot
