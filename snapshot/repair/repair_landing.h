// This class writes the rows that a repair has made to the cold tier. Unlike the rows of the write
// queue, they are not in order with the writes of clients, so each one is written only if a
// condition still holds while no other write can intervene (D3).
//
// One thread uses it, and the database outlives it. Errors are those of LiveTier. It is private to
// snapshot/.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/result.h"
#include "snapshot/rocks/live_tier.h"

namespace holdfast::snapshot {

class RepairLanding {
 public:
  // It is called with the place of a row, under the ingestion lock.
  using Condition = std::function<Result<bool>(std::string_view place)>;
  RepairLanding(TierDatabase& database, Condition condition)
      : database_(database), condition_(std::move(condition)) {}

  // These copy their arguments, and land the rows when many have gathered.
  Status Put(const ColdKey& key, const ColdRow& row,
             UnixMs first_field_expiry_ms = memtable::kNoExpiry);
  Status PutMarker(const ColdKey& key);
  Status Erase(std::string_view place);
  // Lands the rest.
  Status Finish();

 private:
  struct Pending {
    std::string place;
    std::string name = {};
    std::string payload = {};
    ColdWrite write = {};
  };

  Status Add(Pending row);

  TierDatabase& database_;
  const Condition condition_;
  std::vector<Pending> pending_;
  size_t pending_bytes_ = 0;
};

}  // namespace holdfast::snapshot
