// These types record a store's losses to damage, and encode them for a checkpoint (formats.md,
// "Damaged keys"). Keys are named by their *places*, which are their keys as RocksDB has them.
//
// These are plain values for any thread. Decoding trusts no byte and fails with kCorruption.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/result.h"
#include "snapshot/format/cold_key.h"

namespace holdfast::snapshot {

// Stored on disk: never rename. This property of a table counts its repairs.
inline constexpr char kRepairsProperty[] = "holdfast.repairs";

using Places = std::set<std::string, std::less<>>;

// The positions of one space from `from` to before `end`.
struct OrderRange {
  SpaceId space = 0;
  memtable::KeyOrder from = 0;
  memtable::KeyOrder end = 0;
};

// The places from `first` to `last`, both included. They may lie in several spaces.
struct PlaceRange {
  std::string first;
  std::string last;

  static PlaceRange OfOrders(const OrderRange& range);
  bool Has(std::string_view place) const { return first <= place && place <= last; }
  // Returns the positions of the space that the range touches, if there are any.
  std::optional<OrderRange> In(SpaceId space) const;

  friend bool operator==(const PlaceRange&, const PlaceRange&) = default;
};

// Rows that one damaged file has lost, and whose names are not all known.
struct RowLoss {
  std::vector<PlaceRange> ranges;
  std::string filter = {};  // It is the file's key filter. If it is empty, every key passes.
  // So many rows and deletions were lost. It is absent if `settled` cannot be compared with it.
  std::optional<uint64_t> entries = {};
  // These places pass the filter, and the tier's answer for them is right again.
  Places settled = {};
  // These places lie in the ranges, and did not pass the filter.
  Places rejected = {};

  bool InRanges(std::string_view place) const;
  bool MayHaveLost(std::string_view place) const;
  // Records that the place has a newer row or deletion than the lost ones.
  void Settle(std::string_view place);
  // Whether every lost entry has been identified.
  bool IsComplete() const { return entries && settled.size() >= *entries; }

  friend bool operator==(const RowLoss&, const RowLoss&) = default;
};

struct DamageRecord {
  Places keys;  // Their rows are markers (memtable/damaged_value.h).
  std::vector<RowLoss> losses;

  bool empty() const { return keys.empty() && losses.empty(); }
  // Forgets what lies only in other spaces.
  void KeepSpaces(const std::set<SpaceId>& spaces);
  // Returns the ranges of the losses, and one range for each key.
  std::vector<PlaceRange> Ranges() const;

  friend bool operator==(const DamageRecord&, const DamageRecord&) = default;
};

std::string EncodeDamage(const DamageRecord& record);
Result<DamageRecord> DecodeDamage(std::string_view bytes);

}  // namespace holdfast::snapshot
