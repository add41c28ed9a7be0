#include "engine/execution/executor.h"

#include <fmt/core.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <memory>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include "engine/execution/cluster/displaced_waiters.h"
#include "engine/execution/cluster/sharded_refusals.h"
#include "engine/execution/offload.h"
#include "engine/execution/stages/deferred_command.h"
#include "engine/execution/stages/long_arguments.h"
#include "engine/execution/stages/park.h"
#include "engine/execution/stages/reject.h"
#include "engine/execution/stages/reply_sinks.h"
#include "engine/execution/state/command_traits.h"
#include "engine/session/tracking.h"
#include "holdfast/check.h"

namespace holdfast {

using commands::CommandEntry;
using commands::Session;
using commands::WaitReason;

namespace {

// EVAL and FCALL name their keys after the number of keys. Returns 0 if there is no key.
size_t FirstKeyOfScript(const CommandEntry& entry, std::span<const std::string_view> args) {
  constexpr size_t kNumber = 2;
  if (!NeedsScriptLock(entry) || entry.spec->keys.empty()) return 0;
  const bool counts_keys = entry.spec->keys[0].find == commands::KeySpec::Find::kKeyNum;
  return counts_keys && args.size() > kNumber && args[kNumber] != "0" ? kNumber + 1 : 0;
}

}  // namespace

namespace {

// `args` come from MoveToBlocks. A string's value keeps its block, but names and the elements of
// collections are copied.
[[gnu::noinline]] bool RefuseLongWrite(const CommandEntry& entry,
                                       std::span<const std::string_view> args, ReplySink& reply) {
  const bool only_value_is_long = entry.spec->group == commands::Group::kString && entry.one_key &&
                                  args.size() > 1 && args[1].size() < commands::kLongValueBytes;
  const size_t copies = only_value_is_long ? 0 : kCopiesOfWrite;
  const std::string_view refusal =
      args.empty() ? commands::errors::kNoMemory : RefusalOfLongArguments(entry, args, copies);
  if (!refusal.empty()) reply.Error(refusal);
  return !refusal.empty();
}

}  // namespace

Executor::Executor(Execution& execution) : thread_(execution) {}

Executor::~Executor() = default;

void Executor::BeginTurn() {
  thread_.BeginTurn();
  thread_.loader.inline_reader().BeginTurn();
}

void Executor::EndTurn() {
  admission_.EndTurn();
  thread_.EndTurn();
}

void Executor::Prepare(const Session& session, PreparedCommand& command) {
  command.entry = lookup_.Resolve(command.args);
  if (command.entry == nullptr) return;
  const size_t place = command.entry->one_key ? 1 : FirstKeyOfScript(*command.entry, command.args);
  if (place == 0 || command.args.size() <= place) return;
  // The handle is filled in place. Copying one that has just been written stalls the processor.
  keyspace::KeyHandle& key = command.key;
  const std::string_view name = command.args[place];
  key.ref.name = name;
  key.ref.hash = memtable::KeyedHash(thread_.keyspace.seed(), name);
  key.ref.slot = memtable::SlotOf(name);
  key.shard = &thread_.keyspace.ShardOf(key.ref.slot);
  key.database = session.database;
  __builtin_prefetch(key.shard, 1);
}

void Executor::Prefetch(std::span<const PreparedCommand> batch) {
  if (batch.size() > 1) thread_.locker.Prefetch(batch);
  thread_.stats.RestartTimer();
}

// The one choice between a transaction, a script and an ordinary command. It has been admitted.
[[gnu::always_inline]] inline Outcome Executor::Dispatch(Session& session,
                                                         const PreparedCommand& command,
                                                         ReplySink& reply) {
  const CommandEntry& entry = *command.entry;
  HF_DCHECK(entry.Runs() && entry.ArityFits(command.args.size()));
  if (NeedsScriptLock(entry)) [[unlikely]]
    return scripts_.Run(session, command, reply);
  thread_.script.Release();  // The command may have to wait for a thread that wants this lock.
  if (IsExec(entry)) return transactions_.Run(session, entry, reply);
  if (entry.Has(commands::kAdmin) && scripts_.ChangesSettings(session, command)) [[unlikely]]
    return scripts_.RunSettingsChange(session, command, reply);
  const std::span<const std::string_view> args =
      entry.Has(commands::kWrite) ? commands_.MoveToBlocks(command.args) : command.args;
  if (args.data() != command.args.data() && RefuseLongWrite(entry, args, reply)) [[unlikely]]
    return Outcome::kReplied;
  return commands_.Run(session, command, args, reply);
}

[[gnu::always_inline]] inline Outcome Executor::Call(Session& session,
                                                     const PreparedCommand& command,
                                                     ReplySink& reply) {
  CallRecord record{.started_ticks = thread_.stats.last_ticks()};
  const uint64_t errors = reply.errors();
  bool was_blocked = false;
  Outcome outcome = Outcome::kReplied;
  if (session.deferred == nullptr) [[likely]] {
    // Reading the tier does not count towards a command's duration, whichever thread does it.
    const InlineReader& reader = thread_.loader.inline_reader();
    const uint64_t read_ticks = reader.turn_ticks();
    outcome = Dispatch(session, command, reply);
    record.started_ticks += reader.turn_ticks() - read_ticks;
  } else {
    was_blocked = WaitsForKeys(session);
    outcome = ContinueDeferred(session, command, reply, record);
  }
  FinishCommand();
  // As in Redis, MONITOR shows a command after it has run, so SELECT appears with its new database.
  // A blocking command is shown when it begins to wait.
  const bool parked = outcome == Outcome::kParked;
  if (thread_.core.clients().Monitored() && !was_blocked && !record.rejected &&
      (!parked || WaitsForKeys(session))) [[unlikely]]
    thread_.stats.FeedMonitors(session, command);
  if (parked || record.rejected) [[unlikely]]
    return outcome;
  bool failed = reply.errors() != errors;
  if (failed) [[unlikely]] {
    // An error inside a transaction is no failure of EXEC.
    failed = !(session.has_counted && IsExec(*command.entry));
    thread_.stats.RecordError(session, reply);
  }
  thread_.stats.RecordCall(session, command, record.started_ticks, failed);
  return outcome;
}

// A parked command finds its keys again when it runs.
inline void Executor::DeleteFoundExpired(Outcome outcome) {
  if (thread_.expired_keys.Empty()) [[likely]]
    return;
  if (outcome == Outcome::kParked) return thread_.expired_keys.Clear();
  remover_.DeleteFoundExpired();
  thread_.stats.RestartTimer();
}

Outcome Executor::Execute(Session& session, const PreparedCommand& command, ReplySink& reply) {
  using commands::ReplyMode;
  ReplyMode& mode = session.reply_mode;
  if (mode == ReplyMode::kOn) [[likely]]
    return ExecuteWithReply(session, command, reply);
  if (mode == ReplyMode::kSkipNext) mode = ReplyMode::kSkipThis;
  PushesOnly pushes(reply, mode);
  const Outcome outcome = ExecuteWithReply(session, command, pushes);
  if (mode == ReplyMode::kSkipThis)
    mode = outcome == Outcome::kParked ? ReplyMode::kSkipNext : ReplyMode::kOn;
  return outcome;
}

Outcome Executor::ExecuteWithReply(Session& session, const PreparedCommand& command,
                                   ReplySink& reply) {
  // An added command may have been removed while another thread ran it. Its reply is still wanted.
  if (command.entry == nullptr && session.deferred != nullptr) [[unlikely]] {
    const CommandEntry& entry = session.deferred->entry();
    return ExecuteWithReply(session, {.args = command.args, .entry = &entry, .key = {}}, reply);
  }
  session.shared.last_command.store(command.entry, std::memory_order_relaxed);
  session.shared.last_interaction_ms.store(thread_.batch.monotonic_ms(), std::memory_order_relaxed);
  session.wait.reason = WaitReason::kNone;
  std::atomic<bool>& blocked = session.shared.blocked;
  // A deferred command is admitted by the thread that runs it, and may be done already.
  std::optional<Outcome> outcome;
  const uint64_t written_before = session.written_position;
  if (session.deferred == nullptr) [[likely]]
    outcome = admission_.Admit(session, command, reply);
  if (!outcome) [[likely]] {
    if (blocked.load(std::memory_order_relaxed)) [[unlikely]]
      blocked.store(false, std::memory_order_relaxed);  // CLIENT INFO looks at its own session.
    outcome = Call(session, command, reply);
    DeleteFoundExpired(*outcome);
  }
  if (thread_.role.in_cluster()) [[unlikely]]
    gate_.Leave(session, *outcome, written_before);
  const bool parked = *outcome == Outcome::kParked;
  HF_DCHECK(parked == (session.wait.reason != WaitReason::kNone));
  if (session.loads != nullptr) [[unlikely]]
    thread_.loader.Settle(session, *outcome);
  if (thread_.loader.inline_reader().TakeHasReadPages()) [[unlikely]] {
    memory_.MakeRoomForReads();
    thread_.stats.RestartTimer();
  }
  if (session.reserved.active() && session.wait.reason != WaitReason::kMemory &&
      session.wait.reason != WaitReason::kColdKeys) [[unlikely]]
    session.reserved.Release();
  if (!parked) session.disk_wait_since_ms.reset();
  if (session.caching_given && !parked) [[unlikely]]
    commands::EndCaching(session, command.entry);
  // A read of the tier is part of running a command. Whoever sees a client blocked in BLPOP must be
  // able to rely on its place among the waiters.
  const bool is_blocked =
      parked && (session.wait.reason != WaitReason::kColdKeys || session.deferred != nullptr);
  if (blocked.load(std::memory_order_relaxed) != is_blocked) [[unlikely]]
    blocked.store(is_blocked, std::memory_order_relaxed);
  return *outcome;
}

// The session's command is blocked on keys, or another thread runs it.
Outcome Executor::ContinueDeferred(Session& session, const PreparedCommand& command,
                                   ReplySink& reply, CallRecord& record) {
  const std::shared_ptr<DeferredCommand> deferred = session.deferred;
  if (!NeedsScriptLock(*command.entry)) thread_.script.Release();
  WaitReason reason = deferred->waits() ? WaitReason::kKeys : WaitReason::kOtherThread;
  if (deferred->waits()) deferred->NoteRetryTime(thread_.core.clock().MonotonicNs());
  if (!deferred->Done() && deferred->MustTry()) {
    if (const auto outcome = RetryBlocked(session, command, reply, record, reason)) return *outcome;
  }
  if (deferred->Done()) {
    if (deferred->session().wait.reason == WaitReason::kLeader) [[unlikely]]
      return TakeBack(session);
    if (deferred->HasMoreParts()) return TakeReplyPart(session, reply);
    TakeReply(session, reply, record);
    return Outcome::kReplied;
  }
  if (!deferred->waits()) return Park(thread_.core, session, reason);
  if (thread_.core.clock().MonotonicNs() < deferred->until_ns() || !deferred->Claim())
    return Park(thread_.core, session, reason, deferred->WakeTimeNs());
  DropDeferred(session);
  reply.NullArray();
  return Outcome::kReplied;
}

// Returns nothing if the command has not run. It then waits for `reason`, unless another thread has
// answered it. The caller keeps the deferred command alive.
std::optional<Outcome> Executor::RetryBlocked(Session& session, const PreparedCommand& command,
                                              ReplySink& reply, CallRecord& record,
                                              WaitReason& reason) {
  DeferredCommand& waiter = *session.deferred;
  const WaiterFate fate =
      thread_.role.in_cluster() ? FateOfWaiter(thread_.core, waiter) : WaiterFate::kStays;
  if (fate != WaiterFate::kStays) [[unlikely]] {
    reason = WaitReason::kLogBacklog;  // A new map reaches the store through the log.
    if (fate == WaiterFate::kSealed || !waiter.Claim()) return std::nullopt;
    DropDeferred(session);
    if (fate == WaiterFate::kLeaves) return Park(thread_.core, session, WaitReason::kLeader);
    Reject(thread_, session, command, reply, kCrossSlotText);
    record.rejected = true;
    return Outcome::kReplied;
  }
  reason = admission_.AdmitResumed(session, command);
  if (reason != WaitReason::kNone) return std::nullopt;
  // It may have lost its permission while it waited. If the claim fails, it has been answered.
  if (!acl::StillMay(session, thread_.core.users(), *command.entry, command.args) && waiter.Claim())
      [[unlikely]] {
    DropDeferred(session);
    record.rejected = RejectIfDenied(thread_, session, command, reply);
    if (record.rejected) return Outcome::kReplied;
  }
  return commands_.Run(session, command, waiter.Args(), reply);
}

// The other thread has found that this group does not serve the command's slot any more.
Outcome Executor::TakeBack(Session& session) {
  const std::shared_ptr<DeferredCommand> deferred = std::move(session.deferred);
  HF_CHECK(deferred->Done() && !deferred->waits() && deferred->session().watches.empty());
  deferred->Abandon();
  if (IsExec(deferred->entry())) {
    commands::Transaction& transaction = session.transaction;
    transaction = std::move(deferred->session().transaction);
    session.shared.transaction_length.store(static_cast<uint32_t>(transaction.queue.size()),
                                            std::memory_order_relaxed);
    session.shared.queued_bytes.store(transaction.queued_bytes, std::memory_order_relaxed);
  }
  return Park(thread_.core, session, WaitReason::kLeader);
}

// The next part is produced while this one is being sent, unless the client is behind.
Outcome Executor::TakeReplyPart(Session& session, ReplySink& reply) {
  HF_CHECK(session.connection != nullptr && session.takes_reply_in_parts);
  DeferredCommand& deferred = *session.deferred;
  deferred.TakePart(reply);
  session.log_position = std::max(session.log_position, deferred.log_position());
  if (!session.connection->AcceptsReplyPart())
    return Park(thread_.core, session, WaitReason::kReader);
  deferred.BeginNextPart(reply);
  thread_.execution.offload().Submit(session.deferred);
  return Park(thread_.core, session, WaitReason::kOtherThread);
}

// The length of the reply has been sent, so only the end of the connection can report an error.
void Executor::ProduceReplyPart(DeferredCommand& command) {
  HF_CHECK(command.has_taken_part() && !command.is_cut_short());
  std::unique_ptr<commands::ReplyRest>& rest = command.session().reply_rest;
  const Result<bool> has_more = rest->Continue(command.sink());
  if (!has_more.value_or(false)) rest.reset();
  if (has_more) return;
  command.MarkCutShort();
  thread_.core.Report(
      LogLevel::kWarning,
      fmt::format("The connection of client {} is closed in the middle of a reply to '{}', because "
                  "the cold tier cannot be read: {}",
                  command.session().id, command.entry().spec->name, has_more.error().message));
}

// The command is counted here, with the time that it took on the other thread.
void Executor::TakeReply(Session& session, ReplySink& reply, CallRecord& record) {
  const std::shared_ptr<DeferredCommand> deferred = std::move(session.deferred);
  HF_CHECK(deferred->Done());
  deferred->Abandon();
  keyspace::LockedShards none(thread_.keyspace);
  if (deferred->waits()) committer_.blocked().Remove(session, *deferred, none);
  deferred->ReplyTo(reply);
  session.log_position = std::max(session.log_position, deferred->log_position());
  session.written_position = std::max(session.written_position, deferred->written_position());
  session.SetDatabase(deferred->database());
  session.close_after_reply |= deferred->is_cut_short();
  session.has_counted = deferred->session().has_counted;
  record = {.started_ticks = thread_.batch.cycles().Ticks() - deferred->ticks(),
            .rejected = deferred->refused()};
}

void Executor::Refuse(Session& session, const PreparedCommand& command, ReplySink& reply,
                      std::string_view error) {
  HF_CHECK(session.deferred == nullptr);
  session.wait = {};
  session.reserved.Release();
  session.shared.blocked.store(false, std::memory_order_relaxed);
  Reject(thread_, session, command, reply, error);
}

void Executor::DropDeferred(Session& session) {
  const std::shared_ptr<DeferredCommand> deferred = std::move(session.deferred);
  if (deferred == nullptr) return;
  deferred->Abandon();
  if (!deferred->waits()) return;
  static_cast<void>(deferred->Claim());  // From now on no writer serves it.
  keyspace::LockedShards none(thread_.keyspace);
  committer_.blocked().Remove(session, *deferred, none);
  committer_.WakeOthers();
}

void Executor::ResetTransaction(Session& session) {
  holdfast::ResetTransaction(thread_.keyspace, session);
}

void Executor::LookAhead(Session& session, const PreparedCommand& command) {
  thread_.loader.LookAhead(session, command);
}

bool Executor::StartLoads(Session& session) {
  HF_CHECK(WantsLoads(session));
  memory_.MakeRoomForReads();
  const bool ready = thread_.loader.inline_reader().Start(*session.loads);
  thread_.stats.RestartTimer();
  return ready;
}

void Executor::ReleaseLoads(Session& session) {
  thread_.loader.Release(session);
  session.reserved.Release();
}

// The command was admitted before it was handed over, but it may have to wait or be rejected now.
bool Executor::RunOffloaded(DeferredCommand& command) {
  HF_CHECK(!command.Done() && !command.waits());
  const uint64_t started = thread_.batch.cycles().Ticks();
  Session& session = command.session();
  if (command.HasMoreParts()) {
    ProduceReplyPart(command);
    command.CountReply(thread_.keyspace.requests());
    command.AddTicks(thread_.batch.cycles().Ticks() - started);
    return true;
  }
  const std::vector<std::string_view> args = command.Args();
  PreparedCommand prepared{.args = args, .entry = &command.entry(), .key = {}};
  if (command.entry().one_key) prepared.key = thread_.keyspace.Handle(session.database, args[1]);
  session.wait = {};
  // It has already waited behind the older writes.
  session.disk_wait_since_ms = thread_.batch.monotonic_ms() - WriteVerdict::kWaitForAllReservedMs;
  const uint64_t written_before = session.written_position;
  thread_.role.Adopt(session.permit);
  std::optional<Outcome> outcome = admission_.Admit(session, prepared, command.sink());
  if (outcome == Outcome::kReplied) command.MarkRefused();
  // BACKUP and SHUTDOWN change no data, and a failover must not wait for them.
  if (command.entry().Has(commands::kAdmin)) thread_.batch.EndWrites();
  if (!outcome)
    outcome = command.stepwise()
                  ? transactions_.RunStepwise(session, command.entry(), command.sink())
                  : Dispatch(session, prepared, command.sink());
  FinishCommand();
  DeleteFoundExpired(*outcome);
  const bool is_done = outcome == Outcome::kReplied || session.wait.reason == WaitReason::kLeader;
  if (thread_.role.in_cluster() && is_done) gate_.Leave(session, *outcome, written_before);
  if (is_done && command.entry().Has(commands::kListsRange))
    command.CountReply(thread_.keyspace.requests());
  command.AddTicks(thread_.batch.cycles().Ticks() - started);
  return is_done;
}

Outcome Executor::ExecuteUnseen(Session& session, const PreparedCommand& command,
                                ReplySink& reply) {
  session.wait = {};
  std::optional<Outcome> outcome = admission_.Admit(session, command, reply);
  if (!outcome) outcome = Dispatch(session, command, reply);
  FinishCommand();
  session.reserved.Release();
  return *outcome;
}

void Executor::Apply(const commands::Stamp& stamp, Session& session, const PreparedCommand& command,
                     ReplySink& reply) {
  HF_CHECK(session.load_listener == nullptr && !session.may_block);
  const CommandEntry* entry = command.entry;
  if (entry == nullptr || !entry->Runs() || !entry->ArityFits(command.args.size()))
    return reply.Error("ERR this command cannot be applied");
  thread_.batch.Stamp(stamp.now_ms, stamp.seed);
  // Data that does not fit goes over the limit, because a refusal would make this store differ.
  static_cast<void>(remover_.MakeRoomForReplay(command));
  if (session.transaction.open && Admission::Queue(session, command, reply)) return;
  while (true) {
    session.wait = {};
    const Outcome outcome = Dispatch(session, command, reply);
    FinishCommand();
    if (outcome == Outcome::kReplied) return;
    thread_.script.Release();  // The script that it waits for may need the lock.
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
}

}  // namespace holdfast
