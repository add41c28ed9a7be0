// These functions report problems in the files of a data set to the operator at startup, such as
// damage that aof-check cannot repair. The thread that opens the store calls them. Only
// RestoreCheckpointFiles and CheckForBackup change a file.
#pragma once

#include <string>
#include <string_view>

#include "aof/read/log_reader.h"
#include "aof/read/log_recovery.h"
#include "engine/config/config.h"
#include "engine/core/failure_causes.h"
#include "holdfast/file_system.h"
#include "holdfast/result.h"

namespace holdfast {

class Core;

// Warns of a single log file that the manifest does not name. If the store began without any data
// (`empty`), that is an error instead.
Status CheckForMovedFile(Core& core, const aof::LogLocation& location, bool empty);

// Returns whether `aof-load-corrupt-tail-max-size` lets a start go on without the damage that
// `reader` has found, and logs why. `consequence` ends the warning if it does.
Result<bool> MayCutDamagedEnd(Core& core, const aof::LogReader& reader,
                              std::string_view consequence);

// Warns if the directory is a backup, which this start is about to change, and removes its mark.
void CheckForBackup(Core& core, const aof::LogLocation& location);

// The error for the damage that `reader` has found. If no repair can keep anything, it says so.
Error RefusalOfDamage(Core& core, const aof::LogReader& reader, bool has_checkpoint);

// Restores the damaged files of the location's checkpoint that have a sound second copy, and logs
// that. The caller holds the lock of the data directory. It fails if the start would go on to
// delete the only sound copy of a table.
Status RestoreCheckpointFiles(Core& core, const aof::LogLocation& location);

// Takes the error from opening the location's checkpoint. If that is damage, but not in a table,
// and there is no older checkpoint to go back to, this adds that only a backup helps.
Error RefusalOfCheckpoint(Core& core, Error error, const aof::LogLocation& location);

// Notes the cause of an error from the replay of `reader`, unless a command has noted its own.
Error RefusalOfReplay(Core& core, Error error, const aof::LogReader& reader, bool has_checkpoint);

DataSource SourceOf(const aof::LogLocation& location, const config::Config& config);

}  // namespace holdfast
