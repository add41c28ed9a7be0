// Puts a new slot map in force in a store that is serving, on a leader or on a follower (M1, M6).
// Any thread may call it, and it cannot fail.
#pragma once

#include <functional>
#include <memory>

#include "engine/commands/placement.h"
#include "engine/keyspace/locked_shards.h"

namespace holdfast {

class Core;

// The caller holds the script lock and no shard's lock. A leader passes `append`, which logs the
// map under the locks of all shards before any other thread can see it.
//
// In each shard that is no longer served, watches are broken, tracked keys are invalidated, and
// blocked commands are tried again. Commands that wait for a leader are woken too.
void ChangePlacement(Core& core, std::shared_ptr<const commands::Placement> placement,
                     const std::function<void(keyspace::LockedShards&)>& append = nullptr);

}  // namespace holdfast
