#include "engine/execution/memory/command_memory.h"

#include <algorithm>

#include "engine/commands/shared/reserve_memory.h"
#include "engine/commands/spec/plan_context.h"
#include "engine/execution/memory/eviction_cycle.h"
#include "engine/keyspace/key_installer.h"
#include "engine/session/client_state.h"
#include "holdfast/check.h"
#include "memtable/tree/page_wants.h"

namespace holdfast {

using commands::Session;

namespace {

// A command waits so long for others to free the budget, and for eviction to make room.
constexpr int64_t kLongestReservationWaitMs = 5000;

memtable::Entry* EntryOf(const KeyLoader::WantedKey& wanted) {
  HF_DCHECK(wanted.key.shard->lock.Held());
  const memtable::Table* table = wanted.key.shard->table(wanted.key.database);
  return table != nullptr ? table->Find(wanted.key.ref) : nullptr;
}

memtable::RangeSize Measure(ThreadState& thread, const KeyLoader::WantedKey& wanted,
                            memtable::Entry& entry) {
  memtable::PageWants wants =
      memtable::PageWants::Measuring(*entry.object(), thread.keyspace.requests().limit());
  if (wanted.plan == nullptr) {
    wants.All();
    return wants.measured();
  }
  const UnixMs now_ms = thread.batch.now_ms();
  commands::PlanContext plan{.args = wanted.args,
                             .key_argument = wanted.argument,
                             .wants = wants,
                             .view = memtable::CollectionView(&entry),
                             .type = entry.type(),
                             .order = memtable::PageOrder::Of(entry.type(), thread.keyspace.seed()),
                             .now_ms = now_ms,
                             .due_ms = now_ms,
                             .replaying = false,
                             .random = nullptr,
                             .config = thread.core.config()};
  wanted.plan(plan);
  return wants.measured();
}

// Estimates what the tier is going to be asked for. The size of a row is not known in advance.
uint64_t BytesToLoad(ThreadState& thread, const KeyLoader::WantedKey& wanted) {
  constexpr uint64_t kBytesOfRow = 4 << 10;
  if (wanted.need != keyspace::Need::kValue || wanted.key.shard->cold_keys == 0) return 0;
  memtable::Entry* entry = EntryOf(wanted);
  if (entry == nullptr) return kBytesOfRow;
  if (!entry->IsPartial() || (wanted.type && *wanted.type != entry->type())) return 0;
  if (IsPlainBytes(entry->type())) {
    if (wanted.plan == nullptr) return entry->StringLength();
    if ((wanted.flags & commands::kListsRange) != 0 || wanted.writes() || !wanted.type) return 0;
    keyspace::KeyInstaller(thread.keyspace).OpenString(wanted.key);
    entry = EntryOf(wanted);
  } else if ((wanted.flags & commands::kLargeResult) == 0) {
    return 0;
  }
  return entry->object() != nullptr ? Measure(thread, wanted, *entry).cold_bytes : 0;
}

// Hundreds of clients may each read a little from the tier at the same time. Their commands take
// turns, but are never refused for that. One that wants more reads in windows.
Reserved ReserveForLoads(ThreadState& thread, Session& session) {
  constexpr uint64_t kFewBytes = 64 << 10;
  eviction::RequestBudget& requests = thread.keyspace.requests();
  uint64_t bytes = 0;
  for (const KeyLoader::WantedKey& wanted : thread.loader.wanted())
    bytes += BytesToLoad(thread, wanted);
  if (bytes <= kFewBytes || bytes > requests.limit() / 4) [[likely]]
    return Reserved::kGranted;
  const uint64_t reserved = requests.used() - std::min(requests.used(), requests.buffers());
  const uint64_t missing = session.reserved.Missing(bytes);
  if (missing == bytes && reserved + missing > requests.limit() / 4 &&
      session.reserved.WaitedMs(requests, thread.core.clock().MonotonicMs()) <
          kLongestReservationWaitMs)
    return Reserved::kWait;
  static_cast<void>(session.reserved.Raise(requests, bytes));
  return Reserved::kGranted;
}

}  // namespace

uint64_t TransientRequestBytes(Core& core) {
  constexpr uint64_t kBytesOfBlockedClient = 3 << 10;
  const uint64_t used = core.keyspace().requests().used();
  return used - std::min<uint64_t>(used, kBytesOfBlockedClient * core.clients().count());
}

// The replies of a transaction stay in memory until its end. Those of a script's calls do not.
bool CommandMemory::AddsUp(const Session& session) const {
  return session.transaction.open || (thread_.script.in_exec() && !session.in_script);
}

// A pop without a count takes one element.
bool CommandMemory::HasLargeResult(const Session& session, const commands::CommandEntry& entry,
                                   std::span<const std::string_view> args) const {
  if (AddsUp(session)) return entry.Has(commands::kReadonly) || entry.Has(commands::kLargeResult);
  if (!entry.Has(commands::kLargeResult) || (entry.Has(commands::kFast) && args.size() == 2))
    return false;
  if (entry.Has(commands::kListsRange) && commands::MayStreamReply(session)) return false;
  return thread_.batch.budget().used() > thread_.keyspace.requests().NegligibleBytes();
}

bool CommandMemory::TransactionMayNeedMuch(const Session& session) const {
  HF_DCHECK(session.transaction.open);
  const auto& queue = session.transaction.queue;
  const uint64_t part = thread_.keyspace.requests().NegligibleBytes() / (queue.size() + 1);
  if (thread_.batch.budget().used() <= part) return false;
  return part < commands::CommandContext::kBlockBytes ||
         std::ranges::any_of(
             queue,
             [](const commands::QueuedCommand& queued) {
               return queued.entry->Has(commands::kLargeResult);
             });
}

uint64_t CommandMemory::BytesFor(const Session& session, const KeyLoader::WantedKey& wanted) const {
  if (wanted.need != keyspace::Need::kValue) return 0;
  memtable::Entry* entry = EntryOf(wanted);
  if (entry == nullptr || entry->Has(memtable::kTombstone)) return 0;
  if (wanted.type && *wanted.type != entry->type()) return 0;
  const bool has_large_result = (wanted.flags & commands::kLargeResult) != 0;
  if (IsPlainBytes(entry->type())) {
    const bool is_read = (wanted.flags & commands::kWrite) == 0 && AddsUp(session);
    if (wanted.plan != nullptr || !(entry->IsPartial() || has_large_result || is_read)) return 0;
    // A connection sends an undivided string without copying it.
    const bool is_copied = !session.has_socket || entry->object() != nullptr;
    return entry->StringLength() * (is_copied ? 2 : 1);
  }
  if (!has_large_result && (wanted.plan != nullptr || !entry->IsPartial())) return 0;
  if (entry->object() != nullptr) return BytesForTree(session, wanted, *entry);
  if (entry->reference() != nullptr) return 0;
  return commands::BytesOfResult(session, memtable::CollectionView(entry).pack().size(),
                                 IsModuleType(entry->type()) ? 0 : entry->Size());
}

uint64_t CommandMemory::BytesForTree(const Session& session, const KeyLoader::WantedKey& wanted,
                                     memtable::Entry& entry) const {
  if ((wanted.flags & commands::kListsRange) != 0 && commands::MayStreamReply(session)) return 0;
  const eviction::RequestBudget& requests = thread_.keyspace.requests();
  HF_DCHECK(entry.object() != nullptr && !IsPlainBytes(entry.type()));
  memtable::Collection& object = *entry.object();
  // The plan is not worth running if the whole collection is small, unless many keys add up.
  if (!object.HasColdParts() && !AddsUp(session) &&
      commands::BytesOfResult(session, object.TreeBytes(), object.pages.items()) <=
          requests.NegligibleBytes() / thread_.loader.wanted().size())
    return 0;
  const memtable::RangeSize size = Measure(thread_, wanted, entry);
  HF_DCHECK(size.cold_bytes == 0 || object.HasColdParts());
  // The items of a Bloom filter or a document are no elements of a reply.
  const uint64_t items = IsModuleType(entry.type()) ? 0 : size.items;
  return size.cold_bytes + commands::BytesOfResult(session, size.bytes, items);
}

bool CommandMemory::RoomIsComing() const {
  HF_DCHECK(!thread_.script.running());
  eviction::MemoryBudget& memory = thread_.batch.budget();
  const eviction::RequestBudget& requests = thread_.keyspace.requests();
  if (requests.charged() <= requests.buffers() || !memory.FarAboveLimit()) return false;
  EvictionCycle& cycle = thread_.execution.eviction_cycle();
  cycle.Wake();
  return memory.leaving() > 0 || (thread_.batch.evicts() && !cycle.Exhausted());
}

Reserved CommandMemory::Reserve(Session& session, ReplySink& reply) {
  eviction::RequestBudget& requests = thread_.keyspace.requests();
  // A blocked command takes only what has been added since it found its keys empty.
  if (session.is_applier || session.deferred != nullptr ||
      requests.limit() == eviction::RequestBudget::kUnlimited)
    return Reserved::kGranted;
  uint64_t bytes = 0;
  for (const KeyLoader::WantedKey& wanted : thread_.loader.wanted())
    bytes += BytesFor(session, wanted);
  const bool is_step = thread_.script.running();
  const bool is_small = bytes <= requests.NegligibleBytes();
  if (is_small && !(is_step && AddsUp(session))) [[likely]]
    return thread_.script.MustPark(session) ? ReserveForLoads(thread_, session)
                                            : Reserved::kGranted;
  HF_DCHECK(is_step || !session.in_script);
  eviction::Reservation& reserved = session.reserved;
  const bool may_wait =
      !is_step && bytes <= requests.limit() &&
      reserved.WaitedMs(requests, thread_.core.clock().MonotonicMs()) < kLongestReservationWaitMs;
  const uint64_t missing = reserved.Missing(bytes);
  // A command that has moved to another thread has waited for the buffers of clients before.
  if (may_wait && missing > 0 && !session.is_stand_in &&
      TransientRequestBytes(thread_.core) + missing > requests.limit())
    return Reserved::kWait;
  if (!reserved.Raise(requests, bytes)) {
    if (may_wait) return Reserved::kWait;
    reply.Error(commands::OverBudgetText(session, requests));
    return Reserved::kRefused;
  }
  HF_DCHECK(reserved.active());
  // The pages that the command then loads must not make it wait again.
  reserved.has_room = reserved.has_room || !may_wait || !RoomIsComing();
  return reserved.has_room ? Reserved::kGranted : Reserved::kWait;
}

}  // namespace holdfast
