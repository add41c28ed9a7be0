// The shared settings of a cluster as of a snapshot point. They are a file beside the tables, whose
// size and checksum SealCheckpoint lists. Only a cluster of level 2 or higher writes one.
//
// Any thread may call these functions, one for each directory. Errors name the file.
#pragma once

#include <string>
#include <string_view>

#include "holdfast/file_system.h"
#include "holdfast/result.h"
#include "snapshot/checkpoint/checkpoint.h"

namespace holdfast::snapshot {

// These names are stored on disk. A checkpoint lists the feature exactly if it has the file.
inline constexpr std::string_view kSettingsFile = "SETTINGS";
inline constexpr std::string_view kSharedSettingsFeature = "shared-settings";

bool HasSharedSettings(const CheckpointMetadata& metadata);
// It is called between LinkCheckpoint and SealCheckpoint, and writes nothing for an empty record.
Status PutSharedSettings(FileSystem& files, const std::string& checkpoint, std::string_view record);
// Returns an empty text if the checkpoint has no such file.
Result<std::string> ReadSharedSettings(FileSystem& files, const std::string& checkpoint,
                                       const CheckpointMetadata& metadata);

}  // namespace holdfast::snapshot
