// These functions keep a shard's counts of cold, clean and partly cold keys (ColdCount) in step
// with its entries. The caller holds the shard's lock, and the store has a cold tier.
#pragma once

#include "engine/keyspace/keyspace.h"
#include "memtable/entry.h"

namespace holdfast::keyspace {

// The entry has become clean, or is about to stop being clean.
void CountClean(const KeyHandle& key, const memtable::Entry& entry, bool clean);
// An entry has a reference for its value from now on, or is about to lose it.
void CountReference(Shard& shard, int database, bool has);
// The same for an entry whose collection has cold parts.
void CountPartial(const KeyHandle& key, bool has);
// One of the shard's cold keys is in memory from now on, possibly as a tombstone.
void NoLongerCold(Shard& shard, int database, bool expires);

}  // namespace holdfast::keyspace
