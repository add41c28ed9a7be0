// MarkResults handles a logged command that needs a damaged key (D6 in residency.md). Its result
// cannot be computed, so each key that it would have changed is damaged too.
//
// A replay thread calls it, with no lock held.
#pragma once

#include <string_view>
#include <vector>

#include "engine/execution/state/prepared_command.h"

namespace holdfast {

class TierRepair;

// Returns a command that has the effect on the keys that need not be marked, or nothing. Its
// arguments refer to those of `command`.
std::vector<std::string_view> MarkResults(TierRepair& repair, int databases, int database,
                                          const PreparedCommand& command);

}  // namespace holdfast
