#include "engine/execution/state/key_locker.h"

namespace holdfast {

using commands::CommandEntry;
using commands::Locking;
using keyspace::KeyHandle;
using keyspace::LockedShards;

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
  if (keys_.size() > 1) prefetcher_.PrefetchKeys(keys_);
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
