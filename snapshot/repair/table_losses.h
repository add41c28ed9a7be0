// Works out what is known about the entries that a damaged table has lost.
//
// One thread calls these functions. Errors are those of LiveTier. It is private to snapshot/.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "holdfast/result.h"
#include "snapshot/repair/table_repairs.h"
#include "snapshot/repair/table_source.h"

namespace holdfast::snapshot {

// Neighbouring gaps become one span.
std::vector<LostSpan> SpansOfGaps(const std::vector<TableGap>& gaps);

// Sets the filter and the guessed keys of a repair of rows, which has its spans. The spare filter
// stands in for the table's own, and may be empty.
void DescribeLostRows(TableSource& source, std::string spare_filter, TableRepair& repair);

// See TableRepairs::NewerKeys. No file of the listed tables may be deleted meanwhile.
// Damage in a newer table is skipped, so the keys that it affects stay lost.
Result<std::vector<std::string>> FindNewerKeys(const TableSwitch& files,
                                               std::span<const TableFacts> tables,
                                               const TableFacts& damaged,
                                               const TableRepair& repair);

// Returns the values that may have had an entry in the spans of a table of chunks or pieces.
Result<std::vector<uint64_t>> FindValuesInSpans(const RocksHandles& rocks,
                                                const TableRepair& repair);

}  // namespace holdfast::snapshot
