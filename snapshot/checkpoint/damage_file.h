// The list of a checkpoint's damaged keys. It is a small file beside the tables, whose size and
// checksum SealCheckpoint lists. A checkpoint without damaged keys has none.
//
// Any thread may call these functions, one for each directory. Errors name the file.
#pragma once

#include <string>

#include "holdfast/file_system.h"
#include "holdfast/result.h"
#include "snapshot/checkpoint/checkpoint.h"
#include "snapshot/format/damage_record.h"

namespace holdfast::snapshot {

// It is called between LinkCheckpoint and SealCheckpoint, and writes nothing for an empty record.
Status PutDamage(FileSystem& files, const std::string& checkpoint, const DamageRecord& record);
// Returns an empty record if the checkpoint has no such file.
Result<DamageRecord> ReadDamage(FileSystem& files, const std::string& checkpoint,
                                const CheckpointMetadata& metadata);

// Fails with kUnavailable and names the remedies if a copy of the checkpoint would lack keys.
Status RefuseDamagedKeys(const CheckpointMetadata& metadata);

}  // namespace holdfast::snapshot
