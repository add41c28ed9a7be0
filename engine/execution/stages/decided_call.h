// The context and the outcome of one command that has been decided elsewhere: by the log, by a
// cluster's leader, by a primary or by the source of a move. No client waits for its reply, so only
// an error is kept.
//
// The object lives on the stack of the thread that has locked the keys (lock_loaded.h). Every
// replayed command passes through these functions, so they are always inlined, as in invoke.h.
#pragma once

#include <span>

#include "engine/execution/stages/invoke.h"
#include "engine/execution/stages/reply_sinks.h"
#include "engine/execution/state/prepared_command.h"
#include "holdfast/clock.h"
#include "holdfast/result.h"

namespace holdfast {

// With these options no key expires, and changes are neither logged nor announced.
[[gnu::always_inline]] inline keyspace::AccessOptions ReplayAccess(ThreadState& thread) {
  return {.now_ms = thread.batch.now_ms(),
          .replaying = true,
          .rule = &thread.batch.access_rule(),
          .random = &thread.batch.eviction_random()};
}

// The caller passes `context` to the handler or to Invoke. It then checks `read` before `reply`,
// because a read that fails on this machine does not mean that the command is wrong.
struct DecidedCall {
  // The command sees `logged_ms` as the current time, unless that is 0.
  [[gnu::always_inline]] DecidedCall(ThreadState& thread, commands::Session& session,
                                     const PreparedCommand& command,
                                     std::span<const keyspace::KeyHandle> keys,
                                     keyspace::KeyAccess& access, keyspace::LockedShards& locks,
                                     UnixMs logged_ms = 0)
      : context(MakeContext(thread, session, *command.entry, command.args, reply, keys, access,
                            locks)) {
    if (logged_ms != 0) context.now_ms = logged_ms;
    context.window_status = &read;
  }
  DecidedCall(const DecidedCall&) = delete;
  DecidedCall& operator=(const DecidedCall&) = delete;

  // Whether the handler has asked to run again, which only the command of a client can do.
  bool IsUnfinished() const {
    return context.must_wait || context.run_again || !context.unknown_keys.empty();
  }

  ErrorSink reply;
  Status read;  // It has the error if the handler could not read pages from the cold tier.
  commands::CommandContext context;
};

}  // namespace holdfast
