// The libraries of functions in a checkpoint: a file beside the tables, of which SealCheckpoint
// lists size and checksum. There is none if there were no libraries at the cut.
//
// Plain functions; any thread, one per directory. They read and write the disk. Errors name the
// file.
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
