// Whether a log went on while it was read: aof-check may look at one beside the server that writes
// it. What fails there may have failed for that alone, and is to be read again. Plain function; one
// thread.
#pragma once

#include "aof/read/log_reader.h"
#include "aof/read/log_recovery.h"
#include "holdfast/file_system.h"

namespace holdfast::aof {

// Since `location` was found: another manifest, and so files that are gone; since `reader` (null:
// it did not come so far) opened them: files of another size; or, where it stopped, a frame that is
// whole by now.
Result<bool> LogMoved(FileSystem& fs, const LogLocation& location, const LogReader* reader);

}  // namespace holdfast::aof
