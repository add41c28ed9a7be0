// Executes the commands of clients, both of connections and of embedded sessions.
//
// An Executor belongs to one thread, or an embedded session borrows one for each call
// (executor_pool.h). A command normally runs to its end on the calling thread. The caller may
// prepare a batch first, so that the memory of all its keys is prefetched:
//
//   executor.BeginTurn();
//   for (auto& command : batch) executor.Prepare(session, command);
//   executor.Prefetch(batch);
//   for (auto& command : batch) executor.Execute(session, command, reply);
//   executor.EndTurn();
//
// A reply may be sent once the store's log has reached `session.log_position`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include "engine/commands/spec/stamp.h"
#include "engine/execution/admission.h"
#include "engine/execution/cluster/role_gate.h"
#include "engine/execution/command_runner.h"
#include "engine/execution/exec_runner.h"
#include "engine/execution/memory/key_remover.h"
#include "engine/execution/memory/memory_admission.h"
#include "engine/execution/script_runner.h"
#include "engine/execution/stages/committer.h"
#include "engine/execution/state/command_lookup.h"
#include "engine/execution/state/prepared_command.h"
#include "engine/execution/state/thread_state.h"
#include "engine/session/session.h"
#include "holdfast/reply.h"

namespace holdfast {

class DeferredCommand;

class Executor final {
 public:
  explicit Executor(Execution& execution);
  ~Executor();
  Executor(const Executor&) = delete;
  Executor& operator=(const Executor&) = delete;

  static constexpr size_t kMaxBatch = kMaxPrefetchedCommands;

  // Reads the time for all commands of this turn.
  void BeginTurn();
  // Looks the command up, and hashes its key.
  void Prepare(const commands::Session& session, PreparedCommand& command);
  void Prefetch(std::span<const PreparedCommand> batch);
  Outcome Execute(commands::Session& session, const PreparedCommand& command, ReplySink& reply);
  // Hands the records of this turn to the log.
  void EndTurn();

  // After a command was parked for cold keys, the caller may add the keys of the next commands with
  // LookAhead, and must then call StartLoads. It calls ReleaseLoads once these commands have run.
  // StartLoads returns true if the page cache had all keys. The session's listener is not told
  // then, and the command can be executed again at once.
  static bool WantsLoads(const commands::Session& session) {
    return session.loads != nullptr && !session.loads->started();
  }
  void LookAhead(commands::Session& session, const PreparedCommand& command);
  bool StartLoads(commands::Session& session);
  void ReleaseLoads(commands::Session& session);

  // Answers a command that was parked with an error instead, and counts it as rejected.
  void Refuse(commands::Session& session, const PreparedCommand& command, ReplySink& reply,
              std::string_view error);
  // Gives up the session's command that is blocked, or that another thread runs.
  void DropDeferred(commands::Session& session);
  // Discards the session's transaction and watches.
  void ResetTransaction(commands::Session& session);
  // In a cluster, this checks the login for a command that is forwarded without being executed.
  std::optional<Outcome> AwaitUsers(commands::Session& session, const PreparedCommand& command,
                                    ReplySink& reply) {
    return gate_.AwaitUsers(session, command, reply);
  }

  // Runs a write of the store's own, for DEBUG POPULATE. It is neither counted nor monitored.
  Outcome ExecuteUnseen(commands::Session& session, const PreparedCommand& command,
                        ReplySink& reply);
  // Runs a command that an I/O thread has handed over. Returns false if it has to wait first. If
  // its slot is not served any more, it returns true, and the command goes back to its session.
  bool RunOffloaded(DeferredCommand& command);
  // Runs a command that was admitted elsewhere, with the given time and random numbers. It is never
  // refused or parked. The calling thread may block.
  void Apply(const commands::Stamp& stamp, commands::Session& session,
             const PreparedCommand& command, ReplySink& reply);

  commands::ThreadStatistics& statistics() { return thread_.stats.counters(); }
  // The time that this thread has spent on cold reads since BeginTurn.
  uint64_t InlineReadNs() {
    return thread_.batch.cycles().Nanoseconds(thread_.loader.inline_reader().turn_ticks());
  }
  ScriptRunner& scripts() { return scripts_; }
  ScriptLock& script_lock() { return thread_.script; }

 private:
  // The start of a command's duration, and whether it was rejected and is thus counted already.
  struct CallRecord {
    uint64_t started_ticks;
    bool rejected = false;
  };

  Outcome ExecuteWithReply(commands::Session& session, const PreparedCommand& command,
                           ReplySink& reply);
  Outcome Call(commands::Session& session, const PreparedCommand& command, ReplySink& reply);
  Outcome Dispatch(commands::Session& session, const PreparedCommand& command, ReplySink& reply);
  Outcome ContinueDeferred(commands::Session& session, const PreparedCommand& command,
                           ReplySink& reply, CallRecord& record);
  std::optional<Outcome> RetryBlocked(commands::Session& session, const PreparedCommand& command,
                                      ReplySink& reply, CallRecord& record,
                                      commands::WaitReason& reason);
  Outcome TakeBack(commands::Session& session);
  void TakeReply(commands::Session& session, ReplySink& reply, CallRecord& record);
  void DeleteFoundExpired(Outcome outcome);
  Outcome TakeReplyPart(commands::Session& session, ReplySink& reply);
  void ProduceReplyPart(DeferredCommand& command);
  void FinishCommand() {
    committer_.Finish();
    commands_.Reset();
  }

  ThreadState thread_;
  CommandLookup lookup_{thread_.core.table()};
  Committer committer_{thread_};
  KeyRemover remover_{thread_, committer_};
  MemoryAdmission memory_{thread_, remover_};
  RoleGate gate_{thread_, remover_};
  Admission admission_{thread_, committer_, memory_, gate_};
  CommandRunner commands_{thread_, committer_, memory_};
  ScriptRunner scripts_{thread_, committer_, admission_, commands_};
  ExecRunner transactions_{thread_, committer_, memory_, admission_, scripts_};
};

}  // namespace holdfast
