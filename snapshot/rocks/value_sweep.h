// Finds the rows that name a long value, and frees the values that nothing names any more.
//
// It has no state of its own, and the database outlives it. Any thread may call it. Errors are
// those of LiveTier. It is private to snapshot/.
#pragma once

#include <rocksdb/iterator.h>

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "engine/support/mutex.h"
#include "holdfast/result.h"
#include "snapshot/rocks/live_tier.h"
#include "snapshot/rocks/rocks_database.h"
#include "snapshot/rows/row_store.h"

namespace holdfast::snapshot {

class Landing;

class ValueSweep {
 public:
  using IsHeld = LiveTier::IsHeld;
  struct Namers {
    std::vector<ColdValue> rows;           // These rows name the value. They have their payloads.
    std::vector<std::string> stale_hints;  // These entries of `references` have no such row.
  };

  explicit ValueSweep(TierDatabase& database) : database_(database), rows_(database) {}

  Result<Namers> NamersOf(uint64_t value_id);
  // See LiveTier::SweepValues.
  Result<uint64_t> SweepValues(uint64_t from, size_t at_most, const IsHeld& is_referenced);

 private:
  struct Found {
    uint64_t value_id = 0;  // It is 0 if there is no further value.
    bool in_chunks = false;
    bool has_pieces = false;
  };

  Found NextValue(rocksdb::Iterator& chunks, uint64_t from);
  Status Free(std::span<const Found> values, Landing& landing)
      HF_REQUIRES(database_.ingestion_lock.mutex());
  Result<bool> Named(uint64_t value_id, std::vector<std::string>& references);
  Status LookForLostRows(uint64_t value_id);
  uint64_t FindSuspects(uint64_t from, size_t at_most, const IsHeld& is_held,
                        std::vector<Found>& suspects);

  TierDatabase& database_;
  const RowStore rows_;
};

}  // namespace holdfast::snapshot
