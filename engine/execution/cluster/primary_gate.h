// Refuses a REPLICAOF that would harm a cluster: one that names a member of the cluster, and one
// that would replace its data against `cluster-allow-replicaof-with-data`. The RoleGate owns it,
// and one thread of the leader uses it.
#pragma once

#include <list>
#include <optional>

#include "engine/execution/cluster/member_probe.h"
#include "engine/execution/cluster/session_notes.h"
#include "engine/execution/state/prepared_command.h"
#include "engine/execution/state/thread_state.h"
#include "engine/session/session.h"
#include "holdfast/reply.h"

namespace holdfast {

class PrimaryGate {
 public:
  explicit PrimaryGate(ThreadState& thread) : thread_(thread) {}

  // Returns nothing if the command may run. Otherwise it has been parked or refused. The caller
  // holds no shard lock.
  std::optional<Outcome> Hold(commands::Session& session, const PreparedCommand& command,
                              ReplySink& reply);
  // The session's command has ended, or goes to another node.
  void Forget(const commands::Session& session) { probes_.Forget(session.id); }

 private:
  bool HasData();

  ThreadState& thread_;
  SessionNotes<std::list<MemberProbe>> probes_;
};

}  // namespace holdfast
