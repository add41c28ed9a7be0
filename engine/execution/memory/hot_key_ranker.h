// Gives the keys of a store the ranks that they have in another one (hot_key_scan.h). Ranks are
// hints: a rank of another policy or of an absent key is ignored, and no value ever changes. Any
// thread that holds no lock may call the function. It cannot fail.
#pragma once

#include "engine/execution/memory/hot_key_ranks.h"

namespace holdfast {

class Core;

// Returns the keys that are not in memory and are worth loading. With `may_lower`, the store's own
// ranks count for nothing, because it evicts no keys and so never ages them.
HotKeyRanks AdoptRanks(Core& core, const HotKeyRanks& ranks, bool may_lower);

}  // namespace holdfast
