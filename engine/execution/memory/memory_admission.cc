#include "engine/execution/memory/memory_admission.h"

#include <algorithm>
#include <optional>

#include "aof/write/log_front.h"
#include "engine/commands/shared/long_value.h"
#include "engine/execution/memory/eviction_cycle.h"
#include "engine/execution/state/command_traits.h"
#include "engine/keyspace/cut_walk.h"
#include "engine/tier/cold_tier.h"
#include "holdfast/check.h"

namespace holdfast {

using commands::CommandEntry;
using commands::Session;
using keyspace::KeyHandle;

namespace {

// An empty store takes more than this. Tests ask for a full store with `maxmemory 1`.
constexpr uint64_t kBytesWithoutKeys = 16 << 10;

// A write that adds no data still makes a cold key dirty, and then the key stays in memory until it
// has been written to the tier again.
bool MayDirtyKeys(const Session& session, const CommandEntry& entry) {
  const bool writes = HasFlag(session, entry, commands::kWrite);
  if (IsExec(entry)) return writes;
  return commands::NamesKeys(entry.spec->locking) && (writes || entry.Has(commands::kMayReplicate));
}

constexpr uint64_t kEntryBytes = 64;  // A key or an element takes about this beside its bytes.

// These commands change an integer in its place.
bool IsCounting(const CommandEntry& entry) {
  const std::string_view name = entry.spec->name;
  return name == "incr" || name == "decr" || name == "incrby" || name == "decrby";
}

// Estimates the memory that a write of a key takes or keeps from being evicted. Returns nothing if
// the key is not wholly in memory, or if the command may add much more than its arguments.
std::optional<uint64_t> CostOfResidentWrite(keyspace::Keyspace& keyspace, const KeyHandle& key,
                                            const PreparedCommand& command) {
  const bool overwrites = Overwrites(keyspace, command);
  if (!overwrites && !command.entry->Has(commands::kFast)) return std::nullopt;
  keyspace::LockedShards locks(keyspace);
  locks.LockOne(*key.shard);
  const memtable::Table* table = key.shard->table(key.database);
  const memtable::Entry* entry = table != nullptr ? table->Find(key.ref) : nullptr;
  if (entry == nullptr || entry->Has(memtable::kTombstone) || entry->IsPartial())
    return std::nullopt;
  uint64_t bytes = ArgumentBytes(command.args) + kEntryBytes;
  if (IsPlainBytes(entry->type())) {
    const uint64_t length = entry->StringLength();
    const bool counts = entry->Integer() && IsCounting(*command.entry);
    const bool fits = overwrites && command.args.size() == 3 && command.args[2].size() <= length &&
                      length <= memtable::kInlineValueLimit;
    // A string that grows may get twice its room.
    if (!overwrites) bytes += length;
    if (counts || fits) bytes = 0;
  }
  // Such an entry was free to leave, or was about to, or has to be copied for a snapshot.
  if (!entry->Has(memtable::kDirty) || entry->ticket() != 0 ||
      keyspace::CutWalk::Unsaved(*key.shard, *entry))
    bytes += entry->AllocatedBytes();
  return bytes;
}

}  // namespace

bool MemoryAdmission::IgnoresLimit() const {
  return thread_.core.write_verdict().HasPrimary() &&
         thread_.core.config().Bool("replica-ignore-maxmemory");
}

MemoryVerdict MemoryAdmission::AdmitUnderLimit(const Session& session,
                                               const PreparedCommand& command) {
  const CommandEntry& entry = *command.entry;
  Execution& execution = thread_.execution;
  // As in Redis, every command inside MULTI counts as adding data, because the queue grows.
  // The transaction with which Sentinel promotes a replica must not even wait for memory.
  const bool grows = HasFlag(session, entry, commands::kDenyOom) ||
                     (session.transaction.open && !EndsTransaction(entry) && !IgnoresLimit());
  if (!grows && (execution.cold_tier() == nullptr || !MayDirtyKeys(session, entry)))
    return MemoryVerdict::kGranted;
  MemoryVerdict verdict = MakeRoom(session, command.args);
  // While a snapshot holds back new writes to the tier (R8), no changed key can return there.
  const bool piles_up =
      verdict != MemoryVerdict::kGranted && !grows && !entry.Has(commands::kFrees) &&
      thread_.keyspace.write_back().HoldsNewWrites() && thread_.batch.budget().BeyondLeeway();
  if (piles_up && verdict == MemoryVerdict::kRefused) verdict = MemoryVerdict::kWait;
  if (verdict != MemoryVerdict::kWait) [[likely]]
    return grows ? verdict : MemoryVerdict::kGranted;
  if (HoldsItsValue(session, command)) return MemoryVerdict::kGranted;
  // If nothing can be evicted, memory may stay above the limit for good. A write that adds nothing
  // then waits only while the queue of cold writes is filling up.
  if (!grows && !piles_up && (!thread_.batch.evicts() || execution.eviction_cycle().Exhausted()) &&
      !execution.cold_tier()->Congested())
    return Grant();
  const MemoryVerdict waited = WaitOrGiveUp();
  if (PassesStall(session, command)) return MemoryVerdict::kGranted;
  const bool may_free = entry.Has(commands::kFrees) || IsExec(entry);
  if (waited == MemoryVerdict::kRefused && !grows && may_free) return MemoryVerdict::kGranted;
  return UnlessDerived(waited);
}

// Small writes whose cost is known need not wait behind a slow disk. Those that bring in other keys
// cannot use up the allowance, so that clients of hot keys do not wait for them.
bool MemoryAdmission::PassesStall(const Session& session, const PreparedCommand& command) {
  constexpr uint64_t kLentPart = 400;
  if (!thread_.batch.rules().spills || !command.entry->one_key) return false;
  HF_DCHECK(command.key.shard != nullptr);
  MemoryStall& stall = thread_.execution.memory_stall();
  const uint64_t allowance = thread_.batch.budget().limit() / kLentPart;
  if (Overwrites(thread_.keyspace, command) &&
      stall.Borrow(ArgumentBytes(command.args) + kEntryBytes, allowance - allowance / 4))
    return true;
  // A command in a transaction is only queued now, which takes memory whatever its key is.
  if (session.transaction.open) return false;
  KeyHandle key = command.key;
  key.database = session.database;
  const std::optional<uint64_t> bytes = CostOfResidentWrite(thread_.keyspace, key, command);
  if (!bytes) return false;
  return *bytes == 0 || (!thread_.batch.budget().BeyondLeeway() && stall.Borrow(*bytes, allowance));
}

MemoryVerdict MemoryAdmission::AdmitScript(const Session& session,
                                           std::span<const std::string_view> args) {
  if (!Applies()) return MemoryVerdict::kGranted;
  const MemoryVerdict verdict = MakeRoom(session, args);
  return UnlessReplica(verdict == MemoryVerdict::kWait ? UnlessDerived(WaitOrGiveUp()) : verdict);
}

// Eviction cannot free the buffers of clients, so they refuse no write. Those of a few clients
// count as they do in Redis. If any key may spill, there is also some leeway for the tier's own
// memory.
bool MemoryAdmission::OnlyRequestsExceedLimit() const {
  constexpr uint64_t kOrdinaryBufferBytes = 256 << 10;
  const eviction::MemoryBudget& budget = thread_.batch.budget();
  const uint64_t charged = thread_.keyspace.requests().charged();
  const uint64_t excused = charged - std::min(charged, kOrdinaryBufferBytes);
  return budget.used() <= budget.limit() + excused + (SpillsAllKeys() ? budget.limit() / 4 : 0);
}

bool MemoryAdmission::SpillsAllKeys() const {
  const EvictionRules& rules = thread_.batch.rules();
  return rules.spills && thread_.batch.evicts() && !rules.policy.expiring_only;
}

// Only a part of a long request's buffer counts as used memory. As in Redis, such a request is
// refused if its value can never fit, unless that can be spilled afterwards.
bool MemoryAdmission::CanNeverFit(const Session& session, uint64_t argument_bytes) const {
  const eviction::MemoryBudget& budget = thread_.batch.budget();
  if (argument_bytes <= budget.limit() / 4 || !session.has_socket || SpillsAllKeys()) [[likely]]
    return false;
  const uint64_t used = budget.used();
  const uint64_t of_keys = used - std::min(used, thread_.keyspace.requests().charged());
  return argument_bytes + (thread_.batch.evicts() ? 0 : of_keys) > budget.limit();
}

// Waiting frees nothing if the command's value has been read for it and is pinned.
bool MemoryAdmission::HoldsItsValue(const Session& session, const PreparedCommand& command) const {
  if (session.loads == nullptr || !command.entry->one_key) return false;
  HF_DCHECK(command.key.shard != nullptr);
  KeyHandle key = command.key;
  key.database = session.database;
  return session.loads->HoldsValue(thread_.keyspace, key);
}

MemoryVerdict MemoryAdmission::Grant() {
  thread_.execution.memory_stall().End();
  return MemoryVerdict::kGranted;
}

MemoryVerdict MemoryAdmission::WaitOrGiveUp() {
  const bool too_long =
      thread_.execution.memory_stall().NoteWait(thread_.core.clock().MonotonicNs());
  return too_long ? MemoryVerdict::kRefused : MemoryVerdict::kWait;
}

// Evicts what is needed for these arguments. kWait means that room is coming, but is not there yet.
MemoryVerdict MemoryAdmission::MakeRoom(const Session& session,
                                        std::span<const std::string_view> args) {
  HF_DCHECK(!thread_.batch.loading() && !thread_.script.running());
  eviction::MemoryBudget& budget = thread_.batch.budget();
  const uint64_t argument_bytes = ArgumentBytes(args);
  if (argument_bytes >= commands::CommandContext::kBlockBytes &&
      CanNeverFit(session, argument_bytes)) [[unlikely]]
    return MemoryVerdict::kRefused;
  // A value that could never fit beside others must not drive them all out.
  uint64_t incoming = std::min(argument_bytes, budget.limit() / 8);
  // The log may still hold values that the table has freed, up to a sixteenth of the limit.
  if (const aof::LogFront* log = thread_.core.log().writer())
    incoming += std::min(log->referenced_bytes(), budget.limit() / 16);
  if (!budget.AboveHigh(incoming)) [[likely]]
    return Grant();
  const EvictionRules& rules = thread_.batch.rules();
  HF_DCHECK(!rules.spills || thread_.execution.cold_tier() != nullptr);
  const bool evicts = thread_.batch.evicts();
  // While enough keys are on their way to the tier, each write would wake the thread for one more.
  const bool keeps_up =
      evicts && rules.spills && !budget.AboveLimit(incoming) && budget.staying() <= budget.high();
  if (!keeps_up && (evicts || budget.leaving() > 0)) thread_.execution.eviction_cycle().Wake();
  if (!budget.AboveLimit(incoming)) return Grant();
  EvictionEnd end = EvictionEnd::kNothingLeft;
  if (evicts) end = remover_.EvictForCommand(budget.limit() - incoming);
  if (end == EvictionEnd::kNothingLeft && budget.FarAboveLimit()) QueuePostponedWrites();
  const bool over = budget.AboveLimit(0);
  thread_.core.statistics().NoteOverLimit(over, thread_.core.clock().MonotonicNs());
  if (!over) return Grant();
  // Nothing can leave while the tier's disk fails, and that is what the operator has to know.
  if (evicts && rules.spills && thread_.execution.cold_tier()->Failing()) {
    return thread_.core.write_verdict().ExpectsRoom() ? MemoryVerdict::kWait
                                                      : MemoryVerdict::kTierFails;
  }
  const bool nothing_leaves = end == EvictionEnd::kNothingLeft && budget.leaving() == 0;
  if (budget.limit() < kBytesWithoutKeys) return MemoryVerdict::kRefused;
  if (nothing_leaves)
    return rules.has_derived_limit || OnlyRequestsExceedLimit() ? Grant() : MemoryVerdict::kRefused;
  // Writers that are faster than eviction wait for it.
  const bool gives_way = budget.leaving() > 0 || end == EvictionEnd::kTimeIsUp ||
                         (rules.spills && end == EvictionEnd::kHeld);
  if (!gives_way || !budget.FarAboveLimit()) return Grant();
  // A command whose keys have been read was admitted before. The rest of its pipeline has some
  // leeway, because to wait means to unpin what was read ahead.
  if (session.loads != nullptr && (session.loads->HoldsFirst() || !budget.BeyondLeeway()))
    return MemoryVerdict::kGranted;
  return MemoryVerdict::kWait;
}

// Keys that the policy does not evict may still be waiting to return to the tier.
void MemoryAdmission::QueuePostponedWrites() {
  const ColdTier* tier = thread_.execution.cold_tier();
  if (tier == nullptr || tier->Congested()) return;
  for (keyspace::Shard& shard : thread_.keyspace.shards()) {
    keyspace::LockedShards locks(thread_.keyspace);
    locks.LockOne(shard);
    thread_.keyspace.write_back().QueuePostponed(shard);
  }
}

// A long value that is read for a changed key, for example a renamed one, cannot leave memory
// before it is written again. So its reader waits like a writer while earlier values are being
// written.
bool MemoryAdmission::ReaderMustWait(const Session& session, const CommandEntry& entry,
                                     std::span<const KeyHandle> keys) const {
  HF_DCHECK(!thread_.script.running());
  const eviction::MemoryBudget& budget = thread_.batch.budget();
  if (!budget.BeyondLeeway() || budget.leaving() == 0 || entry.Has(commands::kWrite)) return false;
  if (session.loads != nullptr && session.loads->HoldsFirst()) return false;
  const ColdTier* tier = thread_.execution.cold_tier();
  if (tier == nullptr || tier->Failing()) return false;
  return std::ranges::any_of(keys, [](const KeyHandle& key) {
    HF_DCHECK(key.shard->lock.Held());
    const memtable::Table* table = key.shard->table(key.database);
    const memtable::Entry* found = table != nullptr ? table->Find(key.ref) : nullptr;
    return found != nullptr && found->reference() != nullptr && found->Has(memtable::kDirty);
  });
}

// A script cannot evict, because that would commit half of its changes. Before it reads another
// cold key it waits for background eviction instead, unless that cannot help.
bool MemoryAdmission::ScriptMustWait() {
  HF_CHECK(thread_.script.running() && !thread_.script.abortable());
  if (!thread_.batch.rules().spills || thread_.loader.HoldsPins() || thread_.script.on_io_thread())
    return false;
  const eviction::MemoryBudget& budget = thread_.batch.budget();
  if (!budget.BeyondLeeway()) [[likely]] {
    thread_.execution.memory_stall().End();
    return false;
  }
  EvictionCycle& cycle = thread_.execution.eviction_cycle();
  cycle.Wake();
  const bool room_comes = budget.leaving() > 0 || (thread_.batch.evicts() && !cycle.Exhausted());
  if (!room_comes || thread_.execution.cold_tier()->Failing()) return false;
  if (WaitOrGiveUp() == MemoryVerdict::kRefused) return false;
  thread_.keyspace.cold_store()->Hurry();
  return true;
}

void MemoryAdmission::MakeRoomForReads() {
  eviction::MemoryBudget& budget = thread_.batch.budget();
  if (!budget.AboveHigh(0)) return;
  // To free a little here costs less than to wake another thread, and the next read can reuse the
  // memory while it is in this processor's cache. Larger amounts are left to that thread.
  if (thread_.batch.evicts() && thread_.batch.rules().spills && !budget.AboveLimit(0)) {
    constexpr uint64_t kStepBytes = 16 << 10;
    const uint64_t high = budget.high();
    const uint64_t step = std::min(kStepBytes, high / 200);
    const uint64_t staying = budget.staying();
    if (staying <= high) return;
    if (staying - high <= high / 100 &&
        remover_.EvictForCommand(high - step) == EvictionEnd::kReached)
      return;
  }
  thread_.execution.eviction_cycle().Wake();
  if (budget.FarAboveLimit() && thread_.batch.evicts()) remover_.EvictForCommand(budget.limit());
}

void MemoryAdmission::EvictToLowMark() {
  if (thread_.batch.evicts()) remover_.EvictTo(thread_.batch.budget().low(), -1);
}

std::string MemoryAdmission::RefusalText(MemoryVerdict verdict) const {
  if (verdict == MemoryVerdict::kRefused)
    return "OOM command not allowed when used memory > 'maxmemory'.";
  if (verdict != MemoryVerdict::kTierFails) return {};
  return "MISCONF Errors writing to the cold tier: " +
         thread_.execution.cold_tier()->WriteError().message;
}

}  // namespace holdfast
