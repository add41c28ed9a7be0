// Runs the handler of a command. Ordinary commands, transactions, scripts, blocked clients and the
// replay all build the handler's context here.
//
// Every command calls these functions. They are always inlined, because the compiler stops inlining
// in a unit of this size, and then builds and copies their results in memory.
#pragma once

#include <span>
#include <string_view>

#include "engine/commands/context.h"
#include "engine/commands/type_level.h"
#include "engine/execution/stages/replica_write.h"
#include "engine/execution/state/thread_state.h"
#include "engine/keyspace/key_access.h"
#include "engine/keyspace/locked_shards.h"
#include "engine/keyspace/replay_sources.h"
#include "holdfast/check.h"

namespace holdfast {

// How the store's own work, such as expiry and eviction, accesses keys. The keys are locked.
[[gnu::always_inline]] inline keyspace::AccessOptions OwnAccess(ThreadState& thread) {
  const bool has_primary = thread.core.write_verdict().HasPrimary();
  return {.now_ms = thread.batch.now_ms(),
          .log = thread.log.ChangeLog(),
          .rule = &thread.batch.access_rule(),
          .random = &thread.batch.eviction_random(),
          .observer = &thread.notifier,
          .events = thread.notifier.BeginEvents(),
          .all_cached = !thread.core.clients().prefixes().Empty(),
          .keeps_expired = has_primary || thread.role.only_reads(),
          .due_keys = has_primary ? nullptr : thread.role.due_keys()};
}

// How the commands of a session access keys. The keys are locked.
[[gnu::always_inline]] inline keyspace::AccessOptions AccessFor(ThreadState& thread,
                                                                const commands::Session& session) {
  keyspace::AccessOptions options = OwnAccess(thread);
  options.fetched = session.loads != nullptr || thread.loader.HoldsPins();
  options.touch = !session.shared.no_touch.load(std::memory_order_relaxed);
  options.expired_keys = &thread.expired_keys;
  return options;
}

// The caller sets the fields that depend on where the command runs.
inline commands::CommandContext MakeContext(ThreadState& thread, commands::Session& session,
                                            const commands::CommandEntry& entry,
                                            std::span<const std::string_view> args,
                                            ReplySink& reply,
                                            std::span<const keyspace::KeyHandle> keys,
                                            keyspace::KeyAccess& access,
                                            keyspace::LockedShards& locks) {
  HF_DCHECK(entry.spec->handler != nullptr);
  return {.args = args,
          .entry = entry,
          .session = session,
          .reply = reply,
          .now_ms = thread.batch.now_ms(),
          .random = thread.batch.random(),
          .keys = keys,
          .access = access,
          .locks = locks,
          .services = thread.execution.services(),
          .blocks = {},
          .in_window = thread.loader.in_window()};
}

// Runs the handler, and records its changes for the log and for other clients.
[[gnu::always_inline]] inline void Invoke(ThreadState& thread, commands::CommandContext& context) {
  if (context.entry.Has(commands::kOfModuleType) && context.services.settings != nullptr &&
      commands::RefuseTypeBelowLevel(context, *context.entry.value_type)) [[unlikely]]
    return;
  const int database = context.session.database;
  const uint64_t changes = context.access.changes();
  const bool replaces_all = context.entry.spec->locking == commands::Locking::kGate;
  const uint64_t errors = replaces_all ? context.reply.errors() : 0;
  thread.notifier.set_author(context.session.id);
  if (thread.core.write_verdict().HasPrimary() && context.entry.Has(commands::kWrite))
      [[unlikely]] {
    RunReplicaWrite(thread.execution.local_expiries(), context);
  } else {
    context.entry.spec->handler(context);
  }
  if (replaces_all && context.reply.errors() == errors) [[unlikely]]
    thread.notifier.InvalidateAll();
  thread.notifier.set_author(0);
  if (context.session.shared.tracking.load(std::memory_order_relaxed) != 0) [[unlikely]]
    thread.notifier.TrackReader(context);
  if (!context.changed && context.access.changes() == changes) return;
  if (context.changed && context.locks.HoldsGate()) [[unlikely]]
    thread.notifier.AddAllAwaitedKeys();
  thread.stats.counters().changes.Add(context.access.changes() - changes +
                                      (context.changed ? 1 : 0));
  if (context.access.log() == nullptr || context.effects_only) return;
  if (context.entry.spec->log_rule != commands::LogRule::kVerbatim) return;
  if (context.keys.size() > 1) keyspace::NoteReplaySources(context.keys);
  if (context.entry.renamed()) [[unlikely]]
    return thread.log.RecordWithOriginalName(database, context);
  thread.log.group().RecordRequest(database, context.args);
}

}  // namespace holdfast
