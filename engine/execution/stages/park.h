// Park suspends a command until it can run. No other function does that.
#pragma once

#include <cstdint>

#include "engine/execution/state/prepared_command.h"
#include "engine/session/session.h"
#include "engine/session/wait.h"

namespace holdfast {

class Core;

// Records why the session's command waits, and returns Outcome::kParked. `timeout_ns` is the time
// of the monotonic clock at which the command itself gives up.
Outcome Park(Core& core, commands::Session& session, commands::WaitReason reason,
             int64_t timeout_ns = commands::WaitState::kNoDeadline);

}  // namespace holdfast
