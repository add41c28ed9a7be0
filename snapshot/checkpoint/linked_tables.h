// Reads the tables of a checkpoint that has been linked, and is not sealed yet.
//
// The thread of the snapshot calls these functions. Errors name the table.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "holdfast/file_system.h"
#include "holdfast/result.h"
#include "snapshot/checkpoint/checkpoint.h"
#include "snapshot/format/damage_record.h"

namespace holdfast::snapshot {

// D4: verifies the tables that the previous checkpoint does not have. `previous` may be empty.
// The disk begins to write them meanwhile, which shortens the sync of the checkpoint.
Status VerifyNewTables(const LiveTier& tier, FileSystem& files, const std::string& checkpoint,
                       const std::string& previous);

// Counts the rows in each of the ranges.
Result<std::vector<CheckpointCounts>> CountRows(const std::string& checkpoint,
                                                std::span<const OrderRange> ranges);

}  // namespace holdfast::snapshot
