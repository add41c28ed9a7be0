// Reads a whole table, and finds out which of its data blocks can be trusted.
//
// One thread calls these functions for one file. The caller checks TableBytes::failure afterwards.
// It is private to snapshot/.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "snapshot/sstable/table_layout.h"

namespace holdfast::snapshot {

// Every entry that a table has lost has a key from `first` to `last`, both included, unless the
// table still has a newer entry of that key. The two bounds need not be valid keys.
struct LostSpan {
  std::string first;
  std::string last;
};

struct IntactBlock {
  BlockPlace place;
  // These have their suffixes. They are empty if the block has no entries.
  std::string first_key = {};
  std::string last_key = {};
  uint64_t entries = 0;
  uint64_t deletions = 0;
  uint64_t key_bytes = 0;
  uint64_t value_bytes = 0;
  bool has_sequence_numbers = false;
};

// A part of the file whose data blocks are lost.
struct TableGap {
  uint64_t at = 0;
  uint64_t end = 0;  // It equals `at` if it is unknown where the data ended.
  LostSpan span;
  std::vector<BlockPlace> blocks = {};  // These are the blocks in it whose places are known.
};

struct TableSurvey {
  TableLayout layout;
  std::string damage;  // It is empty if the table is intact.
  std::vector<IntactBlock> blocks;
  std::vector<TableGap> gaps;

  uint64_t IntactBytes() const;
};

// Returns null unless the stored block is intact, and has ascending keys within the bounds.
std::optional<IntactBlock> CheckDataBlock(std::string_view stored, uint64_t at,
                                          std::string_view lowest, std::string_view highest);

// `data_end` tells where the data blocks end, in case the file no longer does.
TableSurvey SurveyTable(TableBytes& bytes, const TableFacts& table,
                        std::optional<uint64_t> data_end = std::nullopt);

// Passes on the entries of a block, with the suffixes of their keys. Returns false if it is
// damaged.
bool ReadDataBlock(TableBytes& bytes, const BlockPlace& place, const TakeBlockEntry& take);

}  // namespace holdfast::snapshot
