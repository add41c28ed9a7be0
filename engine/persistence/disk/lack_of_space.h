// Tells whether writes have failed for lack of space. A quota shows only in this way.
//
// Any thread that holds no lock may call it, and it does not fail.
#pragma once

namespace holdfast {

class Core;
class DataDirectory;
class SaveScheduler;

// Returns whether the last write of the log, of the cold tier or of a snapshot found no space.
bool WritesLackSpace(Core& core, const DataDirectory& directory, const SaveScheduler& scheduler);
// A log that cannot grow refuses only the writes that exceed its preallocated rest, so slow writers
// with long values show only in this way.
bool WritesOrPreallocationsLackSpace(Core& core, const DataDirectory& directory,
                                     const SaveScheduler& scheduler);

}  // namespace holdfast
