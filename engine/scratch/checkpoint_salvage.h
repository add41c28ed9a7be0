// Makes a checkpoint without damaged tables from a damaged one, for aof-check. A ScratchStore does
// what a running server would do: it repairs the tables, replays the log, scrubs, and discards the
// keys that cannot be rebuilt.
//
// One thread calls it. It changes no file outside the request's scratch directory.
#pragma once

#include "aof/check/checkpoint_repair.h"
#include "holdfast/file_system.h"
#include "holdfast/result.h"

namespace holdfast {

Result<aof::SalvagedData> SalvageCheckpoint(FileSystem& files, const aof::SalvageRequest& request);

}  // namespace holdfast
