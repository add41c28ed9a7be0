#include "engine/execution/admission.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "engine/commands/arguments.h"
#include "engine/commands/cluster_node.h"
#include "engine/commands/persistence.h"
#include "engine/commands/replication.h"
#include "engine/execution/cluster/slot_gate.h"
#include "engine/execution/memory/command_memory.h"
#include "engine/execution/script_scheduler.h"
#include "engine/execution/stages/long_arguments.h"
#include "engine/execution/stages/park.h"
#include "engine/execution/stages/reject.h"
#include "engine/execution/stages/serve_overdue.h"
#include "engine/execution/state/command_traits.h"
#include "holdfast/check.h"

namespace holdfast {

using commands::CommandEntry;
using commands::Session;
using commands::WaitReason;

namespace {

constexpr std::string_view kAwaitsFirstSyncText =
    "LOADING this replica has not received its primary's data yet. INFO replication shows the "
    "state of its link, and REPLICAOF NO ONE makes it an empty primary.";

// A command that can only delete is let through where commands that add data are refused. RENAME
// and PERSIST free nothing, and EXPIRE may do so only much later.
bool OnlyFrees(const Session& session, const CommandEntry& entry) {
  if (!IsExec(entry)) return entry.Has(commands::kFrees);
  return !AnyPart(session, entry, [](const CommandEntry& part) {
    return part.Has(commands::kWrite) && !part.Has(commands::kFrees);
  });
}

bool ShowsData(const Session& session, const CommandEntry& entry) {
  return AnyPart(session, entry,
                 [](const CommandEntry& part) { return !part.Has(commands::kStale); });
}

// REPLICAOF is the way out if the primary does not come back to complete the data. In a cluster,
// the node that has the primary's RDB file may have to be made the leader first.
bool NeedsWholeData(const Session& session, const CommandEntry& entry) {
  return AnyPart(session, entry, [](const CommandEntry& part) {
    const bool administers_cluster = part.Has(commands::kAdmin) && part.parent != nullptr &&
                                     part.parent->spec->name == "cluster";
    return !part.Has(commands::kLoading) && !IsReplicaOf(part) && !administers_cluster;
  });
}

// These commands show no data, so they reply as on any replica. Whoever starts a replica may wait
// for PING before starting its primary, and a blocked WAIT has to learn of the new role.
bool IsAnsweredBeforeFirstSync(const CommandEntry& entry) {
  return (entry.acl & commands::kAclConnection) != 0 ||
         (entry.Has(commands::kAdmin) && entry.Has(commands::kStale));
}

// Whether a script adds data is not known before it runs.
bool MayAddData(const Session& session, const CommandEntry& entry) {
  return AnyPart(session, entry, [](const CommandEntry& part) {
    return part.Has(commands::kDenyOom) ||
           (NeedsScriptLock(part) && part.Has(commands::kMayReplicate));
  });
}

bool IsHeldByPause(commands::PauseMode pause, const Session& session, const CommandEntry& entry) {
  HF_DCHECK(pause != commands::PauseMode::kNone);
  // A pause of writes also holds what Redis would send to replicas, such as PUBLISH. For scripts
  // that is decided later, when their flags are known.
  if (pause == commands::PauseMode::kWrites)
    return HasFlag(session, entry, commands::kWrite) ||
           AnyPart(session, entry, [](const CommandEntry& part) {
             return part.Has(commands::kMayReplicate) && !NeedsScriptLock(part);
           });
  // CLIENT UNPAUSE must get through a pause of all commands, and so must the commands that show
  // what is going on. Another pause waits for the end of this one.
  if (entry.spec->name == "client|pause") return true;
  const bool is_of_client = entry.parent != nullptr && entry.parent->spec->name == "client";
  return !is_of_client && !entry.Has(commands::kAdmin);
}

// An estimate of what the command, or the transaction that it ends, takes in the log.
uint64_t BytesToLog(const Session& session, const PreparedCommand& command) {
  constexpr uint64_t kFramingBytes = 16;  // An argument has a length and two line endings.
  uint64_t bytes = 0;
  const auto add = [&bytes](std::string_view arg) { bytes += arg.size() + kFramingBytes; };
  std::ranges::for_each(command.args, add);
  if (!IsExec(*command.entry)) return bytes;
  for (const commands::QueuedCommand& queued : session.transaction.queue)
    std::ranges::for_each(queued.args, add);
  return bytes;
}

// A flush is the last way out of a full disk, so it gets the room that other deletions leave.
bool IsFlush(const CommandEntry& entry) {
  const std::string_view name = entry.spec->name;
  return name == "flushall" || name == "flushdb";
}

bool MustWaitForDisk(ThreadState& thread, Session& session, const PreparedCommand& command) {
  const CommandEntry& entry = *command.entry;
  const bool adds_data = MayAddData(session, entry);
  if (!adds_data && (!HasFlag(session, entry, commands::kWrite) || IsFlush(entry))) return false;
  const int64_t now_ms = thread.batch.monotonic_ms();
  const int64_t since_ms = session.disk_wait_since_ms.value_or(now_ms);
  WriteVerdict& verdict = thread.core.write_verdict();
  thread.admitted_log_bytes = BytesToLog(session, command);
  const bool waits = !verdict.TryAdmit(thread.admitted_log_bytes, adds_data, now_ms - since_ms);
  if (waits) session.disk_wait_since_ms = since_ms;
  // The command may add to a new value. Shorter waits do not count, as a busy cache has many.
  if (waits && now_ms - since_ms >= eviction::MissHistory::kBuildMs / 2)
    thread.keyspace.admission().misses().NoteStall(now_ms);
  if (!waits) verdict.ChargeDirtied(thread.core.keyspace().dirtied_bytes().Take(), adds_data);
  return waits;
}

// The size of a script's record is not known in advance. The node undoes one that is too large.
bool RejectIfTooLargeToReplicate(ThreadState& thread, Session& session,
                                 const PreparedCommand& command, ReplySink& reply) {
  if (!HasFlag(session, *command.entry, commands::kWrite) ||
      BytesToLog(session, command) <= commands::kMostRecordBytes)
    return false;
  Reject(thread, session, command, reply,
         fmt::format("ERR a cluster cannot replicate more than {} MB in one command or transaction",
                     commands::kMostRecordBytes >> 20));
  return true;
}

std::string WrongArityText(const CommandEntry& entry) {
  return fmt::format("ERR wrong number of arguments for '{}' command", entry.spec->name);
}

std::string UnknownText(const commands::CommandTable& table,
                        std::span<const std::string_view> args) {
  HF_CHECK(!args.empty());
  const CommandEntry* container = table.Find(args[0]);
  // A command without subcommands was added after the request had been looked up.
  if (container == nullptr || container->subcommands.empty())
    return commands::UnknownCommandText(args);
  if (args.size() < 2) return WrongArityText(*container);
  return commands::UnknownSubcommandText(args[0], args[1]);
}

std::string_view WriteRefusal(const WriteVerdict& verdict, const Session& session,
                              const CommandEntry& entry) {
  // PING fails too, so that a monitoring system learns that snapshots cannot be written.
  const bool warns = verdict.AwaitsSnapshot() && entry.spec->name == std::string_view("ping");
  return verdict.Refusal({.writes = warns || HasFlag(session, entry, commands::kWrite),
                          .grows = HasFlag(session, entry, commands::kDenyOom),
                          .frees = OnlyFrees(session, entry)});
}

std::string SubscribedText(const CommandEntry& entry) {
  return fmt::format(
      "ERR Can't execute '{}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are "
      "allowed in this context",
      entry.spec->name);
}

// EXEC copies the queued arguments into the log and into the keys. While the budget is exceeded,
// only short transactions go on.
bool QueueExceedsBudget(ThreadState& thread, const Session& session, const CommandEntry& entry) {
  constexpr uint64_t kBytesOfCommand = 160;
  constexpr uint64_t kCopies = 3;
  const eviction::RequestBudget& requests = thread.keyspace.requests();
  const commands::Transaction& transaction = session.transaction;
  const uint64_t bytes =
      kCopies * transaction.queued_bytes + kBytesOfCommand * transaction.queue.size();
  if (bytes <= requests.NegligibleBytes() || EndsTransaction(entry)) [[likely]]
    return false;
  return bytes > requests.limit() || TransientRequestBytes(thread.core) > requests.limit();
}

// For a command that is about to be queued in a transaction.
bool RejectIfTooLong(ThreadState& thread, Session& session, const PreparedCommand& command,
                     ReplySink& reply) {
  const size_t copies = 1 + (command.entry->Has(commands::kWrite) ? kCopiesOfWrite : 0);
  const std::string_view refusal = RefusalOfLongArguments(*command.entry, command.args, copies);
  if (refusal.empty() && !QueueExceedsBudget(thread, session, *command.entry)) return false;
  Reject(thread, session, command, reply,
         refusal.empty() ? "OOM the queued commands exceed the request budget. Use smaller "
                           "transactions, or give the process more memory."
                         : refusal);
  return true;
}

// A node that will forward a transaction only queues its commands, so its own lack of room refuses
// none of them. The node that runs EXEC applies its limits.
bool QueuesForAnotherNode(ThreadState& thread, const SlotGate& slots, const Session& session,
                          const CommandEntry& entry) {
  return thread.role.in_cluster() && session.transaction.open && !IsExec(entry) &&
         !(slots.IsForThisGroup() && thread.role.TryLead());
}

}  // namespace

// The checks here and in RejectIfUnavailable have the order that they have in Redis.
[[gnu::always_inline]] inline bool Admission::RejectIfInvalid(Session& session,
                                                              const PreparedCommand& command,
                                                              ReplySink& reply) {
  const auto reject = [&](std::string_view error) {
    Reject(thread_, session, command, reply, error);
    return true;
  };
  const CommandEntry* entry = command.entry;
  if (entry == nullptr || !entry->Runs()) [[unlikely]]
    return reject(UnknownText(thread_.core.table(), command.args));
  if (!entry->ArityFits(command.args.size())) [[unlikely]]
    return reject(WrongArityText(*entry));
  if (!acl::IsFree(session, thread_.core.users()) &&
      RejectIfDenied(thread_, session, command, reply)) [[unlikely]]
    return true;
  if (session.transaction.open && entry->Has(commands::kNoMulti)) [[unlikely]]
    return reject("ERR Command not allowed inside a transaction");
  const ScriptScheduler& scripts = thread_.execution.script_scheduler();
  if (scripts.Busy() && !entry->Has(commands::kAllowBusy)) [[unlikely]]
    return reject(scripts.BusyText());
  return false;
}

// Commands that write nothing to the log, such as PUBLISH or a read-only EXEC, do not wait for it.
inline aof::AdmissionState Admission::AskLog(const Session& session,
                                             const PreparedCommand& command) {
  log_claim_.End();
  LogHandle& log = thread_.core.log();
  if (log.AdmitsAll() || !HasFlag(session, *command.entry, commands::kWrite)) [[likely]]
    return aof::AdmissionState::kOpen;
  if (aof::LogFront* front = log.active();
      front != nullptr && IsFlush(*command.entry) && log.WriterIsBehind())
    return front->Admission(true, BytesToLog(session, command), log_claim_);
  return log.Admission(OnlyFrees(session, *command.entry), BytesToLog(session, command),
                       log_claim_);
}

[[gnu::always_inline]] inline bool Admission::RejectIfUnavailable(Session& session,
                                                                  const PreparedCommand& command,
                                                                  aof::AdmissionState log,
                                                                  ReplySink& reply) {
  const auto reject = [&](std::string_view error) {
    Reject(thread_, session, command, reply, error);
    return true;
  };
  const CommandEntry& entry = *command.entry;
  const auto only_queues = [&] { return QueuesForAnotherNode(thread_, slots(), session, entry); };
  if (log == aof::AdmissionState::kRefused && !only_queues()) [[unlikely]]
    return reject(thread_.core.log().RefusalText());
  const WriteVerdict& verdict = thread_.core.write_verdict();
  if (verdict.StopsWrites()) [[unlikely]] {
    const std::string_view refusal = WriteRefusal(verdict, session, entry);
    // All nodes of a cluster that follows a primary give the same refusal.
    if (!refusal.empty() && (verdict.HasPrimary() || !only_queues())) return reject(refusal);
  }
  if (session.subscribed && session.protocol == 2 && !entry.Has(commands::kWhileSubscribed))
      [[unlikely]]
    return reject(SubscribedText(entry));
  if (verdict.HidesData() && ShowsData(session, entry)) [[unlikely]]
    return reject(WriteVerdict::kHidesDataText);
  if (thread_.batch.loading() && !entry.Has(commands::kLoading)) [[unlikely]]
    return reject(commands::kLoadingText);
  if (verdict.IsIncomplete() && NeedsWholeData(session, entry)) [[unlikely]] {
    if (!thread_.execution.services().replication->AwaitsFirstSync())
      return reject(commands::kLoadingText);
    if (!IsAnsweredBeforeFirstSync(entry)) return reject(kAwaitsFirstSyncText);
  }
  return false;
}

inline WaitReason Admission::ReasonToWait(Session& session, const PreparedCommand& command,
                                          aof::AdmissionState log) const {
  const CommandEntry& entry = *command.entry;
  const commands::PauseMode pause = thread_.batch.pause();
  if (pause != commands::PauseMode::kNone && IsHeldByPause(pause, session, entry)) [[unlikely]]
    return WaitReason::kPause;
  // This comes first, because each retry would otherwise be counted against the disk's allowance.
  if (log == aof::AdmissionState::kWait) [[unlikely]]
    return WaitReason::kLogBacklog;
  if (thread_.core.write_verdict().CountsBytes() && MustWaitForDisk(thread_, session, command))
      [[unlikely]]
    return WaitReason::kDiskSpace;
  if (entry.Has(commands::kTellsOthers)) return ReasonToWaitForPublish(session, command);
  return WaitReason::kNone;
}

// A message is held back until the log covers what its publisher has seen. So messages pile up
// while the log is stuck, as they do when subscribers are slower than publishers.
WaitReason Admission::ReasonToWaitForPublish(const Session& session,
                                             const PreparedCommand& command) const {
  HF_DCHECK(command.args.size() > 1);
  const auto kind = command.entry->spec->name == std::string_view("publish")
                        ? pubsub::Kind::kChannel
                        : pubsub::Kind::kShardChannel;
  if (thread_.core.pubsub().MustWait(kind, command.args[1])) [[unlikely]]
    return WaitReason::kSubscribers;
  LogHandle& log = thread_.core.log();
  const bool stuck = !log.AdmitsAll() && log.Covered() < session.log_position && !log.GivenUp();
  return stuck ? WaitReason::kLogBacklog : WaitReason::kNone;
}

std::optional<Outcome> Admission::Admit(Session& session, const PreparedCommand& command,
                                        ReplySink& reply) {
  HF_DCHECK(!thread_.script.running() && session.deferred == nullptr);
  if (thread_.role.in_cluster()) [[unlikely]] {
    if (const auto outcome = gate_.AwaitUsers(session, command, reply)) return outcome;
  }
  if (RejectIfInvalid(session, command, reply)) [[unlikely]]
    return Outcome::kReplied;
  if (thread_.role.in_cluster()) [[unlikely]] {
    if (const std::optional<Outcome> outcome = gate_.Enter(session, command, reply)) return outcome;
    if (RejectIfTooLargeToReplicate(thread_, session, command, reply)) return Outcome::kReplied;
  }
  // The thread must count as a writer before it learns that the store is still a primary.
  if (thread_.core.log().feeds_replicas()) [[unlikely]]
    static_cast<void>(thread_.batch.pause());
  const aof::AdmissionState log = AskLog(session, command);
  if (RejectIfUnavailable(session, command, log, reply)) [[unlikely]]
    return Outcome::kReplied;
  if (const MemoryVerdict memory = memory_.Admit(session, command);
      memory != MemoryVerdict::kGranted) [[unlikely]] {
    if (memory == MemoryVerdict::kWait) return Park(thread_.core, session, WaitReason::kMemory);
    // On a full disk, a transaction of deletions may be what lets the tier work again.
    const bool may_help =
        memory == MemoryVerdict::kTierFails && command.entry->Has(commands::kFrees);
    if (!may_help && !QueuesForAnotherNode(thread_, slots(), session, *command.entry)) {
      Reject(thread_, session, command, reply, memory_.RefusalText(memory));
      return Outcome::kReplied;
    }
  }
  if (session.transaction.open &&
      (RejectIfTooLong(thread_, session, command, reply) || Queue(session, command, reply)))
    return Outcome::kReplied;
  WaitReason reason = ReasonToWait(session, command, log);
  if (reason == WaitReason::kNone && thread_.execution.overdue_waiters().Any()) [[unlikely]]
    reason = ServeAllOverdue(thread_, committer_, session, command);
  if (reason != WaitReason::kNone) [[unlikely]]
    return Park(thread_.core, session, reason);
  return std::nullopt;
}

WaitReason Admission::AdmitResumed(Session& session, const PreparedCommand& command) {
  HF_CHECK(WaitsForKeys(session));
  // A leader that steps down ends all waits for keys, and that wakes the command.
  if (!thread_.role.TryLead()) return WaitReason::kLogBacklog;
  if (AskLog(session, command) != aof::AdmissionState::kOpen) return WaitReason::kLogBacklog;
  return ReasonToWait(session, command, aof::AdmissionState::kOpen);
}

WaitReason Admission::AdmitScript(const Session& session, const PreparedCommand& command,
                                  ScriptAdmission& admission) {
  const CommandEntry& entry = *command.entry;
  HF_DCHECK(NeedsScriptLock(entry) || IsExec(entry));
  // Other stores run the same command, and a refusal would make this one differ from them.
  if (session.is_applier) return WaitReason::kNone;
  // EVAL_RO and similar commands wait neither for the log nor for memory.
  const bool only_reads =
      NeedsScriptLock(entry) && !entry.Has(commands::kMayReplicate) && !entry.Has(commands::kWrite);
  if (LogHandle& log = thread_.core.log(); !only_reads && !log.AdmitsAll()) {
    const uint64_t bytes = BytesToLog(session, command);
    aof::AdmissionState state = log.Admission(false, bytes, log_claim_);
    if (state == aof::AdmissionState::kRefused) {
      admission.refusal_to_add = admission.refusal_to_write = log.RefusalText();
      state = log.Admission(true, bytes, log_claim_);  // Deletions may use the log's reserve.
    }
    if (state == aof::AdmissionState::kWait) return WaitReason::kLogBacklog;
    if (state == aof::AdmissionState::kRefused)
      admission.refusal_to_delete = admission.refusal_to_write;
  }
  if (const WriteVerdict& verdict = thread_.core.write_verdict(); verdict.StopsWrites()) {
    const auto judge = [&verdict](std::string& refusal, const WriteVerdict::Effects& effects) {
      if (refusal.empty()) refusal = verdict.Refusal(effects);
    };
    judge(admission.refusal_to_delete, {.writes = true, .frees = true});
    judge(admission.refusal_to_write, {.writes = true});
    judge(admission.refusal_to_add, {.writes = true, .grows = true});
  }
  const MemoryVerdict memory = memory_.AdmitScript(session, command.args);
  if (memory == MemoryVerdict::kGranted) [[likely]]
    return WaitReason::kNone;
  admission.memory_full = memory_.RefusalText(memory);
  return memory == MemoryVerdict::kWait && !only_reads ? WaitReason::kMemory : WaitReason::kNone;
}

bool Admission::Queue(Session& session, const PreparedCommand& command, ReplySink& reply) {
  HF_CHECK(session.transaction.open);
  const CommandEntry& entry = *command.entry;
  if (entry.spec->group == commands::Group::kTransactions && entry.spec->name != "unwatch")
    return false;
  if (entry.spec->name == "reset" || entry.spec->name == "quit") return false;
  // A transaction that cannot succeed any more keeps no further commands.
  if (session.transaction.failed || session.watch_mark.changed.load(std::memory_order_relaxed)) {
    reply.SimpleString("QUEUED");
    return true;
  }
  commands::QueuedCommand queued;
  queued.entry = &entry;
  queued.args.assign(command.args.begin(), command.args.end());
  session.transaction.queued_bytes += ArgumentBytes(command.args);
  session.transaction.queue.push_back(std::move(queued));
  session.shared.transaction_length.store(static_cast<uint32_t>(session.transaction.queue.size()),
                                          std::memory_order_relaxed);
  session.shared.queued_bytes.store(session.transaction.queued_bytes, std::memory_order_relaxed);
  reply.SimpleString("QUEUED");
  return true;
}

}  // namespace holdfast
