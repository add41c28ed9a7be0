#include "engine/keyspace/replay_sources.h"

#include "engine/keyspace/shard_residency.h"
#include "holdfast/check.h"
#include "memtable/entry.h"
#include "memtable/table.h"

namespace holdfast::keyspace {

void NoteReplaySources(std::span<const KeyHandle> keys) {
  for (const KeyHandle& key : keys) {
    Shard& shard = *key.shard;
    HF_DCHECK(shard.lock.Held());
    if (shard.residency == nullptr || shard.residency->cold(key.database).clean == 0) continue;
    const memtable::Table* table = shard.table(key.database);
    const memtable::Entry* entry = table != nullptr ? table->Find(key.ref) : nullptr;
    if (entry != nullptr && entry->Has(memtable::kCold) && !entry->Has(memtable::kDirty))
      shard.residency->NoteNeededBytes(entry->AllocatedBytes());
  }
}

}  // namespace holdfast::keyspace
