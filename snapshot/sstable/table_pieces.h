// This header adds the repair steps that only piece tables need. Each piece has a checksum of its
// own, so a damaged block loses only the pieces that are damaged themselves. The table also has to
// keep its last entry and its summary (formats.md, "Piece tables").
//
// One thread calls these functions for one file. They check all input. It is private to snapshot/.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "snapshot/sstable/table_survey.h"

namespace holdfast::snapshot {

// A data block that takes the place of a lost one.
struct RebuiltBlock {
  uint64_t at = 0;
  std::string stored;
};

// Returns blocks for the gaps, in order. One of them may extend the last gap.
std::vector<RebuiltBlock> RebuildPieceBlocks(TableBytes& bytes, const TableFacts& table,
                                             const TableSurvey& survey);

// The pieces that a repaired table has.
class KeptPieces {
 public:
  KeptPieces(TableBytes& bytes, const TableSurvey& survey,
             const std::vector<RebuiltBlock>& rebuilt);

  // Returns a summary for a table that has lost its own.
  std::string Summary(const TableFacts& table) const;
  // Returns the ids of the values of which the summary lists a piece in the gaps that is not kept.
  // It is null if the summary is invalid.
  std::optional<std::vector<uint64_t>> LostValues(std::string_view summary,
                                                  const std::vector<TableGap>& gaps) const;

 private:
  struct Piece {
    uint64_t number;
    uint64_t value_id;
    uint64_t value_bytes;
    uint64_t block_at;
  };

  std::vector<Piece> pieces_;  // Their numbers ascend.
  uint64_t last_block_at_ = 0;
};

}  // namespace holdfast::snapshot
