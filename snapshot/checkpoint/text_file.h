// Writes and reads a small file of a checkpoint. SealCheckpoint lists its size and checksum, and
// ReadTextFile verifies them.
//
// Any thread may call these functions, one for each directory. Errors name the file.
#pragma once

#include <string>
#include <string_view>

#include "holdfast/file_system.h"
#include "holdfast/result.h"
#include "snapshot/checkpoint/checkpoint.h"

namespace holdfast::snapshot {

bool ListsTextFile(const CheckpointMetadata& metadata, std::string_view name);
// It is called between LinkCheckpoint and SealCheckpoint, and writes nothing for an empty text.
Status PutTextFile(FileSystem& files, const std::string& checkpoint, std::string_view name,
                   std::string_view text);
// Returns an empty text if the checkpoint has no such file.
Result<std::string> ReadTextFile(FileSystem& files, const std::string& checkpoint,
                                 const CheckpointMetadata& metadata, std::string_view name);

}  // namespace holdfast::snapshot
