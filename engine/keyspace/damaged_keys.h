// A repair uses these functions to change keys in memory (residency.md, "Damage"). No change is
// logged or counts as a client's, and each queues the key's write at once.
//
// The caller holds the lock of the key's shard. No snapshot is running, except for IsMarker.
#pragma once

#include "engine/keyspace/keyspace.h"
#include "eviction/access_rule.h"
#include "memtable/entry.h"

namespace holdfast::keyspace {

bool IsMarker(const memtable::Entry& entry);

// Replaces whatever the key has, or does not have, with a marker.
void PutMarker(Keyspace& keyspace, const KeyHandle& key, const eviction::AccessRule& rule);
// Writes the entry to the tier again, because the tier's copy is lost.
void WriteAgain(Keyspace& keyspace, const KeyHandle& key, memtable::Entry* entry,
                const eviction::AccessRule& rule);
// The same for a large collection that has no cold parts. It gets a new value id, so that all its
// pages are written.
void WriteAsNewValue(Keyspace& keyspace, const KeyHandle& key, memtable::Entry* entry,
                     const eviction::AccessRule& rule);

// Changes the shard's counts of cold keys, and of those with an expiry, by so much (D5).
void AdjustColdCount(Shard& shard, int database, int64_t keys, int64_t expiring);

}  // namespace holdfast::keyspace
