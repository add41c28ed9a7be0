#include "engine/keyspace/exact_counts.h"

#include "engine/keyspace/keyspace.h"
#include "engine/keyspace/locked_shards.h"
#include "engine/keyspace/shard_residency.h"
#include "holdfast/check.h"

namespace holdfast::keyspace {

using memtable::Entry;
using memtable::KeyOrder;
using memtable::kOrderEnd;
using memtable::Table;

namespace {
constexpr size_t kEntriesPerStep = 256;  // a few microseconds under the lock
}

// Of the next few entries, `next` goes on; false: there was no room for all of them, it did not.
bool ExactCounts::QueueProbes(Shard& shard, int database, KeyOrder& next) {
  HF_DCHECK(shard.lock.Held());
  const Table* table = shard.table(database);
  if (table == nullptr || shard.residency->cold(database).unknown == 0) {
    next = kOrderEnd;
    return true;
  }
  bool room = true;
  const KeyOrder end = table->Scan(next, kEntriesPerStep, [&](Entry& entry) {
    if (!room || !entry.Has(memtable::kUnknown)) return;
    ColdItem item{.shard = shard.index,
                  .key = {keyspace_.space(database),
                          keyspace_.Handle(database, entry.key()).ref.order(), entry.key()},
                  .write = false};
    room = keyspace_.cold_store()->HasRoom(item);
    if (!room) return;
    WriteBack::MarkProbe(shard, entry, item);
    keyspace_.cold_store()->Queue(std::move(item));
  });
  if (room) next = end;
  return room;
}

Status ExactCounts::AskForUnknown(int database) {
  for (Shard& shard : keyspace_.shards()) {
    for (KeyOrder next = 0; next != kOrderEnd;) {
      shard.lock.LockInTurn();
      const bool room = QueueProbes(shard, database, next);
      shard.lock.Unlock();
      if (!room) HF_TRY_STATUS(keyspace_.cold_store()->WaitUntilLanded());
    }
  }
  return keyspace_.cold_store()->WaitUntilProbed();
}

Result<DatabaseSize> ExactCounts::SettleSize(LockedShards& locks, int database) {
  HF_CHECK(locks.HoldsNothing());
  DatabaseSize size = keyspace_.SizeOf(locks, database);
  const Looking looking(*this);
  while (size.unknown != 0) {
    HF_TRY_STATUS(AskForUnknown(database));
    size = keyspace_.SizeOf(locks, database);
  }
  return size;
}

}  // namespace holdfast::keyspace
