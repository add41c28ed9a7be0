// A checkpoint keeps its function libraries in a file beside the tables, whose size and checksum
// SealCheckpoint lists. The file is absent if there were no libraries at the snapshot point.
//
// Any thread may call these functions, but only one for each directory. They read and write the
// disk. Errors name the file.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <vector>

#include "holdfast/file_system.h"
#include "holdfast/result.h"
#include "snapshot/checkpoint/checkpoint.h"

namespace holdfast::snapshot {

inline constexpr std::string_view kLibraryFile = "FUNCTIONS";  // stored on disk: never change

// By their code. Between LinkCheckpoint and SealCheckpoint.
Status PutLibraries(FileSystem& files, const std::string& checkpoint,
                    std::span<const std::shared_ptr<const std::string>> codes);
Result<std::vector<std::string>> ReadLibraries(FileSystem& files, const std::string& checkpoint,
                                               const CheckpointMetadata& metadata);

}  // namespace holdfast::snapshot
