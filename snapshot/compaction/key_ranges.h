// Divides the tables of a column family into ranges of keys that can be merged separately, and
// plans the merges. It reads only the sizes, the levels and the first and last keys of the tables.
//
// A range is a group of tables below level 0 that overlap each other and no other table. Nothing
// about the ranges is stored, so the plans suit any tables, including those that RocksDB's own
// compactions have written. resources.md, "Merging by ranges", has the rules.
//
// These are plain values and functions, and nothing here fails. They are private to snapshot/.
#pragma once

#include <rocksdb/metadata.h>

#include <array>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "snapshot/compaction/table_splitter.h"

namespace holdfast::snapshot {

// It refers to the metadata from which it was made.
struct KeyRange {
  struct Table {
    const rocksdb::SstFileMetaData* file = nullptr;
    int level = 0;
  };

  std::vector<Table> tables;
  std::string first_key;
  std::string last_key;
  std::array<uint64_t, kBottomLevel + 1> level_bytes{};

  uint64_t BytesDownTo(int level) const;
  uint64_t bytes() const { return BytesDownTo(kBottomLevel); }
};

// Returns the ranges in the order of their keys.
std::vector<KeyRange> RangesOf(const rocksdb::ColumnFamilyMetaData& family);

// Small neighbours share their new tables, and thus become one range. A group has room to grow to
// about `range_bytes`.
struct RangeGroup {
  std::string last_key;
  uint64_t bytes = 0;
};
std::vector<RangeGroup> GroupsOf(std::span<const KeyRange> ranges, uint64_t range_bytes);

// Returns the fences that divide a range that has outgrown `range_bytes`. Few bytes lie in the
// tables that cross them. The result is empty if the range is small or cannot be divided.
std::vector<std::string> FencesWithin(const KeyRange& range, uint64_t range_bytes);

// Returns the level into which the tables of level 1 go, together with all tables down to it.
// They are merged with no level below `deepest`, which is at least 2, but may go to an empty one.
int LevelForNewTables(const KeyRange& range, int deepest);

// Returns the neighbouring tables of level 0 whose merge removes the most tables for its bytes. The
// result is empty if no two idle neighbours fit into `most_bytes`.
std::span<const rocksdb::SstFileMetaData> CheapestMerge(
    std::span<const rocksdb::SstFileMetaData> tables, uint64_t most_bytes);

}  // namespace holdfast::snapshot
