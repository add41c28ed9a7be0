// Locks the keys of a command that has been decided elsewhere: one from the log, from a cluster's
// leader or from a primary. Such a command cannot be parked, so its cold keys and pages are read on
// the calling thread.
#pragma once

#include <span>

#include "engine/execution/state/command_traits.h"
#include "engine/execution/state/prepared_command.h"
#include "engine/execution/state/thread_state.h"
#include "engine/keyspace/locked_shards.h"
#include "holdfast/result.h"

namespace holdfast {

// Between steps the shards are marked too. The caller unpins the keys after it has released them.
inline Result<std::span<const keyspace::KeyHandle>> LockLoaded(ThreadState& thread, int database,
                                                               const PreparedCommand& command,
                                                               keyspace::LockedShards& locks) {
  std::span<const keyspace::KeyHandle> keys;
  do {
    keys = thread.locker.Lock(database, command, command.args, locks);
    if (!KeyLoader::MayBeCold(keys) || Overwrites(thread.keyspace, command) ||
        KeyLoader::AllHot(*command.entry, keys)) [[likely]]
      break;
    thread.loader.ClearWanted();
    thread.loader.WantKeysOf(database, *command.entry, command.args);
    HF_TRY_STATUS(thread.loader.FetchInPlace(locks));
  } while (locks.HoldsNothing());
  if (thread.script.running()) thread.script.Mark(locks);
  return keys;
}

}  // namespace holdfast
