#include "engine/execution/stages/blocked_clients.h"

#include <algorithm>
#include <mutex>
#include <thread>
#include <utility>

#include "engine/commands/stream/read_arguments.h"
#include "engine/execution/cluster/shard_check.h"
#include "engine/execution/stages/deferred_command.h"
#include "engine/execution/stages/invoke.h"
#include "engine/execution/stages/reject.h"
#include "holdfast/check.h"

namespace holdfast {

using commands::Session;
using keyspace::KeyAccess;
using keyspace::KeyHandle;
using keyspace::KeyName;
using keyspace::LockedShards;
using keyspace::WaitTable;

namespace {

// Whether the waiter would now get a reply from this key, even if that is an error.
bool IsReady(const DeferredCommand& waiter, std::span<const std::string_view> args,
             KeyAccess& access, const KeyHandle& key) {
  const auto ready = waiter.entry().spec->ready;
  if (ready != nullptr) return ready(args, access, key);
  const memtable::Entry* found = access.Peek(key);
  return found != nullptr && found->type() == waiter.awaited_type();
}

// The caller holds the locks of all keys that the waiter waits for, and none has anything for it.
void ScheduleTimedRetry(ThreadState& thread, DeferredCommand& waiter,
                        std::span<const std::string_view> args, KeyAccess& access) {
  if (waiter.entry().spec->ready == nullptr) return;
  const int64_t now_ns = thread.core.clock().MonotonicNs();
  int64_t retry_ns = commands::WaitState::kNoDeadline;
  for (const KeyName& key : waiter.awaited()) {
    const auto wait_ms = commands::MsUntilClaimable(*waiter.entry().spec, args, access,
                                                    thread.keyspace.Handle(key.database, key.key));
    if (wait_ms) retry_ns = std::min(retry_ns, commands::Blocking::EndOf(*wait_ms, now_ns));
  }
  waiter.RetryAt(retry_ns);
}

// BLPOP removes what it gets, so the order of its waiters matters. XREAD does not.
bool Consumes(const DeferredCommand& waiter) { return waiter.entry().spec->ready == nullptr; }

// The caller holds other locks, so an unbounded wait for this one could deadlock. Most locks are
// released within a moment. The time is bounded too, because each yield may take a time slice.
bool TryLockBriefly(LockedShards& locks, keyspace::Shard& shard, const CycleClock& cycles) {
  constexpr int kMostTries = 500;
  constexpr uint64_t kLongestNs = 200'000;
  const uint64_t started = cycles.Ticks();
  for (int i = 0; i < kMostTries; ++i) {
    if (locks.TryAdd(shard)) return true;
    if (cycles.Nanoseconds(cycles.Ticks() - started) > kLongestNs) return false;
    std::this_thread::yield();
  }
  return false;
}

}  // namespace

void BlockedClients::Block(const commands::CommandContext& context) {
  Session& session = context.session;
  HF_CHECK(context.wait && context.may_block && session.deferred == nullptr);
  const commands::WaitRequest& request = *context.wait;
  const std::vector<std::string_view> resumed(request.resumed_args.begin(),
                                              request.resumed_args.end());
  session.deferred = std::make_shared<DeferredCommand>(
      session, context.entry,
      resumed.empty() ? context.args : std::span<const std::string_view>(resumed));
  const WaitTable::Place place{.kind = static_cast<uint8_t>(request.type),
                               .ticket = thread_.keyspace.NextTicket(),
                               .until_gone = request.until_gone};
  session.deferred->WaitFor(request, place, thread_.core.clock().MonotonicNs());
  ScheduleTimedRetry(thread_, *session.deferred, context.args, context.access);
  for (const KeyHandle& key : request.keys) {
    HF_DCHECK(context.locks.Holds(*key.shard));
    key.shard->waiters.Add(key.database, key.name(), place, session.deferred);
  }
  const std::lock_guard lock(session.shared.mutex);
  session.shared.awaiting = session.deferred;
  if (session.shared.Leaves() && session.connection != nullptr)
    static_cast<void>(session.deferred->Claim());  // CLIENT KILL has come in between.
}

bool BlockedClients::Resume(Session& session, KeyAccess& access, LockedShards& locks) {
  HF_CHECK(WaitsForKeys(session));
  const std::shared_ptr<DeferredCommand> waiter = session.deferred;
  waiter->HasTried();
  thread_.execution.overdue_waiters().Remove(waiter->place().ticket);
  const std::vector<std::string_view> args = waiter->Args();
  const bool ready = std::ranges::any_of(waiter->awaited(), [&](const KeyName& key) {
    return IsReady(*waiter, args, access, thread_.keyspace.Handle(key.database, key.key));
  });
  if (!ready) ScheduleTimedRetry(thread_, *waiter, args, access);
  if (!ready || !waiter->Claim()) return false;
  session.deferred.reset();
  waiter->Abandon();  // A writer may still wake it when the connection has closed or moved.
  Remove(session, *waiter, locks);
  // The waiters behind this one were held back for it.
  if (Consumes(*waiter)) thread_.notifier.AddReadyKeys(waiter->awaited());
  return true;
}

void BlockedClients::Remove(Session& session, const DeferredCommand& waiter, LockedShards& locks) {
  HF_CHECK(waiter.waits() && waiter.claimed());
  for (const KeyName& key : waiter.awaited()) {
    locks.With(*thread_.keyspace.Handle(key.database, key.key).shard, [&](keyspace::Shard& shard) {
      shard.waiters.Remove(key.database, key.key, waiter.place());
      if (waiter.MustTry()) AskNextToRetry(shard.waiters, key, waiter.place());
    });
  }
  thread_.execution.overdue_waiters().Remove(waiter.place().ticket);
  const std::lock_guard lock(session.shared.mutex);
  session.shared.awaiting.reset();
}

// The caller holds the lock of one of the keys that the waiter waits for.
void BlockedClients::AskToRetry(const std::shared_ptr<keyspace::Waiter>& waiter) {
  auto command = std::static_pointer_cast<DeferredCommand>(waiter);
  if (!command->MarkToTry()) return;
  const std::vector<std::string_view> args = command->Args();
  std::vector<KeyHandle> keys;
  thread_.locker.Collect(command->database(), command->entry(), args, keys);
  thread_.execution.overdue_waiters().Add(command->place().ticket, command, keys);
  to_retry_.push_back(std::move(command));
}

// A waiter that was asked to retry leaves without having done so. The next one takes its turn.
void BlockedClients::AskNextToRetry(const WaitTable& waiters, const KeyName& key,
                                    WaitTable::Place place) {
  while (const auto next = waiters.Behind(key.database, key.key, place)) {
    if (next->place.kind != place.kind) return;
    HF_DCHECK(next->place.ticket > place.ticket);
    place = next->place;
    const auto& waiter = static_cast<const DeferredCommand&>(*next->waiter);
    if (waiter.claimed()) continue;
    AskToRetry(next->waiter);
    if (Consumes(waiter)) return;
  }
}

// A served command may change keys that others wait for. Each waiter is served once, so this ends.
void BlockedClients::ServeReadyKeys(KeyAccess& access, LockedShards& locks) {
  HF_CHECK(!thread_.script.running());
  while (const std::optional<KeyName> key = thread_.notifier.TakeReadyKey())
    ServeKey(thread_.keyspace.Handle(key->database, key->key), access, locks);
}

void BlockedClients::ServeKey(const KeyHandle& key, KeyAccess& access, LockedShards& locks) {
  constexpr uint64_t kBehindAllOfKind = UINT64_MAX;
  // The purge and the copy of a move change keys that this group does not serve.
  if (key.shard->state != keyspace::ShardState::kServed) [[unlikely]]
    return;
  WaitTable::Place at{};
  while (const auto next = key.shard->waiters.Behind(key.database, key.name(), at)) {
    at = next->place;
    auto& waiter = static_cast<DeferredCommand&>(*next->waiter);
    // It keeps its place, so the later waiters of its kind get only what it leaves.
    const auto ask_to_retry = [&] {
      AskToRetry(next->waiter);
      if (!waiter.claimed() && Consumes(waiter)) at.ticket = kBehindAllOfKind;
    };
    const std::vector<std::string_view> args = waiter.Args();
    if (!access.Known(key) || !thread_.loader.HasPages(key, waiter.entry(), args)) {
      ask_to_retry();
      continue;
    }
    if (!IsReady(waiter, args, access, key)) {
      // If only the type of the key decides, the others of its kind get nothing either.
      if (Consumes(waiter)) at.ticket = kBehindAllOfKind;
      continue;
    }
    std::vector<KeyHandle> keys;
    thread_.locker.Collect(waiter.database(), waiter.entry(), args, keys);
    const auto has_pages = [&](const KeyHandle& other) {
      return !locks.Holds(*other.shard) || thread_.loader.HasPages(other, waiter.entry(), args);
    };
    if (!AllServed(keys) || !LockOtherKeys(waiter, keys, access, locks) ||
        (keys.size() > 1 && !std::ranges::all_of(keys, has_pages))) {
      ask_to_retry();
    } else if (waiter.Claim()) {
      Serve(waiter, args, keys, access, locks);
      served_.push_back(std::static_pointer_cast<DeferredCommand>(next->waiter));
    }
    if (waiter.claimed()) key.shard->waiters.Remove(key.database, key.name(), at);
  }
}

// Returns false unless the keys that the waiter needs without waiting for them (the target of
// BLMOVE) are locked and in memory. The other keys that it waits for are locked only if they are
// free: they had no data for it, but their type may have changed.
bool BlockedClients::LockOtherKeys(const DeferredCommand& waiter, std::span<const KeyHandle> keys,
                                   const KeyAccess& access, LockedShards& locks) const {
  const size_t awaited = waiter.awaited().size();
  HF_CHECK(awaited <= keys.size());
  HF_CHECK(waiter.awaited().back().database == keys[awaited - 1].database &&
           waiter.awaited().back().key == keys[awaited - 1].name());
  for (const KeyHandle& key : keys.first(awaited)) static_cast<void>(locks.TryAdd(*key.shard));
  return std::ranges::all_of(keys.subspan(awaited), [&](const KeyHandle& key) {
    return TryLockBriefly(locks, *key.shard, thread_.batch.cycles()) && access.Known(key);
  });
}

void BlockedClients::Serve(DeferredCommand& waiter, std::span<const std::string_view> args,
                           std::span<const KeyHandle> keys, KeyAccess& access,
                           LockedShards& locks) {
  HF_CHECK(waiter.claimed() && !waiter.Done());
  Session& session = waiter.session();
  // A waiter that has lost its permission takes nothing, so the next one gets the data.
  if (!acl::IsFree(session, thread_.core.users()) &&
      RejectIfDenied(thread_, session, {.args = args, .entry = &waiter.entry(), .key = {}},
                     waiter.sink())) [[unlikely]]
    return waiter.MarkRefused();
  const uint64_t started = thread_.batch.cycles().Ticks();
  commands::CommandContext context =
      MakeContext(thread_, session, waiter.entry(), args, waiter.sink(), keys, access, locks);
  context.in_transaction = true;
  context.served = true;
  Invoke(thread_, context);
  HF_CHECK(!context.wait);
  waiter.AddTicks(thread_.batch.cycles().Ticks() - started);
}

void BlockedClients::SetLogPosition(uint64_t position) {
  for (const std::shared_ptr<DeferredCommand>& waiter : served_) {
    Session& session = waiter->session();
    session.log_position = std::max(session.log_position, position);
    if (waiter->entry().Has(commands::kWrite)) session.written_position = session.log_position;
  }
}

void BlockedClients::Wake() {
  for (const std::shared_ptr<DeferredCommand>& waiter : served_) waiter->Finish();
  served_.clear();
  for (const std::shared_ptr<DeferredCommand>& waiter : to_retry_) waiter->Wake();
  to_retry_.clear();
}

}  // namespace holdfast
