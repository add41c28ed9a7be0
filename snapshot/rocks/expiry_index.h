// The column family `expiries`, whose hints say which keys may be due. LiveTier describes each
// function.
//
// Its state is in the database's ExpiryTracker, and the database outlives it. Any thread may call
// it. Errors are those of LiveTier. It is private to snapshot/.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/result.h"
#include "snapshot/rocks/live_tier.h"
#include "snapshot/rocks/rocks_database.h"
#include "snapshot/rows/row_store.h"

namespace holdfast::snapshot {

class ExpiryIndex {
 public:
  using ExpiryHint = LiveTier::ExpiryHint;

  explicit ExpiryIndex(TierDatabase& database) : database_(database), rows_(database) {}

  Result<std::vector<ExpiryHint>> DueHints(UnixMs now_ms, size_t at_most);
  Status ForgetHints(std::span<const ExpiryHint> hints);
  Result<std::string> SweepHints(const std::string& from, size_t at_most);
  // The same, but it also counts the hints that stay.
  struct Swept {
    std::string next;
    size_t kept = 0;
  };
  Result<Swept> Sweep(const std::string& from, size_t at_most);

 private:
  Result<std::string> WithWholeName(std::string_view cold_key);
  // The times for which a row needs hints.
  struct RowTimes {
    UnixMs key_ms = memtable::kNoExpiry;
    UnixMs first_field_ms = memtable::kNoExpiry;
  };
  Result<std::optional<RowTimes>> TimesAt(std::string_view place);
  std::vector<std::optional<RowTimes>> TimesAtEach(std::span<const std::string> places);
  std::vector<size_t> StaleAmong(std::span<const std::string> hints);

  TierDatabase& database_;
  const RowStore rows_;
};

}  // namespace holdfast::snapshot
