// Plans and writes the repaired copy of a damaged table (formats.md, "Repaired tables"). The
// copy has the same size, and its intact data blocks have the same places. So RocksDB's manifest
// stays right, and a reader that has the old index in memory can read the new file.
//
// One thread calls these functions for one file. Errors are those of LiveTier. It is private to
// snapshot/.
#pragma once

#include <rocksdb/file_system.h>

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "holdfast/result.h"
#include "snapshot/sstable/table_survey.h"

namespace holdfast::snapshot {

// How a reader that has opened the damaged file goes on.
struct TableRedirection {
  // Before this offset it reads the copy. From there on the copy is laid out differently.
  uint64_t shared_end = UINT64_MAX;
  // These stored blocks replace the damaged blocks of the old index, by their offsets.
  std::map<uint64_t, std::string> index_blocks;
};

struct TableCopyPlan {
  // From `at` on, the copy has so many zeros, and then the bytes.
  struct Patch {
    uint64_t at = 0;
    uint64_t zeros = 0;
    std::string bytes = {};
  };

  std::vector<Patch> patches;  // They ascend. Everything else is copied.
  TableRedirection redirection;
  std::optional<uint64_t> lost_entries;  // It is empty if the table's count is lost.
  // For a table of pieces, these are the values that have lost one, if that is known.
  std::optional<std::vector<uint64_t>> lost_values;
};

// The plan for an intact table has no patches.
Result<TableCopyPlan> PlanTableCopy(TableBytes& bytes, const TableFacts& table,
                                    const TableSurvey& survey);

// Writes the copy, syncs it, and reads it again. After an error, the caller removes the file.
Status WriteTableCopy(TableBytes& bytes, const TableFacts& table, const TableCopyPlan& plan,
                      rocksdb::FileSystem& disk, const std::string& path);

}  // namespace holdfast::snapshot
