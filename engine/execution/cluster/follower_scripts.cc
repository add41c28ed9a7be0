#include "engine/execution/cluster/follower_scripts.h"

#include <algorithm>

#include "engine/commands/cluster_node.h"
#include "engine/execution/cluster/command_route.h"
#include "engine/execution/script_scheduler.h"
#include "engine/execution/stages/deferred_command.h"
#include "engine/execution/state/command_traits.h"
#include "engine/session/client_identity.h"
#include "engine/session/tracking.h"

namespace holdfast {
namespace {

// Calls `visit` with the command, or for EXEC with each queued command, if `wanted` holds for it.
template <typename Visit>
void VisitParts(const commands::Session& session, const PreparedCommand& command,
                bool (*wanted)(const commands::CommandEntry&), const Visit& visit) {
  if (wanted(*command.entry)) visit(*command.entry, command.args);
  if (!IsExec(*command.entry)) return;
  for (const commands::QueuedCommand& queued : session.transaction.queue) {
    if (wanted(*queued.entry))
      visit(*queued.entry, std::vector<std::string_view>(queued.args.begin(), queued.args.end()));
  }
}

}  // namespace

FollowerScripts::Copies::~Copies() {
  for (const std::shared_ptr<DeferredCommand>& command : commands_) command->Abandon();
}

std::shared_ptr<DeferredCommand> FollowerScripts::Copies::Add(
    const commands::Session& session, const commands::CommandEntry& entry,
    std::span<const std::string_view> args, const ReplySink& reply) {
  // The client's own listener may be gone before the command has run.
  commands::Session sender;
  commands::ActFor(session, sender);
  sender.load_listener = this;
  return commands_.emplace_back(std::make_shared<DeferredCommand>(sender, entry, args, reply));
}

bool FollowerScripts::Copies::Done() const {
  return std::ranges::all_of(commands_, [](const auto& command) { return command->Done(); });
}

bool FollowerScripts::PrepareForwarding(const commands::Session& session,
                                        const PreparedCommand& command, const ReplySink& reply) {
  if (!AnyPart(session, *command.entry, ChangesScripts)) [[likely]]
    return true;
  const int64_t now_ms = thread_.core.clock().MonotonicMs();
  const bool has_begun = copies_.Has(session.id);
  Copies& copies = copies_.Of(session.id, now_ms);
  if (has_begun) return copies.Done();
  thread_.script.Release();
  VisitParts(
      session, command, ChangesScripts,
      [&](const commands::CommandEntry& entry, std::span<const std::string_view> args) {
        if (entry.Has(commands::kWrite)) {  // A library arrives through the log.
          changers_.Of(session.id, now_ms);
        } else {
          thread_.execution.script_scheduler().Submit(copies.Add(session, entry, args, reply));
        }
      });
  return copies.Done();
}

bool FollowerScripts::AwaitsLibraries(const commands::Session& session,
                                      const commands::CommandEntry& entry) const {
  return changers_.Has(session.id) &&
         AnyPart(session, entry,
                 [](const commands::CommandEntry& part) { return part.spec->name == "fcall_ro"; });
}

FollowerScripts::Place FollowerScripts::Locate(const commands::Session& session,
                                               const PreparedCommand& command) {
  // This node could not track the keys that a script reads on the leader. Without a leader,
  // NOSCRIPT lets the client go on with EVAL_RO.
  if (!AnyPart(session, *command.entry, ReadsByScriptName) ||
      commands::TrackingFlags(session) != 0 || thread_.role.role().node().Leader().id == 0)
    return Place::kHere;
  ScriptScheduler& scheduler = thread_.execution.script_scheduler();
  if (!thread_.script.held() && !scheduler.RunsLong()) thread_.script.Hold(scheduler.TryTake());
  if (!thread_.script.held()) return Place::kNotKnownYet;
  const script::Machine& machine = scheduler.machine();
  bool has_all = true;
  VisitParts(session, command, ReadsByScriptName,
             [&](const commands::CommandEntry& entry, std::span<const std::string_view> args) {
               has_all &= entry.spec->name == "fcall_ro"
                              ? machine.libraries().FindFunction(args[1]) != nullptr
                              : machine.Find(args[1]) != nullptr;
             });
  if (!has_all) thread_.script.Release();
  return has_all ? Place::kHere : Place::kLeader;
}

bool FollowerScripts::ConcernsBusyScript(const commands::CommandEntry& entry) const {
  return entry.spec->group == commands::Group::kScripting && entry.Has(commands::kAllowBusy) &&
         thread_.execution.script_scheduler().Busy();
}

}  // namespace holdfast
