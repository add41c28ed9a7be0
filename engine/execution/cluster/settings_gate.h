// Holds a client's commands back while the users of this node may be out of date (rule C13 of
// cluster-design.md). The RoleGate owns it, and one thread uses it.
#pragma once

#include <cstdint>
#include <optional>

#include "engine/execution/cluster/session_notes.h"
#include "engine/execution/state/prepared_command.h"
#include "engine/execution/state/thread_state.h"
#include "engine/session/session.h"
#include "holdfast/reply.h"

namespace holdfast {

class SettingsGate {
 public:
  explicit SettingsGate(ThreadState& thread) : thread_(thread) {}

  // Returns nothing if the command may go on to the check of its permissions. Otherwise it has been
  // parked or refused.
  std::optional<Outcome> Hold(commands::Session& session, const PreparedCommand& command,
                              ReplySink& reply);

 private:
  std::optional<Outcome> ConfirmLogin(commands::Session& session, const PreparedCommand& command,
                                      ReplySink& reply);
  std::optional<Outcome> Wait(commands::Session& session, const PreparedCommand& command,
                              ReplySink& reply);

  ThreadState& thread_;
  SessionNotes<std::optional<int64_t>> waiting_since_ms_;
};

// Whether the command, or one that EXEC is about to run, changes what a cluster shares.
bool ChangesSharedSettings(Core& core, const commands::Session& session,
                           const PreparedCommand& command);

}  // namespace holdfast
