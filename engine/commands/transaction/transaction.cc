#include "engine/commands/transaction/handlers.h"

namespace holdfast::commands {
namespace {

// For CLIENT LIST and maxmemory-clients.
void CountWatches(Session& session) {
  constexpr uint64_t kRecordBytes = 100;  // in the table of the key's shard
  const size_t count = session.watches.size();
  uint64_t bytes = session.shared.watch_bytes.load(std::memory_order_relaxed);
  // Keys are added one command at a time, and leave together.
  const size_t known = session.shared.watch_count.load(std::memory_order_relaxed);
  for (size_t i = known; i < count; ++i)
    bytes += sizeof(Watch) + kRecordBytes + 2 * session.watches[i].key.size();
  session.shared.watch_bytes.store(count == 0 ? 0 : bytes, std::memory_order_relaxed);
  session.shared.watch_count.store(static_cast<uint32_t>(count), std::memory_order_relaxed);
}

}  // namespace

void EndTransaction(Session& session) {
  session.transaction = {};
  session.shared.transaction_length.store(UINT32_MAX, std::memory_order_relaxed);
  session.shared.queued_bytes.store(0, std::memory_order_relaxed);
}

void ForgetWatches(Session& session, keyspace::Keyspace& keyspace, keyspace::LockedShards& locks) {
  for (const Watch& watch : session.watches) {
    const keyspace::KeyHandle key = keyspace.Handle(watch.database, watch.key);
    locks.With(*key.shard, [&](keyspace::Shard& shard) {
      shard.watchers.Remove(watch.database, watch.key, &session.watch_mark);
    });
  }
  session.watches.clear();
  session.watches_on_leader = false;
  session.watched_slot.reset();
  session.watch_mark.changed.store(false, std::memory_order_relaxed);
  CountWatches(session);
}

void MoveTransaction(Session& from, Session& to, keyspace::Keyspace& keyspace,
                     keyspace::LockedShards& locks) {
  HF_CHECK(!to.transaction.open && to.watches.empty());
  to.transaction = std::move(from.transaction);
  EndTransaction(from);
  for (const Watch& watch : from.watches) {
    locks.With(*keyspace.Handle(watch.database, watch.key).shard, [&](keyspace::Shard& shard) {
      shard.watchers.Replace(watch.database, watch.key, &from.watch_mark, &to.watch_mark);
    });
  }
  to.watches = std::move(from.watches);
  from.watches.clear();
  CountWatches(from);
  if (from.watch_mark.changed.exchange(false, std::memory_order_relaxed))
    to.watch_mark.changed.store(true, std::memory_order_relaxed);
}

void Multi(CommandContext& ctx) {
  if (ctx.session.transaction.open) {
    return ctx.reply.Error("ERR MULTI calls can not be nested");
  }
  ctx.session.transaction.open = true;
  ctx.session.shared.transaction_length.store(0, std::memory_order_relaxed);
  ctx.reply.Ok();
}

void Discard(CommandContext& ctx) {
  if (!ctx.session.transaction.open) return ctx.reply.Error("ERR DISCARD without MULTI");
  EndTransaction(ctx.session);
  ForgetWatches(ctx.session, *ctx.services.keyspace, ctx.locks);
  ctx.reply.Ok();
}

void UnwatchKeys(CommandContext& ctx) {
  ForgetWatches(ctx.session, *ctx.services.keyspace, ctx.locks);
  ctx.reply.Ok();
}

void WatchKeys(CommandContext& ctx) {
  if (ctx.session.transaction.open) {
    return ctx.reply.Error("ERR WATCH inside MULTI is not allowed");
  }
  std::vector<Watch>& watches = ctx.session.watches;
  for (const keyspace::KeyHandle& key : ctx.keys) {
    const keyspace::KeyLife life = ctx.access.Expired(key)           ? keyspace::KeyLife::kExpired
                                   : ctx.access.Peek(key) != nullptr ? keyspace::KeyLife::kPresent
                                                                     : keyspace::KeyLife::kAbsent;
    if (key.shard->watchers.Add(key.database, key.name(), &ctx.session.watch_mark, life))
      watches.push_back({key.database, std::string(key.name())});
  }
  CountWatches(ctx.session);
  ctx.reply.Ok();
}

}  // namespace holdfast::commands
