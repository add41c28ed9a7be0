// Finds the best bytes of a suspect table. The page cache, the disk and a file that is still open
// can each have the table intact when the others do not.
//
// One thread calls it. Errors are those of LiveTier. It is private to snapshot/.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "holdfast/result.h"
#include "snapshot/sstable/table_survey.h"

namespace holdfast::snapshot {

class TableSwitch;

struct TableSource {
  std::unique_ptr<TableBytes> bytes;
  TableSurvey survey;  // It may show no damage, if only the other sources have any.
  std::string damage;  // This is what is wrong with the table's file. It is empty if nothing is.
};

// With `checks_disk`, it reads the disk even if the page cache has the table intact. `data_end` is
// as in SurveyTable.
Result<TableSource> FindTableSource(const TableSwitch& files, const TableFacts& table,
                                    bool checks_disk, std::optional<uint64_t> data_end);

}  // namespace holdfast::snapshot
