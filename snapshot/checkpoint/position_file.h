// The position of a checkpoint's data in the replication stream of a primary. It is a small file
// beside the tables, whose size and checksum SealCheckpoint lists. A store that follows no primary
// writes none.
//
// Any thread may call these functions, one for each directory. Errors name the file.
#pragma once

#include <string>
#include <string_view>

#include "holdfast/file_system.h"
#include "holdfast/result.h"
#include "snapshot/checkpoint/checkpoint.h"

namespace holdfast::snapshot {

inline constexpr std::string_view kPositionFile = "POSITION";  // This name is stored on disk.

// It is called between LinkCheckpoint and SealCheckpoint, and writes nothing for an empty note.
Status PutPosition(FileSystem& files, const std::string& checkpoint, std::string_view note);
// Returns an empty text if the checkpoint has no such file.
Result<std::string> ReadPosition(FileSystem& files, const std::string& checkpoint,
                                 const CheckpointMetadata& metadata);

}  // namespace holdfast::snapshot
