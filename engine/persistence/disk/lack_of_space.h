// Tells whether writes have failed for lack of space. That can happen although `df` shows room.
//
// Any thread that holds no lock may call it, and it does not fail.
#pragma once

namespace holdfast {

class Core;
class DataDirectory;
class SaveScheduler;

// Returns whether the last write of the log, of the cold tier or of a snapshot found no space.
bool WritesLackSpace(Core& core, const DataDirectory& directory, const SaveScheduler& scheduler);
// Also returns true if the log cannot preallocate more space. The log then still accepts short
// writes, so its status is good although it refuses long ones.
bool WritesOrPreallocationsLackSpace(Core& core, const DataDirectory& directory,
                                     const SaveScheduler& scheduler);

}  // namespace holdfast
