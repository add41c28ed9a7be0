// Decides, before a command takes its locks, whether it runs now, is rejected, is queued for EXEC,
// or has to wait. One thread uses this class.
#pragma once

#include <optional>
#include <string>

#include "aof/write/log_writer.h"
#include "aof/write/place_claim.h"
#include "engine/execution/cluster/role_gate.h"
#include "engine/execution/memory/memory_admission.h"
#include "engine/execution/stages/committer.h"
#include "engine/execution/state/prepared_command.h"
#include "engine/execution/state/thread_state.h"
#include "engine/session/session.h"
#include "engine/session/wait.h"
#include "holdfast/reply.h"

namespace holdfast {

// Holds the errors for the writes that a script calls. An empty string lets such writes run.
// They are decided before the script begins, so that it is not stopped halfway.
struct ScriptAdmission {
  std::string refusal_to_delete;  // It applies to commands that can only delete.
  std::string refusal_to_write;   // It applies to commands that neither delete nor add, as EXPIRE.
  std::string refusal_to_add;
  std::string memory_full;  // It applies to commands that need more memory.
};

class Admission {
 public:
  Admission(ThreadState& thread, Committer& committer, MemoryAdmission& memory, RoleGate& gate)
      : thread_(thread), committer_(committer), memory_(memory), gate_(gate) {}

  // Returns nothing if the command is to run now. Otherwise it was rejected, queued or parked.
  std::optional<Outcome> Admit(commands::Session& session, const PreparedCommand& command,
                               ReplySink& reply);
  // Makes the second admission check of a script, or of a transaction with scripts. Unless the
  // result is kNone, the command has to wait before it begins.
  commands::WaitReason AdmitScript(const commands::Session& session, const PreparedCommand& command,
                                   ScriptAdmission& admission);
  // A pause, or a log that is full or failing, also holds back a blocked command that could resume.
  commands::WaitReason AdmitResumed(commands::Session& session, const PreparedCommand& command);
  // Queues the command if the session's open transaction takes it, and returns whether it did.
  static bool Queue(commands::Session& session, const PreparedCommand& command, ReplySink& reply);

  SlotGate& slots() { return gate_.slots(); }
  void EndTurn() { log_claim_.End(); }

 private:
  bool RejectIfInvalid(commands::Session& session, const PreparedCommand& command,
                       ReplySink& reply);
  bool RejectIfUnavailable(commands::Session& session, const PreparedCommand& command,
                           aof::AdmissionState log, ReplySink& reply);
  aof::AdmissionState AskLog(const commands::Session& session, const PreparedCommand& command);
  commands::WaitReason ReasonToWait(commands::Session& session, const PreparedCommand& command,
                                    aof::AdmissionState log) const;
  commands::WaitReason ReasonToWaitForPublish(const commands::Session& session,
                                              const PreparedCommand& command) const;

  ThreadState& thread_;
  Committer& committer_;
  MemoryAdmission& memory_;
  RoleGate& gate_;
  aof::PlaceClaim log_claim_;  // The last admitted command has reserved this space in the log.
};

}  // namespace holdfast
