// Finds the rows that name a value, and frees the values that nothing names any more.
//
// It has no state of its own, and the database outlives it. Any thread may call it. Errors are
// those of LiveTier. It is private to snapshot/.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "engine/support/mutex.h"
#include "holdfast/result.h"
#include "snapshot/rocks/live_tier.h"
#include "snapshot/rocks/rocks_database.h"
#include "snapshot/rocks/stored_value_list.h"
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
  struct Verdict {
    struct Row {
      std::string place;
      ColdHeader header;
    };

    bool is_known = true;   // It is false if a hint or a row could not be read.
    std::vector<Row> rows;  // These name the value.
    std::vector<std::string> stale_hints;

    bool is_named() const { return !rows.empty(); }
  };

  explicit ValueSweep(TierDatabase& database) : database_(database), rows_(database) {}

  Result<Namers> NamersOf(uint64_t value_id);
  // See LiveTier::SweepValues.
  Result<uint64_t> SweepValues(uint64_t from, size_t at_most, const IsHeld& is_referenced);
  // Returns one verdict for each value. Their ids ascend. It may be outdated when it returns.
  std::vector<Verdict> Examine(std::span<const StoredValueList::Value> values);
  // Frees those of the values that nothing names or holds, and erases stale hints. The ids ascend.
  Status FreeUnnamed(std::vector<StoredValueList::Value> suspects, const IsHeld& is_referenced);

 private:
  void EraseHeld(std::vector<StoredValueList::Value>& values, const IsHeld& is_referenced) const;
  std::vector<std::vector<std::string>> HintsOf(std::span<const StoredValueList::Value> values,
                                                std::span<Verdict> verdicts);
  Status Free(std::span<const StoredValueList::Value> values, Landing& landing)
      HF_REQUIRES(database_.ingestion_lock.mutex());
  Status LookForLostRows(uint64_t value_id);

  TierDatabase& database_;
  const RowStore rows_;
};

}  // namespace holdfast::snapshot
