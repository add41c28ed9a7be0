#include "engine/execution/exec_runner.h"

#include <fmt/core.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "engine/commands/server/info.h"
#include "engine/commands/transaction/handlers.h"
#include "engine/execution/cluster/shard_check.h"
#include "engine/execution/memory/writes_after_oom.h"
#include "engine/execution/offload.h"
#include "engine/execution/script_run.h"
#include "engine/execution/script_scheduler.h"
#include "engine/execution/stages/deferred_command.h"
#include "engine/execution/stages/invoke.h"
#include "engine/execution/stages/park.h"
#include "engine/execution/stages/reject.h"
#include "engine/execution/state/command_traits.h"
#include "engine/execution/transaction_keys.h"
#include "holdfast/check.h"

namespace holdfast {

using commands::CommandEntry;
using commands::Locking;
using commands::QueuedCommand;
using commands::Session;
using commands::WaitReason;
using keyspace::KeyAccess;
using keyspace::KeyHandle;
using keyspace::LockedShards;

namespace {

// Writes that began before the count was asked for may each time add keys whose existence in the
// tier is not known.
constexpr int kTriesForCounts = 4;
// The values of so many keys are read together, however large they are.
constexpr size_t kMostKeysAtOnce = 16;

std::vector<std::string_view> ArgumentsOf(const QueuedCommand& queued) {
  return {queued.args.begin(), queued.args.end()};
}

bool QueuesLocking(const Session& session, Locking locking) {
  return std::ranges::any_of(session.transaction.queue, [locking](const QueuedCommand& queued) {
    if (queued.entry->spec->refine_locking == nullptr) [[likely]]
      return queued.entry->spec->locking == locking;
    return queued.entry->LockingFor(ArgumentsOf(queued)) == locking;
  });
}

// Another thread runs the transaction with a copy of the session, and only the selected database is
// copied back. So it must not subscribe, and may contain only the listed connection commands.
bool MayChangeThreads(const Session& session, std::span<const std::string_view> harmless) {
  return std::ranges::none_of(session.transaction.queue, [harmless](const QueuedCommand& queued) {
    const commands::CommandSpec& spec = *queued.entry->spec;
    if (spec.group == commands::Group::kPubSub) return spec.Has(commands::kWhileSubscribed);
    return spec.group == commands::Group::kConnection &&
           std::ranges::find(harmless, spec.name) == harmless.end();
  });
}

constexpr std::string_view kMayBeOffloaded[] = {"select", "ping", "echo"};
constexpr std::string_view kMayRunOnScriptThread[] = {"select", "ping", "echo", "client|id",
                                                      "client|getname"};

// The caller holds the script lock or shard locks. They are released unless the transaction may
// run.
std::optional<Outcome> HoldUnlessServed(ThreadState& thread, Session& session,
                                        const CommandEntry& exec, LockedShards& locks,
                                        ReplySink& reply) {
  const ShardVerdict verdict = RecheckShards(thread, session, exec, {});
  if (verdict == ShardVerdict::kRuns) return std::nullopt;
  locks.Release();
  thread.script.Release();
  return HoldForShards(thread, session, exec, verdict, reply);
}

// No plan foresees the replies of commands that read single items, so they count once written.
bool ReserveReplies(ThreadState& thread, const Session& session, eviction::Reservation& reserved,
                    uint64_t written_bytes) {
  eviction::RequestBudget& requests = thread.keyspace.requests();
  if (written_bytes <= requests.NegligibleBytes() || session.is_applier) [[likely]]
    return true;
  const uint64_t bytes = written_bytes + written_bytes / 4;
  return reserved.Raise(requests, bytes - std::min(bytes, session.reserved.wanted()));
}

// Runs each queued command that is still permitted, as one element of the reply. `run_one` returns
// whether a command that a script has called has lacked memory.
template <typename RunOne>
void RunQueue(ThreadState& thread, Session& session, std::span<const QueuedCommand> queue,
              ReplySink& reply, const RunOne& run_one) {
  HF_DCHECK(session.watches.empty());
  session.transaction.open = false;  // The commands see no open transaction.
  reply.Array(queue.size());
  const uint64_t errors_before = reply.errors();
  const uint64_t written_before = reply.WrittenBytes();
  eviction::Reservation of_replies;
  WritesAfterOom writes;
  for (const QueuedCommand& queued : queue) {
    const CommandEntry& entry = *queued.entry;
    const std::vector<std::string_view> args = ArgumentsOf(queued);
    if (!writes.Admits(entry, args)) [[unlikely]] {
      reply.Error("OOM command not run, because an earlier one of the transaction lacked memory");
      continue;
    }
    const PreparedCommand command{.args = args, .entry = &entry, .key = {}};
    const uint64_t errors = reply.errors();
    if (entry.Has(commands::kReadonly) &&
        !ReserveReplies(thread, session, of_replies, reply.WrittenBytes() - written_before))
        [[unlikely]] {
      reply.Error(
          "OOM command not run, because the transaction's replies exceed the request budget");
      writes.NoteFailure(entry, args);
      continue;
    }
    const bool has_failed_inside =
        StillAllowed(thread, session, command, reply) && run_one(command);
    if (reply.errors() == errors) [[likely]]
      continue;
    // A script can also end with Redis's OOM for `maxmemory`, or with an error of its own.
    if (NeedsScriptLock(entry) ? has_failed_inside : reply.error_code() == "OOM")
      writes.NoteFailure(entry, args);
  }
  session.has_counted = reply.errors() != errors_before;
}

// Of the commands that visit all shards, only a plain INFO does with approximate counts of keys.
bool NeedsExactCounts(const commands::Transaction& transaction) {
  return std::ranges::any_of(transaction.queue, [](const QueuedCommand& queued) {
    const auto args = ArgumentsOf(queued);
    return queued.entry->LockingFor(args) == Locking::kEachShard &&
           (queued.entry->spec->name != "info" || commands::InfoNeedsExactCounts(args));
  });
}

}  // namespace

Outcome ExecRunner::Run(Session& session, const CommandEntry& exec, ReplySink& reply) {
  HF_DCHECK(IsExec(exec) && !thread_.script.running());
  if (!session.transaction.open) {
    reply.Error("ERR EXEC without MULTI");
    return Outcome::kReplied;
  }
  if (session.transaction.failed) {
    ResetTransaction(thread_.keyspace, session);
    reply.Error("EXECABORT Transaction discarded because of previous errors.");
    return Outcome::kReplied;
  }
  if (AnyPart(session, exec, NeedsScriptLock) ||
      scripts_.ChangesSettings(session, {.args = {}, .entry = &exec, .key = {}})) [[unlikely]]
    return RunStepwise(session, exec, reply);
  return LockAndRun(session, exec, reply);
}

Outcome ExecRunner::LockAndRun(Session& session, const CommandEntry& exec, ReplySink& reply) {
  LockedShards locks(thread_.keyspace);
  // A transaction cannot be parked once it has begun. That matters for commands that read the tier
  // while they run: those that list or count keys, and those that find further keys.
  const bool has_tier = thread_.keyspace.cold_store() != nullptr;
  std::optional<keyspace::ExactCounts::Looking> counting;
  if (has_tier && QueuesLocking(session, Locking::kEachShard))
    counting.emplace(thread_.keyspace.exact_counts());
  const bool reads_tier = counting || (has_tier && QueuesLocking(session, Locking::kFindsKeys));
  const bool needs_exact_counts = counting && NeedsExactCounts(session.transaction);
  int tries_for_counts = needs_exact_counts ? kTriesForCounts : counting ? 1 : 0;
  int tries_for_script = 0;
  const auto in_steps = [&] {
    locks.Release();
    thread_.loader.Unpin();
    return RunStepwise(session, exec, reply);
  };
  for (Fetched fetched = Fetched::kLookAgain; fetched != Fetched::kReady;) {
    const std::span<const KeyHandle> keys = thread_.locker.LockTransaction(session, locks);
    if (!thread_.script.MayUse(locks)) [[unlikely]] {
      if (thread_.script.Yield(locks, tries_for_script)) continue;
      return Park(thread_.core, session, WaitReason::kScript);
    }
    if (!AllServed(keys) || locks.HoldsGate()) [[unlikely]] {
      if (const auto held = HoldUnlessServed(thread_, session, exec, locks, reply)) return *held;
    }
    HF_CHECK(!reads_tier || locks.HoldsGate());
    if (reads_tier && MustLeaveIoThread(session))
      return HandOver(session, exec, /*stepwise=*/false, reply, locks);
    if (tries_for_counts > 0 && !CountsAreExact(locks, /*waits_long=*/needs_exact_counts)) {
      --tries_for_counts;
      continue;
    }
    const bool swaps = locks.HoldsGate() && SwapsDatabases(session.transaction);
    const bool may_read = KeyLoader::MayBeCold(keys) || swaps;
    if (!may_read && !reservations_.TransactionMayNeedMuch(session)) [[likely]]
      break;
    WantKeysOfTransaction(thread_, session);
    if (const auto held = HoldUnlessReserved(session, locks, reply)) return *held;
    if (!may_read) break;
    if (swaps) WantKeysWatchedAcrossSwaps(thread_, session, locks);
    const bool may_step = MayChangeThreads(session, kMayRunOnScriptThread) &&
                          thread_.loader.wanted().size() > kMostKeysAtOnce &&
                          thread_.batch.budget().limited();
    if (!PagesAreForeseeable(thread_, session)) return in_steps();
    if (may_step && thread_.loader.WasDeclined(session)) {
      locks.Release();
      thread_.loader.Unpin();
      // If what was read in place stayed, the transaction would be held back and read it again.
      if (!thread_.script.MustPark(session)) memory_.EvictToLowMark();
      return RunStepwise(session, exec, reply);
    }
    fetched = thread_.loader.Fetch(session, locks, reply, /*optional=*/may_step);
    if (fetched == Fetched::kMustPark || fetched == Fetched::kFailed)
      return ParkOrFail(session, fetched);
    if (fetched == Fetched::kReady && thread_.loader.in_window()) return in_steps();
  }
  RunLocked(session, reply, locks);
  thread_.stats.FlushMonitorLines(session);
  ResetTransaction(thread_.keyspace, session);
  return Outcome::kReplied;
}

// The whole transaction is refused if its replies cannot fit.
std::optional<Outcome> ExecRunner::HoldUnlessReserved(Session& session, LockedShards& locks,
                                                      ReplySink& reply) {
  HF_DCHECK(session.transaction.open && !thread_.script.running());
  const Reserved reserved = reservations_.Reserve(session, reply);
  if (reserved == Reserved::kGranted) [[likely]]
    return std::nullopt;
  locks.Release();
  if (reserved == Reserved::kWait) return Park(thread_.core, session, WaitReason::kMemory);
  return ParkOrFail(session, Fetched::kFailed);
}

// The locks are released at the end.
void ExecRunner::RunLocked(Session& session, ReplySink& reply, LockedShards& locks) {
  const std::vector<QueuedCommand> queue = std::move(session.transaction.queue);
  KeyAccess access(thread_.keyspace, AccessFor(thread_, session));
  if (WatchIsBroken(session, access)) {
    reply.NullArray();
  } else {
    thread_.log.group().set_transaction(true);
    commands::ForgetWatches(session, thread_.keyspace, locks);  // Its own writes break no watch.
    std::vector<KeyHandle> keys;
    RunQueue(thread_, session, queue, reply, [&](const PreparedCommand& command) {
      const CommandEntry& entry = *command.entry;
      keys.clear();
      if (commands::NamesKeys(entry.LockingFor(command.args)))
        thread_.locker.Collect(session.database, entry, command.args, keys);
      commands::CommandContext context =
          MakeContext(thread_, session, entry, command.args, reply, keys, access, locks);
      context.in_transaction = true;
      context.outbox = &thread_.notifier.outbox();
      const CallStats::NestedCall call = thread_.stats.BeginNested(reply);
      Invoke(thread_, context);
      HF_CHECK(!context.wait && !context.must_wait && !context.run_again);
      thread_.notifier.EndNested();
      thread_.stats.EndNested(call, session, command, reply);
      return false;
    });
  }
  committer_.CommitFor(session, access, locks);
  locks.Release();
}

Outcome ExecRunner::RunStepwise(Session& session, const CommandEntry& exec, ReplySink& reply) {
  HF_CHECK(session.transaction.open && !thread_.script.running());
  const auto park = [&](WaitReason reason) { return Park(thread_.core, session, reason); };
  ScriptLock& lock = thread_.script;
  const bool on_io_thread = lock.MustPark(session);
  LockedShards locks(thread_.keyspace);
  if (on_io_thread && MayChangeThreads(session, kMayRunOnScriptThread)) {
    const WaitReason reason = ReasonToWaitForPause(session);
    return reason != WaitReason::kNone ? park(reason)
                                       : HandOver(session, exec, /*stepwise=*/true, reply, locks);
  }
  ScriptAdmission admission;
  const WaitReason reason =
      admission_.AdmitScript(session, {.args = {}, .entry = &exec, .key = {}}, admission);
  if (reason != WaitReason::kNone) return park(reason);
  // A transaction that must stay on an I/O thread cannot park once it has begun. So it parks before
  // that until all keys that its commands and scripts name are known, and pins those that it read.
  if (on_io_thread && scripts_.MayMeetColdKeys()) {
    locks.LockGate();
    WantKeysOfTransaction(thread_, session);
    const Fetched fetched = thread_.loader.Fetch(session, locks, reply);
    locks.Release();
    if (fetched != Fetched::kReady) return ParkOrFail(session, fetched);
  }
  ScriptScheduler& scheduler = thread_.execution.script_scheduler();
  if (!lock.held()) lock.Hold(on_io_thread ? scheduler.TryTake() : scheduler.Take());
  if (!lock.held()) return park(WaitReason::kScript);
  if (const auto held = HoldUnlessServed(thread_, session, exec, locks, reply)) return *held;
  ScriptRun run(thread_, scripts_, session, admission, /*holds_clients=*/on_io_thread);
  for (const QueuedCommand& queued : session.transaction.queue) {
    const std::vector<std::string_view> args = ArgumentsOf(queued);
    const std::string_view refusal = run.RefusalForMemory(*queued.entry, args);
    if (!refusal.empty()) {
      ResetTransaction(thread_.keyspace, session);
      reply.Error(fmt::format("EXECABORT Transaction discarded because of: {}", refusal));
      return Outcome::kReplied;
    }
    if (scripts_.IsPaused(*queued.entry, args)) return park(WaitReason::kPause);
  }
  lock.BeginSteps(on_io_thread);  // From here on, this thread reads cold keys itself.
  if (CheckWatchesForSteps(session, reply)) RunSteps(session, run, reply);
  scripts_.Commit(session);
  ResetTransaction(thread_.keyspace, session);
  return Outcome::kReplied;
}

void ExecRunner::RunSteps(Session& session, ScriptRun& scripts, ReplySink& reply) {
  const std::vector<QueuedCommand> queue = std::move(session.transaction.queue);
  session.reserved.Release();  // Each step reserves for itself.
  thread_.script.set_in_exec(true);
  RunQueue(thread_, session, queue, reply, [&](const PreparedCommand& command) {
    if (!NeedsScriptLock(*command.entry)) {
      scripts_.RunStep(session, *command.entry, command.args, reply);
      return false;
    }
    const uint64_t failures = scripts.memory_failures();
    const CallStats::NestedCall call = thread_.stats.BeginNested(reply);
    scripts_.CallHandler(session, command, scripts, reply);
    thread_.stats.EndNested(call, session, command, reply);
    return scripts.memory_failures() != failures;
  });
  thread_.script.set_in_exec(false);
}

Outcome ExecRunner::HandOver(Session& session, const CommandEntry& exec, bool stepwise,
                             const ReplySink& reply, LockedShards& locks) {
  HF_CHECK(session.deferred == nullptr && session.load_listener != nullptr);
  const std::string_view words[] = {exec.spec->name};
  session.deferred = std::make_shared<DeferredCommand>(session, exec, words, reply);
  session.deferred->TakeTransaction(session, thread_.keyspace, locks);
  locks.Release();
  if (stepwise) {
    session.deferred->MarkStepwise();
    thread_.execution.script_scheduler().Submit(session.deferred);
  } else {
    thread_.execution.offload().Submit(session.deferred);
  }
  return Park(thread_.core, session, WaitReason::kOtherThread);
}

Outcome ExecRunner::ParkOrFail(Session& session, Fetched fetched) {
  if (fetched == Fetched::kMustPark) return Park(thread_.core, session, WaitReason::kColdKeys);
  HF_CHECK(fetched == Fetched::kFailed);
  ResetTransaction(thread_.keyspace, session);
  return Outcome::kReplied;
}

// The transaction may read the tier, and all shards are locked. It stays on its thread while
// MONITOR is in use, which must see the real session.
bool ExecRunner::MustLeaveIoThread(const Session& session) const {
  return session.load_listener != nullptr && !thread_.core.clients().Monitored() &&
         MayChangeThreads(session, kMayBeOffloaded) &&
         std::ranges::any_of(thread_.keyspace.shards(),
                             [](const keyspace::Shard& shard) { return shard.cold_keys != 0; });
}

// Otherwise it releases the locks, and asks the tier about the keys whose existence is not known.
// If that fails, the command that needs the count reports the error.
bool ExecRunner::CountsAreExact(LockedShards& gate, bool waits_long) {
  keyspace::Keyspace& keyspace = thread_.keyspace;
  int database = 0;
  while (database < keyspace.databases() && keyspace.SizeOf(gate, database).unknown == 0)
    ++database;
  if (database == keyspace.databases()) return true;
  gate.Release();
  if (keyspace::BoundedCounting* bounded = keyspace.cold_store()->bounded_counting();
      bounded != nullptr && !waits_long) {
    bounded->Settle(gate);
    return false;
  }
  for (; database < keyspace.databases(); ++database)
    static_cast<void>(keyspace.exact_counts().AskForUnknown(database));
  return false;
}

// A paused transaction is not handed to the script thread, which would run it after the pause even
// if its client had disconnected.
WaitReason ExecRunner::ReasonToWaitForPause(const Session& session) const {
  if (!thread_.batch.paused()) [[likely]]
    return WaitReason::kNone;
  const ScriptScheduler::Turn turn = thread_.execution.script_scheduler().TryTake();
  if (!turn) return WaitReason::kScript;
  const bool held = std::ranges::any_of(session.transaction.queue, [&](const auto& queued) {
    return scripts_.IsPaused(*queued.entry, ArgumentsOf(queued));
  });
  return held ? WaitReason::kPause : WaitReason::kNone;
}

// A watched key that has expired since WATCH counts as changed, even if it is not deleted yet.
bool ExecRunner::WatchIsBroken(Session& session, KeyAccess& access) const {
  if (session.watch_mark.changed.load(std::memory_order_relaxed)) return true;
  return std::ranges::any_of(session.watches, [&](const commands::Watch& watch) {
    const KeyHandle key = thread_.keyspace.Handle(watch.database, watch.key);
    HF_DCHECK(key.shard->lock.Held());
    return access.Expired(key) &&
           !key.shard->watchers.KnownAsExpired(key.database, key.name(), &session.watch_mark);
  });
}

// Returns false if the transaction must not run, after it has sent the reply. It marks all shards,
// so that no other change comes between this check and the steps.
bool ExecRunner::CheckWatchesForSteps(Session& session, ReplySink& reply) {
  LockedShards gate(thread_.keyspace);
  do {
    gate.LockGate();
    thread_.loader.ClearWanted();
    thread_.loader.WantWatched(session);
    const Fetched fetched = thread_.loader.Fetch(session, gate, reply);
    HF_CHECK(fetched != Fetched::kMustPark);
    if (fetched == Fetched::kFailed) return false;
  } while (gate.HoldsNothing());
  thread_.script.Mark(gate);
  KeyAccess access(thread_.keyspace, AccessFor(thread_, session));
  if (WatchIsBroken(session, access)) {
    reply.NullArray();
    return false;
  }
  commands::ForgetWatches(session, thread_.keyspace, gate);
  return true;
}

}  // namespace holdfast
