// Decides which group of a sharded cluster has to run a command, and refuses the commands that no
// single group can run (sharding-design.md, rules K1 to K4). It takes no shard lock, so the runners
// check again (shard_check.h). The RoleGate owns it, and one thread uses it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "engine/commands/placement.h"
#include "engine/execution/cluster/command_reach.h"
#include "engine/execution/cluster/session_notes.h"
#include "engine/execution/cluster/shard_check.h"
#include "engine/execution/state/prepared_command.h"
#include "engine/execution/state/thread_state.h"
#include "holdfast/reply.h"

namespace holdfast {

class SlotGate {
 public:
  explicit SlotGate(ThreadState& thread) : thread_(thread), finder_(thread.core) {}

  // Sets the session's destination. Returns false if it has rejected the command.
  bool Inspect(commands::Session& session, const PreparedCommand& command, ReplySink& reply);
  // The next two concern the command that was inspected last.
  bool IsForThisGroup() const { return verdict_ != ShardVerdict::kNotServed; }
  // Returns nothing if the command may run now on this leader. Otherwise it has been parked, or
  // refused because it has waited too long for the end of a move.
  std::optional<Outcome> EnterLeader(commands::Session& session, const PreparedCommand& command,
                                     ReplySink& reply);
  // The session's command has ended, or goes to another node.
  void Forget(const commands::Session& session) { flush_since_ms_.Forget(session.id); }

  // The run of a script or of an added command.
  struct Caller {
    std::string_view name;
    bool is_counted = false;
  };
  // Returns the error for a command that a script of `session` calls, or an empty text.
  std::string RefusalInScript(const commands::Session& session, Caller& caller,
                              const commands::CommandEntry& entry,
                              std::span<const std::string_view> args);

 private:
  const commands::Placement* CurrentPlacement();
  bool HasAwaitedMoveTooLong(const commands::Session& session);
  bool IsThrottled(const commands::Session& session, const commands::CommandEntry& entry);
  void RejectCrossSlot(commands::Session& session, const PreparedCommand& command,
                       ReplySink& reply);
  void CountCrossSlot(const commands::Session& session, std::string_view kind,
                      std::string_view name);

  ThreadState& thread_;
  ReachFinder finder_;
  std::shared_ptr<const commands::Placement> placement_;
  uint64_t map_version_ = 0;
  ShardVerdict verdict_ = ShardVerdict::kRuns;
  bool would_be_refused_ = false;
  SessionNotes<std::optional<int64_t>> flush_since_ms_;
  std::map<size_t, int64_t> reported_ms_;  // The keys are short hashes of the reported names.
};

}  // namespace holdfast
