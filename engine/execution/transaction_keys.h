// These functions list the cold keys and pages that a transaction needs, before it begins.
#pragma once

#include "engine/execution/state/thread_state.h"
#include "engine/keyspace/locked_shards.h"
#include "engine/session/session.h"

namespace holdfast {

bool SwapsDatabases(const commands::Transaction& transaction);

// Replaces the loader's wanted keys by those of the queued commands and the watched keys.
void WantKeysOfTransaction(ThreadState& thread, const commands::Session& session);

// After WantKeysOfTransaction: whether the plans can name all pages before the first command runs.
bool PagesAreForeseeable(ThreadState& thread, const commands::Session& session);
// SWAPDB has to know which watched keys exist. This adds them for any two databases that the queue
// names, because those may be swapped one after the other. `gate` holds all locks.
void WantKeysWatchedAcrossSwaps(ThreadState& thread, const commands::Session& session,
                                keyspace::LockedShards& gate);

}  // namespace holdfast
