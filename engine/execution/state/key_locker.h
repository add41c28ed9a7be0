// Finds the keys of a command or a transaction, prefetches them into the processor's cache, and
// locks their shards. One thread uses it.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>
#include <vector>

#include "engine/execution/state/batch_prefetcher.h"
#include "engine/execution/state/key_loader.h"
#include "engine/execution/state/prepared_command.h"
#include "engine/keyspace/keyspace.h"
#include "engine/keyspace/locked_shards.h"
#include "engine/session/session.h"
#include "holdfast/check.h"

namespace holdfast {

class KeyLocker {
 public:
  KeyLocker(keyspace::Keyspace& keyspace, KeyLoader& loader)
      : keyspace_(keyspace), loader_(loader), prefetcher_(keyspace) {}

  // Prefetches the memory that the first kMaxPrefetchedCommands commands need. It waits for no
  // lock.
  void Prefetch(std::span<const PreparedCommand> batch) { prefetcher_.Begin(batch); }

  // Each of these returns the keys that it has locked. They are valid until the next such call.
  // `args` are the command's arguments, or a copy of them.
  std::span<const keyspace::KeyHandle> Lock(int database, const PreparedCommand& command,
                                            std::span<const std::string_view> args,
                                            keyspace::LockedShards& locks) {
    prefetcher_.Advance();
    if (!command.entry->one_key) [[unlikely]]
      return LockMany(database, *command.entry, args, locks);
    HF_DCHECK(command.key.shard != nullptr && command.key.name() == args[1]);
    one_key_ = command.key;
    one_key_.database = database;
    one_key_.ref.name = args[1];
    locks.LockOne(*command.key.shard);
    return {&one_key_, 1};
  }
  // Locks the keys of all queued commands, and the watched keys.
  std::span<const keyspace::KeyHandle> LockTransaction(const commands::Session& session,
                                                       keyspace::LockedShards& locks);

  // Appends the keys that the command declares, without locking them.
  void Collect(int database, const commands::CommandEntry& entry,
               std::span<const std::string_view> args, std::vector<keyspace::KeyHandle>& keys);

  // One command with a million keys must not hold that memory for the life of the thread.
  void ShrinkBuffers() {
    constexpr size_t kKeptKeys = 4096;
    if (keys_.capacity() > kKeptKeys) std::vector<keyspace::KeyHandle>().swap(keys_);
    if (positions_.capacity() > kKeptKeys) std::vector<commands::KeyPosition>().swap(positions_);
  }

 private:
  std::span<const keyspace::KeyHandle> LockMany(int database, const commands::CommandEntry& entry,
                                                std::span<const std::string_view> args,
                                                keyspace::LockedShards& locks);
  void CollectOtherKeys(int database, const commands::CommandEntry& entry,
                        std::span<const std::string_view> args);

  keyspace::Keyspace& keyspace_;
  KeyLoader& loader_;
  BatchPrefetcher prefetcher_;
  keyspace::KeyHandle one_key_;
  std::vector<keyspace::KeyHandle> keys_;
  std::vector<commands::KeyPosition> positions_;
};

}  // namespace holdfast
