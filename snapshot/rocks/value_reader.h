// A ValueReader reads rows and the data that they refer to: the chunks of a string, the roots of a
// paged collection, or pieces of version 2. LiveTier describes each function.
//
// It has no state of its own, and the database outlives it. Any thread may call it. Errors are
// those of LiveTier. It is private to snapshot/.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "holdfast/result.h"
#include "snapshot/rocks/live_tier.h"
#include "snapshot/rocks/rocks_database.h"
#include "snapshot/rows/row_store.h"

namespace holdfast::snapshot {

class ValueReader {
 public:
  explicit ValueReader(TierDatabase& database) : database_(database), rows_(database) {}

  Result<std::vector<std::optional<ColdValue>>> Read(std::span<const ColdKey> keys,
                                                     ReadDepth depth);
  std::vector<Result<std::optional<ColdValue>>> ReadCached(std::span<const ColdKey> keys,
                                                           uint64_t long_bytes);
  Result<std::optional<ColdValue>> ReadLong(const ColdKey& key, const ColdHeader& header);
  bool StartReading(std::span<const ColdHeader> headers);
  Result<BlockRef> ReadValue(const ColdHeader& header, bool only_cached = false);
  Result<memtable::PageTree> ReadPages(const ColdHeader& header, const rocksdb::Snapshot* moment);

 private:
  bool TryBehindRow(ColdValue& row, ReadDepth depth);
  bool RequestString(const ColdHeader& header);
  Status ReadBehindRow(const ColdKey& key, ReadDepth depth, std::optional<ColdValue>& row);
  Status ReadCachedBehindRow(ColdValue& row, uint64_t& long_bytes);
  Status MoveValueIntoRow(ColdValue& row, bool only_cached);
  Result<std::optional<ColdValue>> ReadCollection(const ColdKey& key);

  TierDatabase& database_;
  const RowStore rows_;
};

}  // namespace holdfast::snapshot
