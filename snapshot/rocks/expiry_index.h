// The column family `expiries`, whose hints say which keys may be due. LiveTier describes each
// function.
//
// It has no state of its own, and the database outlives it. Any thread may call it. Errors are
// those of LiveTier. It is private to snapshot/.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/result.h"
#include "snapshot/rocks/live_tier.h"
#include "snapshot/rocks/row_store.h"

namespace holdfast::snapshot {

class ExpiryIndex {
 public:
  using ExpiryHint = LiveTier::ExpiryHint;

  explicit ExpiryIndex(TierDatabase& database) : database_(database), rows_(database) {}

  Result<std::vector<ExpiryHint>> DueHints(UnixMs now_ms, size_t at_most);
  Status ForgetHints(std::span<const ExpiryHint> hints);
  Result<std::string> SweepHints(const std::string& from, size_t at_most);

 private:
  Result<std::string> WithWholeName(std::string_view cold_key);
  Result<std::vector<std::string>> StaleAmong(std::vector<std::string> hints);

  TierDatabase& database_;
  const RowStore rows_;
};

}  // namespace holdfast::snapshot
