// Records the keys that a logged command has only read, such as the sources of SUNIONSTORE. A
// replay of the command has to read them from the cold tier
// (engine/persistence/replay/replay_estimate.h).
//
// The caller holds the locks of the keys. Nothing here can fail.
#pragma once

#include <span>

#include "engine/keyspace/keyspace.h"

namespace holdfast::keyspace {

// Call it after the command has run: the keys that it changed are dirty, and already counted.
void NoteReplaySources(std::span<const KeyHandle> keys);

}  // namespace holdfast::keyspace
