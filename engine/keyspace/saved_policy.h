// These functions save each eviction policy's state in the use record (engine/tier/use_record.h),
// and restore it after a restart. The record itself knows nothing about the policies.
//
// A shard's data is saved after the states of its entries, and the store's data last, so no state
// is ahead of a saved clock. They are restored in the opposite order, after the replay of the log,
// and only if the StateUse has not changed.
//
// Any thread may call these functions, and it holds the lock of the shard that it passes. Nothing
// here fails: invalid bytes are ignored.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/keyspace/keyspace.h"
#include "eviction/access_rule.h"

namespace holdfast::keyspace {

struct SavedState {
  eviction::StateUse use = eviction::StateUse::kClock;
  uint32_t state = 0;
  UnixMs saved_ms = 0;
};

// Returns the state that a recorded key has now, or nothing if the saved one is of no use.
std::optional<uint32_t> RestoredState(Keyspace& keyspace, const SavedState& saved,
                                      const eviction::AccessRule& rule);
// Returns the state of a key that the replay has left in memory, but that the record
// lacks. The key is newer than the record, or else it had been spilled.
uint32_t UnrecordedState(Keyspace& keyspace, const KeyHandle& key, const memtable::Entry& entry,
                         bool may_have_spilled, const eviction::AccessRule& rule);

std::string SaveStorePolicy(Keyspace& keyspace, eviction::StateUse use);
void RestoreStorePolicy(Keyspace& keyspace, eviction::StateUse use, std::string_view bytes);
std::string SaveShardPolicy(const Shard& shard, eviction::StateUse use);
void RestoreShardPolicy(Keyspace& keyspace, Shard& shard, eviction::StateUse use,
                        std::string_view bytes);

}  // namespace holdfast::keyspace
