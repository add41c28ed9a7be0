// Ends the damage that the ledger of a live tier records: it takes the keys from another tier that
// has them intact, or it gives them up.
//
// One thread uses it, with no lock held and while no snapshot runs. The tiers outlive it. Errors
// are those of LiveTier. What was done before an error stays done.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "holdfast/result.h"
#include "snapshot/format/damage_record.h"
#include "snapshot/rocks/live_tier.h"

namespace holdfast::snapshot {

class DamagedRows {
 public:
  explicit DamagedRows(LiveTier& tier) : database_(*tier.database_) {}

  struct Source {
    LiveTier& tier;  // All its keys have landed, and nothing writes to it.
    // For each space of the damaged tier that is in use, this is the source's space of the same
    // database.
    std::map<SpaceId, SpaceId> spaces;
    // It is called before a row lands, with the position that the row gets.
    std::function<void(SpaceId, memtable::KeyOrder)> before_row;
  };
  // The source must have the current value of each damaged key. Returns how many it has replaced.
  // Keys that are damaged in the source too stay as they are.
  Result<uint64_t> RebuildFrom(const Source& source);
  // Whether the checkpoint has a readable value, of whatever age, for one of the damaged keys.
  bool HasCopyIn(const std::string& checkpoint) const;
  // Makes all damaged keys absent.
  Status Discard();
  // Returns the whole name of a key that has a marker.
  std::string NameAt(const std::string& place) const;

 private:
  TierDatabase& database_;
};

}  // namespace holdfast::snapshot
