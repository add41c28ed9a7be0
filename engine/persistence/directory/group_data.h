// LoadGroupMap handles the slot map of a store's checkpoint at startup. A node puts the map in
// force, and a store that prepares or repairs a node's data keeps it. Any other store serves all
// slots, so it deletes the keys that belong to other groups.
//
// The thread that opens the store calls this, before it replays the log.
#pragma once

#include <string>

#include "holdfast/result.h"

namespace holdfast {

class Execution;

// Returns true if the store has to replace the checkpoint by a snapshot before it accepts writes.
// The next start would otherwise take those for the keys of other groups.
Result<bool> LoadGroupMap(Execution& execution, const std::string& checkpoint);

}  // namespace holdfast
