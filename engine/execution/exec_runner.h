// Runs EXEC. It locks the keys of all queued commands and the watched keys, checks the watches,
// runs the commands, and logs their changes as one atomic record.
//
// A transaction that contains scripts, or whose cold values do not fit into memory together, runs
// step by step under the script lock instead. So does one whose pages cannot be read in advance.
// One thread uses this class.
#pragma once

#include <optional>
#include <span>

#include "engine/commands/scripts.h"
#include "engine/execution/admission.h"
#include "engine/execution/memory/command_memory.h"
#include "engine/execution/memory/memory_admission.h"
#include "engine/execution/script_runner.h"
#include "engine/execution/stages/committer.h"
#include "engine/execution/state/prepared_command.h"
#include "engine/execution/state/thread_state.h"

namespace holdfast {

class ScriptRun;

class ExecRunner {
 public:
  ExecRunner(ThreadState& thread, Committer& committer, MemoryAdmission& memory,
             Admission& admission, ScriptRunner& scripts)
      : thread_(thread),
        committer_(committer),
        memory_(memory),
        admission_(admission),
        scripts_(scripts) {}

  Outcome Run(commands::Session& session, const commands::CommandEntry& exec, ReplySink& reply);
  Outcome RunStepwise(commands::Session& session, const commands::CommandEntry& exec,
                      ReplySink& reply);

 private:
  Outcome LockAndRun(commands::Session& session, const commands::CommandEntry& exec,
                     ReplySink& reply);
  std::optional<Outcome> HoldUnlessReserved(commands::Session& session,
                                            keyspace::LockedShards& locks, ReplySink& reply);
  void RunLocked(commands::Session& session, ReplySink& reply, keyspace::LockedShards& locks);
  void RunSteps(commands::Session& session, ScriptRun& scripts, ReplySink& reply);
  Outcome HandOver(commands::Session& session, const commands::CommandEntry& exec, bool stepwise,
                   const ReplySink& reply, keyspace::LockedShards& locks);
  Outcome ParkOrFail(commands::Session& session, Fetched fetched);
  bool MustLeaveIoThread(const commands::Session& session) const;
  bool CountsAreExact(keyspace::LockedShards& gate, bool waits_long);
  commands::WaitReason ReasonToWaitForPause(const commands::Session& session) const;
  bool WatchIsBroken(commands::Session& session, keyspace::KeyAccess& access) const;
  bool CheckWatchesForSteps(commands::Session& session, ReplySink& reply);

  ThreadState& thread_;
  Committer& committer_;
  MemoryAdmission& memory_;
  Admission& admission_;
  ScriptRunner& scripts_;
  CommandMemory reservations_{thread_};
};

}  // namespace holdfast
