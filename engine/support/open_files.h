// Says how many of the process's open files a store needs, so that its clients never take them. The
// needs shrink with the limit, as far as the store can work with fewer files. Any thread may call
// these functions, and they do not fail.
#pragma once

#include <cstdint>

namespace holdfast {

// The soft limit of the process.
uint64_t OpenFileLimit();

// A reader of a checkpoint, such as a backup, keeps about so many tables open.
uint64_t TablesOfCheckpointReader(uint64_t limit);
// The cold tier may always keep so many tables open.
uint64_t LeastTablesOfTier(uint64_t limit);
// The tier opens up to so many more files for a while, for compactions and readers of checkpoints.
uint64_t TemporaryFilesOfTier(uint64_t limit);
// All that a store needs, without the files of its clients and I/O threads.
uint64_t FilesOfStore(uint64_t limit, bool keeps_tier);

}  // namespace holdfast
