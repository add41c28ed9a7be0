// Applies the rules of a cluster around each command: it lets a command run only where the store's
// role allows it, and makes the replies of reads linearizable. It is used only in a cluster, and by
// one thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "engine/execution/cluster/catch_up_gate.h"
#include "engine/execution/cluster/follower_scripts.h"
#include "engine/execution/cluster/primary_gate.h"
#include "engine/execution/cluster/settings_gate.h"
#include "engine/execution/memory/key_remover.h"
#include "engine/execution/state/prepared_command.h"
#include "engine/execution/state/thread_state.h"
#include "engine/session/session.h"
#include "holdfast/reply.h"

namespace holdfast {

class SlotGate;

class RoleGate {
 public:
  RoleGate(ThreadState& thread, KeyRemover& remover);
  ~RoleGate();

  SlotGate& slots() { return *slots_; }

  // This comes before the check of permissions. See SettingsGate::Hold.
  std::optional<Outcome> AwaitUsers(commands::Session& session, const PreparedCommand& command,
                                    ReplySink& reply) {
    return settings_.Hold(session, command, reply);
  }
  // Returns nothing if the command may run here. Otherwise it has been answered, or it is parked.
  // If it waits with WaitReason::kLeader, the caller may send it to the leader of the group that
  // Session::destination names.
  std::optional<Outcome> Enter(commands::Session& session, const PreparedCommand& command,
                               ReplySink& reply);
  // Follows each attempt to execute a command, whether Enter was called or not. `written_before` is
  // the session's written position from before the attempt. The caller holds no shard lock.
  void Leave(commands::Session& session, Outcome outcome, uint64_t written_before);

 private:
  std::optional<Outcome> EnterStaleRead(commands::Session& session, const PreparedCommand& command,
                                        ReplySink& reply);
  Outcome ParkForScripts(commands::Session& session);
  bool DeleteDueKeys();

  ThreadState& thread_;
  KeyRemover& remover_;
  CatchUpGate catch_up_{thread_};
  PrimaryGate primaries_{thread_};
  FollowerScripts scripts_{thread_};
  SettingsGate settings_{thread_};
  const std::unique_ptr<SlotGate> slots_;
};

}  // namespace holdfast
