// A BackgroundWriter lets a thread change the keyspace without running client commands. The threads
// of eviction, expiry, the disk limit and the replay each own one.
#pragma once

#include "engine/execution/memory/key_remover.h"
#include "engine/execution/stages/committer.h"
#include "engine/execution/state/thread_state.h"

namespace holdfast {

// The work is done between `thread.BeginTurn()` and `thread.EndTurn()`.
struct BackgroundWriter {
  explicit BackgroundWriter(Execution& execution) : thread(execution) {}

  ThreadState thread;
  Committer committer{thread};
  KeyRemover remover{thread, committer};
};

}  // namespace holdfast
