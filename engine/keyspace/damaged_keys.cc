#include "engine/keyspace/damaged_keys.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "engine/keyspace/collection_change.h"
#include "engine/keyspace/key_access.h"
#include "engine/keyspace/load.h"
#include "engine/keyspace/shard_residency.h"
#include "holdfast/check.h"
#include "memtable/damaged_value.h"
#include "memtable/entry_builder.h"
#include "memtable/value_reference.h"

namespace holdfast::keyspace {
namespace {

AccessOptions OptionsOfRepair(const eviction::AccessRule& rule) {
  return {.replaying = true, .touch = false, .rule = &rule};
}

uint64_t AddedToCount(uint64_t count, int64_t change) {
  return static_cast<uint64_t>(std::max<int64_t>(static_cast<int64_t>(count) + change, 0));
}

}  // namespace

bool IsMarker(const memtable::Entry& entry) {
  const CountedBlock* reference = entry.reference();
  return reference != nullptr &&
         memtable::ReferenceIn(*reference).value_id == memtable::kMarkerValueId;
}

void PutMarker(Keyspace& keyspace, const KeyHandle& key, const eviction::AccessRule& rule) {
  KeyAccess access(keyspace, OptionsOfRepair(rule));
  memtable::Entry* existing = access.ForOverwrite(key);
  if (existing != nullptr && IsMarker(*existing)) return;
  BlockRef reference = memtable::MakeReference({.value_id = memtable::kMarkerValueId,
                                                .size = memtable::kMarkerBytes,
                                                .payload_bytes = memtable::kMarkerBytes});
  const std::unique_ptr<memtable::Entry, Load::FreeEntry> marker(memtable::EntryBuilder::Create(
      key.ref,
      memtable::NewValue::Reference(memtable::ValueType::kString, std::move(reference), false),
      memtable::kNoExpiry));
  memtable::Entry* entry = access.CopyValue(key, existing, *marker, memtable::kNoExpiry);
  keyspace.write_back().QueueImage(key, *entry, /*changes=*/false);
}

void WriteAgain(Keyspace& keyspace, const KeyHandle& key, memtable::Entry* entry,
                const eviction::AccessRule& rule) {
  HF_CHECK(!keyspace.write_back().HoldsNewWrites());
  if (!entry->Has(memtable::kDirty))
    entry = KeyAccess(keyspace, OptionsOfRepair(rule)).SetExpiry(key, entry, entry->expiry_ms());
  keyspace.write_back().QueueImage(key, *entry, /*changes=*/false);
}

void WriteAsNewValue(Keyspace& keyspace, const KeyHandle& key, memtable::Entry* entry,
                     const eviction::AccessRule& rule) {
  const memtable::Collection* object = entry->object();
  HF_CHECK(object != nullptr && !object->HasColdParts());
  const auto copy_of = [](const memtable::PageTree& tree) {
    memtable::PageTree copy;
    for (auto place = tree.First(); place; tree.Next(place))
      copy.Append(tree.key(place), memtable::MakeBlock(tree.page(place)));
    return copy;
  };
  const memtable::ValueType type = entry->type();
  memtable::CollectionValue value(memtable::Collection::Of(
      copy_of(object->pages), object->shape, memtable::PageOrder::Of(type, keyspace.seed())));
  KeyAccess access(keyspace, OptionsOfRepair(rule));
  entry = CollectionChange::Replace(access, key, entry, type, std::move(value), entry->expiry_ms());
  keyspace.write_back().QueueImage(key, *entry, /*changes=*/false);
}

void AdjustColdCount(Shard& shard, int database, int64_t keys, int64_t expiring) {
  HF_DCHECK(shard.lock.Held());
  shard.residency->absent().Disable();  // A repair adds rows that were never in memory.
  ColdCount& cold = shard.residency->cold(database);
  const uint64_t before = std::exchange(cold.keys, AddedToCount(cold.keys, keys));
  HF_CHECK(shard.cold_keys >= before);
  shard.cold_keys += cold.keys - before;
  cold.expiring = AddedToCount(cold.expiring, expiring);
  if (cold.keys > 0) shard.residency->cold_key_flag->Raise();
}

}  // namespace holdfast::keyspace
