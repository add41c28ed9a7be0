// Serves overdue waiters (overdue_waiters.h) on behalf of a command that would overtake them.
#pragma once

#include "engine/execution/stages/committer.h"
#include "engine/execution/stages/deferred_command.h"
#include "engine/execution/state/prepared_command.h"
#include "engine/execution/state/thread_state.h"
#include "engine/session/wait.h"

namespace holdfast {

// Serving a waiter is a write of its own. It cannot be part of a script, and it is held back
// whenever writes are. A waiter that retries for itself keeps to the order of the wait table.
bool MayServeOverdue(ThreadState& thread, const commands::Session& session);

// These return kNone when they are done, or else the reason why the session has to wait first. No
// lock is held before or after.
commands::WaitReason ServeOverdue(ThreadState& thread, Committer& committer,
                                  commands::Session& session, DeferredCommand& waiter);
// Serves all overdue waiters if the keys of the command are not known before it runs.
commands::WaitReason ServeAllOverdue(ThreadState& thread, Committer& committer,
                                     commands::Session& session, const PreparedCommand& command);

}  // namespace holdfast
