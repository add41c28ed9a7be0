#include "engine/execution/stages/serve_overdue.h"

#include <memory>
#include <string_view>
#include <vector>

#include "engine/execution/stages/invoke.h"
#include "engine/execution/stages/reply_sinks.h"
#include "holdfast/check.h"

namespace holdfast {

using commands::Session;
using commands::WaitReason;

bool MayServeOverdue(ThreadState& thread, const Session& session) {
  return !thread.script.running() && !WaitsForKeys(session) && !thread.batch.loading() &&
         thread.core.log().AdmitsAll() && !thread.batch.paused() && thread.role.TryLead();
}

WaitReason ServeOverdue(ThreadState& thread, Committer& committer, Session& session,
                        DeferredCommand& waiter) {
  HF_CHECK(waiter.waits() && !thread.script.running());
  const std::vector<std::string_view> args = waiter.Args();
  std::vector<keyspace::KeyHandle> keys;
  thread.locker.Collect(waiter.database(), waiter.entry(), args, keys);
  keyspace::LockedShards locks(thread.keyspace);
  ErrorSink unreadable;  // The waiter's own thread reports the error.
  int tries = 0;
  Fetched fetched = Fetched::kLookAgain;
  while (fetched == Fetched::kLookAgain && !waiter.claimed()) {
    locks.LockKeys(keys);
    if (!thread.script.MayUse(locks)) {
      if (thread.script.Yield(locks, tries)) continue;
      return WaitReason::kScript;
    }
    thread.loader.ClearWanted();
    if (KeyLoader::MayBeCold(keys))
      thread.loader.WantKeysOf(waiter.database(), waiter.entry(), args);
    fetched = thread.loader.Fetch(session, locks, unreadable);
  }
  if (fetched == Fetched::kMustPark) return WaitReason::kColdKeys;
  if (fetched == Fetched::kReady) {
    keyspace::KeyAccess access(thread.keyspace, OwnAccess(thread));
    thread.notifier.AddReadyKeys(waiter.awaited());
    committer.Commit(access, locks);
  }
  thread.execution.overdue_waiters().Remove(waiter.place().ticket);
  locks.Release();
  committer.Finish();
  return WaitReason::kNone;
}

WaitReason ServeAllOverdue(ThreadState& thread, Committer& committer, Session& session,
                           const PreparedCommand& command) {
  using commands::Locking;
  const commands::CommandEntry& entry = *command.entry;
  const Locking locking = entry.LockingFor(command.args);
  const bool uses_keys = locking == Locking::kExec || locking == Locking::kScript ||
                         entry.Has(commands::kWrite) || entry.Has(commands::kReadonly);
  if (locking == Locking::kKeys || !uses_keys || !MayServeOverdue(thread, session))
    return WaitReason::kNone;
  // Serving one waiter can make the next one overdue. Under load there may always be a next one.
  constexpr int kMostRounds = 16;
  const OverdueWaiters& overdue = thread.execution.overdue_waiters();
  for (int round = 0; round < kMostRounds && overdue.Any(); ++round) {
    for (const std::shared_ptr<DeferredCommand>& waiter : overdue.All()) {
      const WaitReason reason = ServeOverdue(thread, committer, session, *waiter);
      if (reason != WaitReason::kNone) return reason;
    }
  }
  return WaitReason::kNone;
}

}  // namespace holdfast
