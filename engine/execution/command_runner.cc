#include "engine/execution/command_runner.h"

#include <chrono>
#include <thread>
#include <utility>

#include "engine/commands/prepared_work.h"
#include "engine/execution/cluster/shard_check.h"
#include "engine/execution/offload.h"
#include "engine/execution/script_scheduler.h"
#include "engine/execution/stages/deferred_command.h"
#include "engine/execution/stages/invoke.h"
#include "engine/execution/stages/park.h"
#include "engine/execution/stages/serve_overdue.h"
#include "engine/session/client_state.h"
#include "holdfast/check.h"

namespace holdfast {

using commands::CommandContext;
using commands::Session;
using commands::WaitReason;
using keyspace::KeyHandle;
using keyspace::LockedShards;

namespace {

bool StreamsReply(const ThreadState& thread, const Session& session,
                  const commands::CommandEntry& entry) {
  return entry.Has(commands::kListsRange) && !thread.script.running() &&
         commands::MayStreamReply(session);
}

}  // namespace

// KEYS, SCAN and DBSIZE lock one shard after the other, so no script may run meanwhile: they would
// see half of it. INFO is allowed to.
Outcome CommandRunner::RunWithOtherLocking(Session& session, const PreparedCommand& command,
                                           std::span<const std::string_view> args,
                                           ReplySink& reply) {
  const bool reads_each_shard = command.entry->Has(commands::kReadonly) &&
                                command.entry->LockingFor(args) == commands::Locking::kEachShard;
  if (thread_.script.running() || !reads_each_shard) [[likely]]
    return LockAndRun(session, command, args, reply);
  const ScriptScheduler::Overview overview(thread_.execution.script_scheduler());
  if (!overview) return Park(thread_.core, session, WaitReason::kScript);
  return LockAndRun(session, command, args, reply);
}

Outcome CommandRunner::LockAndRun(Session& session, const PreparedCommand& command,
                                  std::span<const std::string_view> args, ReplySink& reply) {
  ThreadState& thread = thread_;
  LockedShards locks(thread.keyspace);
  std::span<const KeyHandle> keys = thread.locker.Lock(session.database, command, args, locks);
  if (!thread.script.MayUse(locks) || !AllServed(keys) || locks.HoldsGate() ||
      thread.execution.overdue_waiters().Any() ||
      reservations_.MayNeedMuch(session, *command.entry, args) ||
      (KeyLoader::MayBeCold(keys) && !KeyLoader::AllHot(*command.entry, keys))) [[unlikely]] {
    if (const auto outcome = RemoveObstacles(session, command, args, reply, locks, keys))
      return *outcome;
  }
  keyspace::KeyAccess access(thread.keyspace, AccessFor(thread, session));
  if (session.deferred != nullptr && !committer_.blocked().Resume(session, access, locks))
      [[unlikely]]
    return Park(thread.core, session, WaitReason::kKeys, session.deferred->WakeTimeNs());
  const bool is_step = thread.script.running();
  CommandContext context =
      MakeContext(thread, session, *command.entry, args, reply, keys, access, locks);
  context.blocks = blocks_;
  context.in_exec = thread.script.in_exec();
  context.may_wait = is_step ? !thread.script.abortable() : session.load_listener == nullptr;
  context.may_block = session.may_block && !is_step;
  context.may_stream = StreamsReply(thread, session, *command.entry);
  context.prepared = &prepared_;
  context.outbox = is_step ? &thread.notifier.outbox() : nullptr;
  thread.log.group().set_blocks(blocks_);
  Invoke(thread, context);
  if (context.must_wait || context.run_again || !context.unknown_keys.empty() || session.blocking)
      [[unlikely]]
    return RunAgainOrPark(command, context);
  if (is_step) [[unlikely]] {
    thread.notifier.EndNested();
  } else {
    committer_.CommitFor(session, access, locks);
  }
  if (context.wait) [[unlikely]] {
    committer_.blocked().Block(context);
    return Park(thread.core, session, WaitReason::kKeys, session.deferred->WakeTimeNs());
  }
  if (context.last_answer) [[unlikely]] {
    locks.Release();
    if (!is_step) committer_.WakeOthers();  // The reply may take long.
    context.last_answer();
  }
  return Outcome::kReplied;
}

// The keys are locked, but a script, a move of slots, an overdue waiter, a lack of memory or a cold
// key may be in the way. Returns nothing once the keys are locked and the command can run.
std::optional<Outcome> CommandRunner::RemoveObstacles(Session& session,
                                                      const PreparedCommand& command,
                                                      std::span<const std::string_view> args,
                                                      ReplySink& reply, LockedShards& locks,
                                                      std::span<const KeyHandle>& keys) {
  ScriptLock& script = thread_.script;
  const auto park = [&](WaitReason reason) { return Park(thread_.core, session, reason); };
  const OverdueWaiters& overdue = thread_.execution.overdue_waiters();
  for (int tries = 0;; keys = thread_.locker.Lock(session.database, command, args, locks)) {
    if (!script.MayUse(locks)) {
      if (script.Yield(locks, tries)) continue;
      if (prepared_ == nullptr || !prepared_->waits_for_scripts || script.held())
        return park(WaitReason::kScript);
      script.Hold(thread_.execution.script_scheduler().Take());
      script.Release();
      continue;
    }
    if (!AllServed(keys) || locks.HoldsGate()) {
      if (const ShardVerdict verdict = RecheckShards(thread_, session, *command.entry, args);
          verdict != ShardVerdict::kRuns) {
        locks.Release();
        return HoldForShards(thread_, session, *command.entry, verdict, reply);
      }
    }
    if (overdue.Any() && MayServeOverdue(thread_, session)) {
      if (const auto waiter = overdue.Using(keys)) {
        locks.Release();
        const WaitReason reason = ServeOverdue(thread_, committer_, session, *waiter);
        if (reason != WaitReason::kNone) return park(reason);
        continue;
      }
    }
    const bool all_hot = !KeyLoader::MayBeCold(keys) || KeyLoader::AllHot(*command.entry, keys);
    if (all_hot && !reservations_.MayNeedMuch(session, *command.entry, args)) return std::nullopt;
    if (!all_hot && script.abortable()) return park(WaitReason::kOtherThread);
    thread_.loader.ClearWanted();
    thread_.loader.WantKeysOf(session.database, *command.entry, args);
    if (StreamsReply(thread_, session, *command.entry)) thread_.loader.LeaveLongStringsCold();
    if (const Reserved reserved = reservations_.Reserve(session, reply);
        reserved != Reserved::kGranted) {
      locks.Release();
      return reserved == Reserved::kWait ? park(WaitReason::kMemory) : Outcome::kReplied;
    }
    if (all_hot) return std::nullopt;
    if (!script.running() && memory_.ReaderMustWait(session, *command.entry, keys))
      return park(WaitReason::kMemory);
    if (script.running() && memory_.ScriptMustWait()) {
      locks.Release();
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
      continue;
    }
    const Fetched fetched = thread_.loader.Fetch(session, locks, reply);
    if (fetched == Fetched::kReady) return std::nullopt;
    HF_CHECK(locks.HoldsNothing());
    if (fetched == Fetched::kMustPark) return park(WaitReason::kColdKeys);
    if (fetched == Fetched::kFailed) return Outcome::kReplied;
  }
}

// The handler has changed nothing and has not replied. Its context says what it needs.
Outcome CommandRunner::RunAgainOrPark(const PreparedCommand& command, CommandContext& context) {
  Session& session = context.session;
  const bool takes_long = context.must_wait || !context.unknown_keys.empty();
  if (thread_.script.abortable() && takes_long)
    return Park(thread_.core, session, WaitReason::kOtherThread);
  if (!context.unknown_keys.empty()) {
    HF_CHECK(thread_.log.group().Empty() || thread_.script.running());
    const Fetched fetched = thread_.loader.FetchFound(context);
    if (fetched == Fetched::kMustPark) return Park(thread_.core, session, WaitReason::kColdKeys);
    if (fetched == Fetched::kFailed) return Outcome::kReplied;
    return LockAndRun(session, command, context.args, context.reply);
  }
  if (context.run_again) {
    HF_CHECK(thread_.log.group().Empty() || thread_.script.running());
    if (prepared_ != nullptr && prepared_->needs_step) return RunAsStep(command, context);
    HF_CHECK(context.locks.HoldsNothing());
    return LockAndRun(session, command, context.args, context.reply);
  }
  if (context.must_wait) {
    HF_CHECK(thread_.log.group().Empty() && !context.may_wait);
    session.deferred =
        std::make_shared<DeferredCommand>(session, context.entry, context.args, context.reply);
    Execution& execution = thread_.execution;
    (context.waits_briefly ? execution.brief_offload() : execution.offload())
        .Submit(session.deferred);
    return Park(thread_.core, session, WaitReason::kOtherThread);
  }
  HF_CHECK(session.blocking.has_value());
  return Park(thread_.core, session,
              session.blocking->on_log ? WaitReason::kLogSync : WaitReason::kReplicas,
              session.blocking->until_ns);
}

// The command runs like a script that calls only it. Its handler can then release the locks for as
// long as it needs, because clients that want one of its shards are parked.
Outcome CommandRunner::RunAsStep(const PreparedCommand& command, CommandContext& context) {
  HF_CHECK(context.may_wait && !thread_.script.running());
  ScriptLock& script = thread_.script;
  context.locks.Release();
  prepared_.reset();
  if (!script.held()) script.Hold(thread_.execution.script_scheduler().Take());
  // The map may have changed while no lock was held.
  if (!ServesDestination(thread_.keyspace, context.session)) {
    script.Release();
    return Park(thread_.core, context.session, WaitReason::kLeader);
  }
  script.BeginSteps(/*on_io_thread=*/false);
  thread_.notifier.BeginNested();
  thread_.log.group().set_transaction(true);  // The log copies effects that are freed earlier.
  const Outcome outcome = LockAndRun(context.session, command, context.args, context.reply);
  HF_CHECK(outcome == Outcome::kReplied);
  LockedShards locks(thread_.keyspace);
  script.LockMarked(locks);
  keyspace::KeyAccess access(thread_.keyspace, AccessFor(thread_, context.session));
  committer_.CommitFor(context.session, access, locks);
  script.Unmark();
  locks.Release();
  script.Release();
  return outcome;
}

std::span<const std::string_view> CommandRunner::CopyLargeArguments(
    std::span<const std::string_view> args) {
  HF_CHECK(blocks_.empty());
  args_.assign(args.begin(), args.end());
  for (std::string_view& arg : args_) {
    if (arg.size() < CommandContext::kBlockBytes) continue;
    BlockRef block = BlockRef::Adopt(CountedBlock::TryCreate(arg.size()));
    if (!block) return {};
    arg.copy(block->data(), arg.size());
    block->size = arg.size();
    arg = block->view();
    blocks_.push_back(std::move(block));
  }
  return args_;
}

void CommandRunner::ReleaseBlocks() {
  thread_.log.group().set_blocks({});  // A command that was parked has not cleared its group.
  blocks_.clear();
  // One command with a million arguments must not hold that memory for the life of the thread.
  constexpr size_t kKeptArguments = 4096;
  if (args_.capacity() > kKeptArguments) std::vector<std::string_view>().swap(args_);
}

}  // namespace holdfast
