#include "engine/keyspace/cold_counts.h"

#include "engine/keyspace/shard_residency.h"
#include "holdfast/check.h"

namespace holdfast::keyspace {

using memtable::Entry;

void CountClean(const KeyHandle& key, const Entry& entry, bool clean) {
  HF_DCHECK(entry.Has(memtable::kCold) && !entry.Has(memtable::kDirty) &&
            !entry.Has(memtable::kTombstone));
  ColdCount& count = key.shard->residency->cold(key.database);
  const uint64_t bytes = entry.AllocatedBytes();
  if (clean) {
    ++count.clean;
    count.clean_bytes += bytes;
    return;
  }
  HF_CHECK(count.clean > 0 && count.clean_bytes >= bytes);
  --count.clean;
  count.clean_bytes -= bytes;
}

void CountReference(Shard& shard, int database, bool has) {
  HF_DCHECK(shard.lock.Held());
  ColdCount& count = shard.residency->cold(database);
  if (has) {
    ++count.references;
    ++shard.cold_keys;
    return;
  }
  HF_CHECK(count.references > 0 && shard.cold_keys >= count.references);
  --count.references;
  --shard.cold_keys;
}

void CountPartial(const KeyHandle& key, bool has) {
  Shard& shard = *key.shard;
  HF_DCHECK(shard.lock.Held());
  ColdCount& count = shard.residency->cold(key.database);
  if (has) {
    ++count.partial;
    ++shard.cold_keys;
    shard.residency->cold_key_flag->Raise();
    return;
  }
  HF_CHECK(count.partial > 0 && shard.cold_keys >= count.partial);
  --count.partial;
  --shard.cold_keys;
}

void NoLongerCold(Shard& shard, int database, bool expires) {
  ColdCount& cold = shard.residency->cold(database);
  HF_CHECK(cold.keys > 0 && shard.cold_keys >= cold.keys);
  --cold.keys;
  --shard.cold_keys;
  if (!expires) return;
  HF_CHECK(cold.expiring > 0);
  --cold.expiring;
}

}  // namespace holdfast::keyspace
