// Blocks and serves the commands that wait for keys, such as BLPOP.
//
// The thread that changes a key serves its waiters before it releases the key's lock, and logs what
// they take in the same atomic record as its own change. So waiters are served in the order of
// their arrival, and a crash cannot separate the push from the pop. If the writer cannot serve a
// waiter, for example because another of its keys is cold, the waiter's own thread retries it.
// One thread uses this class.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "engine/commands/context.h"
#include "engine/execution/stages/deferred_command.h"
#include "engine/execution/state/thread_state.h"
#include "engine/keyspace/key_access.h"
#include "engine/keyspace/locked_shards.h"
#include "engine/keyspace/wait_table.h"

namespace holdfast {

inline bool WaitsForKeys(const commands::Session& session) {
  return session.deferred != nullptr && session.deferred->waits();
}

class BlockedClients {
 public:
  explicit BlockedClients(ThreadState& thread) : thread_(thread) {}

  // The handler has found nothing. The locks of all its keys are still held, so a writer cannot
  // miss the new waiter.
  void Block(const commands::CommandContext& context);
  // Called when a waiter retries on its own thread, under the locks of its keys. Returns true if
  // there is data for it. It is then no longer blocked, and runs like a new command.
  bool Resume(commands::Session& session, keyspace::KeyAccess& access,
              keyspace::LockedShards& locks);
  // Takes a claimed waiter out of all wait tables. It locks each shard that `locks` does not hold.
  void Remove(commands::Session& session, const DeferredCommand& waiter,
              keyspace::LockedShards& locks);

  // Serves the waiters of the keys that have changed. It is called before the commit.
  void ServeReadyKeys(keyspace::KeyAccess& access, keyspace::LockedShards& locks);
  // The replies of the served waiters depend on this position of the log.
  void SetLogPosition(uint64_t position);
  bool HasServed() const { return !served_.empty(); }
  bool MustWake() const { return !served_.empty() || !to_retry_.empty(); }
  // The caller holds no lock, because waking a thread takes a system call.
  void Wake();

 private:
  void ServeKey(const keyspace::KeyHandle& key, keyspace::KeyAccess& access,
                keyspace::LockedShards& locks);
  bool LockOtherKeys(const DeferredCommand& waiter, std::span<const keyspace::KeyHandle> keys,
                     const keyspace::KeyAccess& access, keyspace::LockedShards& locks) const;
  void Serve(DeferredCommand& waiter, std::span<const std::string_view> args,
             std::span<const keyspace::KeyHandle> keys, keyspace::KeyAccess& access,
             keyspace::LockedShards& locks);
  void AskToRetry(const std::shared_ptr<keyspace::Waiter>& waiter);
  void AskNextToRetry(const keyspace::WaitTable& waiters, const keyspace::KeyName& key,
                      keyspace::WaitTable::Place place);

  ThreadState& thread_;
  std::vector<std::shared_ptr<DeferredCommand>> served_;
  std::vector<std::shared_ptr<DeferredCommand>> to_retry_;
};

}  // namespace holdfast
