#include "engine/commands/shared/long_value.h"

#include <algorithm>
#include <chrono>
#include <thread>

#include "engine/config/storage_rules.h"
#include "engine/keyspace/keyspace.h"

namespace holdfast::commands {
namespace {

// A string that comes back from the tier is changed page by page, which needs no copy. The
// changes of a script or a transaction must not reach the tier before their end.
bool SpillString(const CommandContext& ctx) {
  keyspace::Keyspace& keyspace = ctx.access.keyspace();
  const keyspace::KeyHandle& key = ctx.keys[0];
  const memtable::Table* table = key.shard->table(key.database);
  memtable::Entry* entry = table != nullptr ? table->Find(key.ref) : nullptr;
  if (entry == nullptr || entry->block() == nullptr || entry->StringLength() < kLongValueBytes ||
      keyspace.cold_store() == nullptr || !config::Spills(*ctx.services.config) ||
      ctx.outbox != nullptr)
    return false;
  if (entry->ticket() != 0) return true;
  if (entry->Has(memtable::kDirty)) return keyspace.write_back().QueueWrite(key, *entry, true);
  keyspace.write_back().DropClean(key, entry);
  return true;
}

// Makes the command run again after its string has had some time to reach the tier. Returns false
// if it cannot get there.
bool RetryOnceSpilled(CommandContext& ctx) {
  constexpr int64_t kLongestSpillMs = 30'000;
  constexpr int64_t kShortestPauseMs = 5;
  const int64_t waited_ms = ctx.session.reserved.WaitedMs(ctx.access.keyspace().requests(),
                                                          ctx.services.clock->MonotonicMs());
  if (waited_ms >= kLongestSpillMs || !SpillString(ctx)) return false;
  if (ctx.LeaveToOthers()) return true;
  ctx.ReleaseLocks();
  std::this_thread::sleep_for(std::chrono::milliseconds(kShortestPauseMs + waited_ms / 8));
  ctx.run_again = true;
  return true;
}

}  // namespace

// The new block is data, so it needs the request budget only where `maxmemory` has no room for it.
bool RequireMemoryToCopy(CommandContext& ctx, size_t length) {
  const eviction::MemoryBudget& memory = ctx.access.keyspace().budget();
  const uint64_t unused = memory.limit() - std::min(memory.limit(), memory.used());
  if (!TryReserve(ctx, length - std::min<uint64_t>(length, unused))) {
    if (!RetryOnceSpilled(ctx)) ReplyOverBudget(ctx);
    return false;
  }
  if (ctx.access.replaying() || HasMemoryFor(length, 1)) return true;
  ctx.reply.Error(errors::kNoMemory);
  return false;
}

}  // namespace holdfast::commands
