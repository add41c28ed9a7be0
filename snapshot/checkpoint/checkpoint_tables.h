// The tables of a checkpoint that is being read. This class knows which of them a walk through the
// rows reads anyway, and verifies all other bytes, so that a full check reads each block once.
//
// The CheckpointReader owns it, and the arguments of the constructor outlive it. One thread uses
// it. Errors are those of LiveTier, and name the table.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "holdfast/result.h"
#include "snapshot/checkpoint/checkpoint.h"
#include "snapshot/checkpoint/table_read_ahead.h"
#include "snapshot/sstable/table_layout.h"

namespace holdfast::snapshot {

class StringAudit;
struct TierDatabase;

// Starts the reads of the tables of rows that a cursor comes to next.
class RowTablesAhead {
 public:
  RowTablesAhead(std::vector<std::string> first_keys, std::vector<TableReadAhead::Table> tables);
  // The places ascend.
  void MoveTo(std::string_view place);

 private:
  const std::vector<std::string> first_keys_;
  TableReadAhead ahead_;
  size_t reached_ = 0;
};

class CheckpointTables {
 public:
  using IdRanges = std::vector<std::pair<uint64_t, uint64_t>>;  // Both ends are included.

  CheckpointTables(TierDatabase& database, const CheckpointMetadata& metadata);

  uint64_t row_bytes() const { return row_bytes_; }
  // Returns about how many bytes the values outside the rows have, with or without those in the
  // tables of separate strings.
  uint64_t ValueBytes(bool with_strings) const;
  // This is for a cursor over the places from `from` to before `end`.
  RowTablesAhead AheadOfRows(std::string_view from, std::string_view end) const;

  // Verifies what a walk through the rows of all databases has not read. `on_table` gets the size
  // of each table that row_bytes does not include, and 0 for the others.
  Status VerifyRest(StringAudit& audit, const std::function<Status(uint64_t)>& on_table) const;

  // Notes the tables that an earlier checkpoint of the same store has too.
  void CompareWith(const CheckpointMetadata& earlier);
  bool is_compared() const { return is_compared_; }
  // Without CompareWith, these return false. The second is for a value that is not in a tree.
  bool IsPieceUnchanged(uint64_t number) const;
  bool AreChunksUnchanged(uint64_t value_id) const;

 private:
  const TableFacts* FactsOf(std::string_view name) const;
  std::string PathOf(std::string_view name) const;
  bool HasOnlyLiveSpaces(const TableFacts& table) const;
  bool HasSoundLayout(const TableFacts& table) const;

  TierDatabase& database_;
  const CheckpointMetadata& metadata_;
  std::vector<TableFacts> tables_;  // They are sorted by name.
  std::set<SpaceId> spaces_;
  uint64_t row_bytes_ = 0;
  bool is_compared_ = false;
  // The ranges in each of these ascend, and do not overlap.
  IdRanges unchanged_pieces_;
  IdRanges unchanged_chunks_;
  IdRanges changed_chunks_;
};

}  // namespace holdfast::snapshot
