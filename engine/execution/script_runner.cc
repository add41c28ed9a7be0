#include "engine/execution/script_runner.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "aof/read/settings_commands.h"
#include "aof/write/log_front.h"
#include "engine/commands/sharding_node.h"
#include "engine/core/settings_keeper.h"
#include "engine/execution/cluster/settings_gate.h"
#include "engine/execution/cluster/shard_check.h"
#include "engine/execution/library_keeper.h"
#include "engine/execution/script_run.h"
#include "engine/execution/script_scheduler.h"
#include "engine/execution/stages/deferred_command.h"
#include "engine/execution/stages/invoke.h"
#include "engine/execution/stages/long_arguments.h"
#include "engine/execution/stages/park.h"
#include "engine/execution/state/command_traits.h"
#include "engine/keyspace/cold_key_flag.h"
#include "holdfast/check.h"

namespace holdfast {

using commands::CommandEntry;
using commands::Session;
using commands::WaitReason;
using keyspace::LockedShards;

namespace {

void NoteChangeForOtherGroups(ThreadState& thread, bool revokes_logins) {
  if (commands::ShardingNode* sharding = thread.execution.services().sharding)
    sharding->NoteSharedChange(revokes_logins);
}

}  // namespace

Outcome ScriptRunner::Run(Session& session, const PreparedCommand& command, ReplySink& reply) {
  HF_DCHECK(NeedsScriptLock(*command.entry) && session.deferred == nullptr);
  needed_standby_ = false;
  ScriptAdmission admission;
  if (const WaitReason reason = admission_.AdmitScript(session, command, admission);
      reason != WaitReason::kNone)
    return Park(thread_.core, session, reason);
  ScriptLock& lock = thread_.script;
  ScriptScheduler& scheduler = thread_.execution.script_scheduler();
  const bool on_io_thread = lock.MustPark(session);
  if (on_io_thread && thread_.loader.FetchBeforeScript(session, command))
    return Park(thread_.core, session, WaitReason::kColdKeys);
  if (on_io_thread && QueuesAtOnce(command.entry) && !thread_.batch.paused())
    return Defer(session, command, reply, /*to_queue=*/true);
  const bool takes_long = command.entry->Has(commands::kWrite);  // It may compile a library.
  if (on_io_thread && takes_long) {
    lock.Release();
  } else if (!lock.held() && !on_io_thread && !lock.has_standby()) {
    thread_.keyspace.LetOthersIn();
    lock.Hold(scheduler.Take());
  } else if (!lock.held() && !scheduler.RunsLong()) {
    lock.Hold(scheduler.TryTake());
  }
  if (thread_.batch.paused() && !takes_long) [[unlikely]] {
    // The flags of a script can be read only under the script lock.
    if (!lock.held()) return Park(thread_.core, session, WaitReason::kScript);
    if (IsPaused(*command.entry, command.args))
      return Park(thread_.core, session, WaitReason::kPause);
  }
  if (lock.held() && !ServesDestination(thread_.keyspace, session)) [[unlikely]] {
    lock.Release();
    return Park(thread_.core, session, WaitReason::kLeader);
  }
  if (lock.held() && RunLocked(session, command, admission, on_io_thread, reply))
    return Outcome::kReplied;
  if (lock.has_standby()) return Park(thread_.core, session, WaitReason::kScript);
  HF_CHECK(on_io_thread);
  return Defer(session, command, reply, needed_standby_ && queue_.is_open);
}

Outcome ScriptRunner::Defer(Session& session, const PreparedCommand& command,
                            const ReplySink& reply, bool to_queue) {
  session.deferred =
      std::make_shared<DeferredCommand>(session, *command.entry, command.args, reply);
  if (to_queue) {
    queue_.commands.push_back(session.deferred);
  } else {
    thread_.script.Release();
    thread_.execution.script_scheduler().Submit(session.deferred);
  }
  return Park(thread_.core, session, WaitReason::kOtherThread);
}

bool ScriptRunner::ChangesSettings(const Session& session, const PreparedCommand& command) const {
  return thread_.role.permit() != nullptr && ChangesSharedSettings(thread_.core, session, command);
}

// The command stays on its thread, because it may have to close its own connection.
Outcome ScriptRunner::RunSettingsChange(Session& session, const PreparedCommand& command,
                                        ReplySink& reply) {
  ScriptLock& lock = thread_.script;
  ScriptScheduler& scheduler = thread_.execution.script_scheduler();
  const bool on_io_thread = lock.MustPark(session);
  if (!lock.held()) lock.Hold(on_io_thread ? scheduler.TryTake() : scheduler.Take());
  if (!lock.held()) return Park(thread_.core, session, WaitReason::kScript);
  lock.BeginSteps(on_io_thread);
  RunUnseenStep(session, *command.entry, command.args, reply);
  Commit(session);
  return Outcome::kReplied;
}

bool ScriptRunner::RunLocked(Session& session, const PreparedCommand& command,
                             const ScriptAdmission& admission, bool on_io_thread,
                             ReplySink& reply) {
  thread_.script.BeginScript(command.key, on_io_thread);
  ScriptRun run(thread_, *this, session, admission);
  const std::string_view refusal = run.RefusalForMemory(*command.entry, command.args);
  thread_.loader.BeginScript(session.database, command);
  refusal.empty() ? CallHandler(session, command, run, reply) : reply.Error(refusal);
  thread_.loader.EndScript();
  needed_standby_ = run.needs_standby();
  if (run.must_move()) {
    HF_CHECK(thread_.script.abortable() || thread_.script.has_standby());
    thread_.script.EndAbortable();
    thread_.stats.DiscardPostponed();
    thread_.notifier.DiscardAbortedEvents();
  } else if (thread_.script.abortable()) {
    EndAbortable();
  }
  Commit(session);
  return !run.must_move();
}

void ScriptRunner::EndAbortable() {
  HF_DCHECK(thread_.script.abortable());
  thread_.script.EndAbortable();
  thread_.script.KeepHits();
  thread_.stats.KeepPostponed();
  thread_.notifier.EndNested();
}

bool ScriptRunner::IsPaused(const CommandEntry& entry,
                            std::span<const std::string_view> args) const {
  if (!thread_.batch.paused()) [[likely]]
    return false;
  if (!NeedsScriptLock(entry) || !entry.Has(commands::kMayReplicate)) return false;
  const script::Flags flags =
      ScriptRun::DeclaredFlags(thread_.execution.script_scheduler().machine(), entry, args);
  return (flags & script::kNoWrites) == 0;
}

void ScriptRunner::CallHandler(Session& session, const PreparedCommand& command,
                               commands::Scripts& scripts, ReplySink& reply) {
  HF_DCHECK(thread_.script.running());
  const CommandEntry& entry = *command.entry;
  // MONITOR shows EVAL before the commands that it calls. Other commands are shown afterwards.
  if (thread_.core.clients().Monitored() && entry.spec->group == commands::Group::kScripting &&
      entry.Has(commands::kSkipMonitor))
    thread_.stats.QueueMonitorLine(session, command);
  LockedShards none(thread_.keyspace);
  keyspace::KeyAccess access(thread_.keyspace, {});
  commands::CommandContext context =
      MakeContext(thread_, session, entry, command.args, reply, {}, access, none);
  context.scripts = &scripts;
  entry.spec->handler(context);
  if (context.changed) {  // FUNCTION has changed a library, and is logged as it was sent.
    thread_.stats.counters().changes.Add(1);
    libraries_changed_ = true;
    if (thread_.log.ChangeLog() != nullptr)
      thread_.log.RecordWithOriginalName(session.database, context);
  }
  session.log_position =
      std::max(session.log_position, thread_.execution.libraries().log_position());
  thread_.batch.CountBytes(thread_.execution.script_scheduler().NoteFigures());
}

Outcome ScriptRunner::RunStep(Session& session, const CommandEntry& entry,
                              std::span<const std::string_view> args, ReplySink& reply) {
  HF_CHECK(thread_.script.running());
  if (entry.Has(commands::kWrite)) {
    const std::string_view refusal = RefusalOfLongArguments(entry, args, kCopiesOfWrite);
    if (!refusal.empty()) [[unlikely]] {
      reply.Error(refusal);
      return Outcome::kReplied;
    }
  }
  const CallStats::NestedCall call = thread_.stats.BeginNested(reply);
  const Outcome outcome = RunUnseenStep(session, entry, args, reply);
  if (outcome == Outcome::kReplied)
    thread_.stats.EndNested(call, session, {.args = args, .entry = &entry, .key = {}}, reply);
  return outcome;
}

Outcome ScriptRunner::RunUnseenStep(Session& session, const CommandEntry& entry,
                                    std::span<const std::string_view> args, ReplySink& reply) {
  HF_DCHECK(thread_.script.running());
  PreparedCommand command{.args = args, .entry = &entry, .key = {}};
  if (entry.one_key) command.key = thread_.script.Handle(session.database, args[1]);
  thread_.notifier.BeginNested();
  // This also makes the log copy the arguments, which are freed before the commit.
  thread_.log.group().set_transaction(true);
  if (entry.LockingFor(args) == commands::Locking::kEachShard) {
    LockedShards all(thread_.keyspace);  // The handler visits shards that are not locked for it.
    all.LockGate();
    thread_.script.Mark(all);
  }
  if (entry.Has(commands::kAdmin) && ChangesSettings(session, command)) [[unlikely]] {
    thread_.core.settings().BeginChange();
    settings_changed_ = true;
  }
  const Outcome outcome = commands_.Run(session, command, args, reply);
  HF_CHECK(outcome == Outcome::kReplied || thread_.script.abortable());
  thread_.loader.Unpin();
  commands_.Reset();
  if (session.reserved.active()) [[unlikely]]
    session.in_script ? session.reserved.Release() : session.reserved.Keep();
  return outcome;
}

void ScriptRunner::Commit(Session& session) {
  thread_.notifier.EndNested();  // An aborted script may have found keys expired.
  {
    LockedShards locks(thread_.keyspace);
    thread_.script.LockMarked(locks);
    keyspace::KeyAccess access(thread_.keyspace, AccessFor(thread_, session));
    const bool logs_settings = std::exchange(settings_changed_, false) && RecordSettingsChange();
    if (libraries_changed_) [[unlikely]]
      NoteChangeForOtherGroups(thread_, /*revokes_logins=*/false);
    committer_.CommitFor(session, access, locks);
    if (logs_settings) [[unlikely]]
      thread_.role.role().settings().EndChange(session.written_position);
    if (std::exchange(libraries_changed_, false))
      thread_.execution.libraries().set_log_position(session.written_position);
    thread_.script.Unmark();
  }
  thread_.stats.FlushMonitorLines(session);
  thread_.batch.CountBytes(thread_.execution.script_scheduler().Trim());
}

// Returns whether a record has been added to the changes that are about to be committed.
bool ScriptRunner::RecordSettingsChange() {
  const std::optional<SettingsRecord> record = thread_.core.settings().EndChange();
  if (!record) return false;
  const std::string text = FormatSettings(*record);
  const std::string_view command[] = {aof::kSettingsCommand, text};
  keyspace::ChangeLog* log = thread_.log.ChangeLog();
  HF_CHECK(log != nullptr);
  log->Record(0, command);
  thread_.stats.counters().changes.Add(1);
  NoteChangeForOtherGroups(thread_, record->ends_revoked_logins || !record->deleted_users.empty());
  ClusterRole& role = thread_.role.role();
  role.settings().BeginChange(record->mark, role.log().tail());
  return true;
}

bool ScriptRunner::MayMeetColdKeys() const {
  const BatchState& batch = thread_.batch;
  if (batch.rules().spills && batch.evicts() &&
      (batch.budget().AboveHigh(0) || batch.budget().leaving() > 0))
    return true;
  return keyspace::ColdKeyFlag::AnyKeyIsCold(thread_.keyspace);
}

}  // namespace holdfast
