// Holds a command back until the store has every write that the cluster had acknowledged before the
// command began. This is the one place that keeps a node from exporting incomplete data. The
// RoleGate owns it, and one thread uses it.
#pragma once

#include <cstdint>
#include <optional>

#include "engine/execution/cluster/session_notes.h"
#include "engine/execution/state/prepared_command.h"
#include "engine/execution/state/thread_state.h"
#include "engine/session/session.h"
#include "holdfast/reply.h"

namespace holdfast {

class CatchUpGate {
 public:
  // What becomes of a command if the node cannot catch up.
  enum class Otherwise : uint8_t { kRefuse, kRun };

  explicit CatchUpGate(ThreadState& thread) : thread_(thread) {}

  // These two return nothing if the command may run. Otherwise it has been parked or refused.
  // The first one lets all commands pass that export nothing.
  std::optional<Outcome> HoldExport(commands::Session& session, const PreparedCommand& command,
                                    ReplySink& reply);
  std::optional<Outcome> Hold(commands::Session& session, const PreparedCommand& command,
                              ReplySink& reply, Otherwise otherwise);
  // The session's command has ended, or goes to another node.
  void Forget(const commands::Session& session) { waits_.Forget(session.id); }

 private:
  enum class State : uint8_t { kCaughtUp, kWaiting, kTimedOut };
  struct Wait {
    uint64_t ticket = 0;
    int64_t since_ms = 0;
  };

  State Check(const commands::Session& session, Otherwise otherwise);
  Outcome ParkBriefly(commands::Session& session);

  ThreadState& thread_;
  SessionNotes<Wait> waits_;
};

}  // namespace holdfast
