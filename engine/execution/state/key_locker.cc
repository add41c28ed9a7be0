#include "engine/execution/state/key_locker.h"

#include <algorithm>
#include <array>
#include <optional>

namespace holdfast {

using commands::CommandEntry;
using commands::Locking;
using keyspace::KeyHandle;
using keyspace::LockedShards;

namespace {

// All buckets are requested before the first one is read, and then all entries.
template <typename KeyAt>
void PrefetchEach(const keyspace::Keyspace& keyspace, size_t count, const KeyAt& key_at) {
  HF_CHECK(count <= kMaxPrefetchedCommands);
  std::array<const memtable::Bucket*, kMaxPrefetchedCommands> buckets{};
  for (size_t i = 0; i < count; ++i) {
    if (key_at(i).shard != nullptr) buckets[i] = keyspace.PrefetchBucket(key_at(i));
  }
  for (size_t i = 0; i < count; ++i) keyspace::Keyspace::PrefetchEntry(buckets[i], key_at(i));
}

bool SearchesCollection(const PreparedCommand& command) {
  using memtable::ValueType;
  if (command.entry == nullptr || !command.entry->one_key || command.args.size() < 3) return false;
  const std::optional<ValueType> type = command.entry->value_type;
  return type == ValueType::kHash || type == ValueType::kSet || type == ValueType::kSortedSet;
}

// A search of a small collection would wait for one cache line after the other. Only the entry says
// where they are, and it can be read only under the lock. A shard that is in use is skipped.
void PrefetchPack(const KeyHandle& key) {
  constexpr size_t kMostBytes = 512;
  constexpr size_t kLineBytes = 64;
  keyspace::ShardLock& lock = key.shard->lock;
  if (lock.HasWaiters() || !lock.TryLock()) return;
  const memtable::Table* table = key.shard->table(key.database);
  const memtable::Entry* entry = table != nullptr ? table->Find(key.ref) : nullptr;
  if (entry != nullptr && entry->type() != memtable::ValueType::kString) {
    const std::string_view pack = entry->Packed().substr(0, kMostBytes);
    for (size_t at = 0; at < pack.size(); at += kLineBytes) __builtin_prefetch(&pack[at]);
  }
  lock.Unlock();
}

}  // namespace

void KeyLocker::Prefetch(std::span<const PreparedCommand> batch) {
  batch = batch.first(std::min(batch.size(), kMaxPrefetchedCommands));
  {
    const memtable::Reclaimer::Guard guard(reader_);
    PrefetchEach(keyspace_, batch.size(),
                 [batch](size_t i) -> const KeyHandle& { return batch[i].key; });
  }
  for (const PreparedCommand& command : batch) {
    if (SearchesCollection(command)) PrefetchPack(command.key);
  }
}

void KeyLocker::PrefetchCollected() {
  constexpr size_t kMostAhead = 1024;  // More keys would leave the cache before they are used.
  const memtable::Reclaimer::Guard guard(reader_);
  std::span<const KeyHandle> keys = keys_;
  for (keys = keys.first(std::min(keys.size(), kMostAhead)); !keys.empty();) {
    const auto some = keys.first(std::min(keys.size(), kMaxPrefetchedCommands));
    PrefetchEach(keyspace_, some.size(), [some](size_t i) -> const KeyHandle& { return some[i]; });
    keys = keys.subspan(some.size());
  }
}

void KeyLocker::Collect(int database, const CommandEntry& entry,
                        std::span<const std::string_view> args, std::vector<KeyHandle>& keys) {
  positions_.clear();
  // If a key specification finds no key (PFMERGE without sources), the earlier ones still count.
  static_cast<void>(commands::CommandTable::FindKeys(entry, args, positions_));
  for (const commands::KeyPosition& position : positions_) {
    HF_DCHECK(position.argument < args.size());
    keys.push_back(keyspace_.Handle(database, args[position.argument]));
  }
}

// Some commands declare no keys, but look at one all the same. That key is locked too.
void KeyLocker::CollectOtherKeys(int database, const CommandEntry& entry,
                                 std::span<const std::string_view> args) {
  if (entry.spec->other_keys == nullptr || !entry.ArityFits(args.size())) return;
  loader_.ClearWanted();
  loader_.WantKeysOf(database, entry, args);
  for (const KeyLoader::WantedKey& wanted : loader_.wanted()) keys_.push_back(wanted.key);
}

std::span<const KeyHandle> KeyLocker::LockMany(int database, const CommandEntry& entry,
                                               std::span<const std::string_view> args,
                                               LockedShards& locks) {
  HF_DCHECK(locks.HoldsNothing());
  const Locking locking = entry.LockingFor(args);
  keys_.clear();
  if (commands::NamesKeys(locking)) {
    Collect(database, entry, args, keys_);
  } else if (locking != Locking::kGate) {
    CollectOtherKeys(database, entry, args);
  }
  if (keys_.size() > 1) PrefetchCollected();
  if (commands::LocksAll(locking)) {
    locks.LockGate();
  } else {
    locks.LockKeys(keys_);
  }
  return keys_;
}

std::span<const KeyHandle> KeyLocker::LockTransaction(const commands::Session& session,
                                                      LockedShards& locks) {
  HF_CHECK(session.transaction.open && locks.HoldsNothing());
  bool locks_all = false;
  keys_.clear();
  for (const commands::QueuedCommand& queued : session.transaction.queue) {
    const std::vector<std::string_view> args(queued.args.begin(), queued.args.end());
    const Locking locking = queued.entry->LockingFor(args);
    locks_all |= commands::LocksAll(locking) || locking == Locking::kEachShard;
    if (commands::NamesKeys(locking)) {
      Collect(session.database, *queued.entry, args, keys_);
    } else {
      CollectOtherKeys(session.database, *queued.entry, args);
    }
  }
  for (const commands::Watch& watch : session.watches)
    keys_.push_back(keyspace_.Handle(watch.database, watch.key));
  if (locks_all) {
    locks.LockGate();
  } else {
    locks.LockKeys(keys_);
  }
  return keys_;
}

}  // namespace holdfast
