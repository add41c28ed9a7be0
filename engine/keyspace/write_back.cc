#include "engine/keyspace/write_back.h"

#include <array>

#include "engine/keyspace/cold_counts.h"
#include "engine/keyspace/cut_walk.h"
#include "engine/keyspace/keyspace.h"
#include "engine/keyspace/load.h"
#include "engine/keyspace/shard_residency.h"
#include "holdfast/check.h"
#include "memtable/types/field_expiry.h"

namespace holdfast::keyspace {

using memtable::Entry;
using memtable::Table;

namespace {
constexpr int kMostPostponed = 500;  // queued under one lock: some hundred microseconds
}  // namespace

ColdItem WriteBack::ItemOf(const KeyHandle& key, const Entry& entry,
                           Entry::Scratch& scratch) const {
  ColdItem item{.shard = key.shard->index,
                .key = {keyspace_.space(key.database), key.ref.order(), key.name()},
                .erase = entry.Has(memtable::kTombstone)};
  if (item.erase) return item;
  item.facts = {.type = entry.type(),
                .raw_string = entry.Has(memtable::kRawString),
                .integer = entry.form() == memtable::ValueForm::kInteger,
                .rank = keyspace_.RankOf(entry),
                .expiry_ms = entry.expiry_ms(),
                .size = entry.Size()};
  if (entry.type() == memtable::ValueType::kHash)
    item.facts.first_field_expiry_ms = memtable::FirstExpiry(memtable::CollectionView(&entry));
  if (CountedBlock* reference = entry.reference(); reference != nullptr) {
    item.block = BlockRef::Share(reference);
    item.by_reference = true;
  } else if (memtable::Collection* object = entry.object()) {
    item.collection = Paging::ImageOf(*object);
  } else if (CountedBlock* block = entry.block(); block != nullptr) {
    item.block = BlockRef::Share(block);
  } else if (!IsPlainBytes(entry.type())) {
    item.bytes = entry.Packed();
  } else {
    item.bytes = entry.StringBytes(scratch);
  }
  return item;
}

// Nobody looked whether the tier has the key: that is asked before its first write lands. The flag
// stands for "nothing of the key is on its way", the item carries on from there.
void WriteBack::MarkProbe(Shard& shard, Entry& entry, ColdItem& item) {
  if (!entry.Has(memtable::kUnknown)) [[likely]]
    return;
  HF_CHECK(entry.Has(memtable::kDirty) && entry.Has(memtable::kCold) && entry.ticket() == 0);
  item.probe = true;
  const bool before_cut = CutWalk::Unsaved(shard, entry);
  item.cut = static_cast<uint8_t>(shard.residency->cut() - (before_cut ? 1 : 0));
  entry.Mark(memtable::kUnknown, false);
}

bool WriteBack::QueueWrite(const KeyHandle& key, Entry& entry, bool evict, uint64_t leaving_pages) {
  Shard& shard = *key.shard;
  HF_DCHECK(shard.lock.Held() && keyspace_.cold_store() != nullptr);
  HF_CHECK(entry.Has(memtable::kDirty) && entry.ticket() == 0);
  const bool of_current_epoch = entry.Has(memtable::kEpoch) == shard.epoch;
  if (holds_new_writes_.load(std::memory_order_acquire) && of_current_epoch) return false;
  if (shard.residency->queued() == ShardResidency::kMaxQueued) return false;
  Entry::Scratch scratch;
  ColdItem item = ItemOf(key, entry, scratch);
  if (!keyspace_.cold_store()->HasRoom(item)) return false;
  item.evict = evict;
  // What takes seconds to land makes no room for who needs some now: others have to.
  const bool lasts = item.collection != nullptr && item.SharedBytes() > kMostLeavingBytes;
  item.leaving_bytes = (evict && !lasts) || item.erase ? entry.AllocatedBytes() : leaving_pages;
  keyspace_.budget().AddLeaving(item.leaving_bytes);
  MarkProbe(shard, entry, item);
  item.ticket = shard.residency->Queued();
  entry.set_ticket(item.ticket);
  entry.Mark(memtable::kCold, true);
  entry.Mark(memtable::kEpoch, shard.epoch);  // a snapshot need not visit it any more
  Paging::NoteQueued(entry);
  keyspace_.cold_store()->Queue(std::move(item));
  return true;
}

void WriteBack::QueuePostponed(Shard& shard) {
  HF_DCHECK(shard.lock.Held());
  if (shard.residency == nullptr) return;
  SpacedNames& postponed = shard.residency->postponed();
  for (int looked = 0; looked < kMostPostponed && !postponed.empty(); ++looked) {
    const auto first = postponed.begin();
    const int database = keyspace_.DatabaseOf(first->space);
    if (database >= 0) {
      const KeyHandle key = keyspace_.Handle(database, first->name);
      const Table* table = shard.table(database);
      Entry* entry = table != nullptr ? table->Find(key.ref) : nullptr;
      const bool idle = entry != nullptr && entry->ticket() == 0;
      const bool deleted = idle && entry->Has(memtable::kTombstone);
      // A key that could not return to the tier when it was unpinned is listed here too.
      const bool returns = idle && !deleted && keyspace_.budget().AboveLimit(0) &&
                           !shard.residency->Pinned(first->space, key.ref);
      if (returns && !entry->Has(memtable::kDirty)) {
        DropClean(key, entry);
      } else if ((deleted || returns) && !QueueWrite(key, *entry, returns)) {
        return;
      }
    }
    postponed.erase(first);
  }
  QueueShrunk(shard);
}

void WriteBack::QueueShrunk(Shard& shard) {
  SpacedNames& shrunk = shard.residency->shrunk();
  for (int looked = 0; looked < kMostPostponed && !shrunk.empty(); ++looked) {
    const auto first = shrunk.begin();
    const int database = keyspace_.DatabaseOf(first->space);
    if (const Table* table = database >= 0 ? shard.table(database) : nullptr) {
      const KeyHandle key = keyspace_.Handle(database, first->name);
      Entry* entry = table->Find(key.ref);
      if (entry != nullptr && !keyspace_.paging().WriteIfShrunk(key, *entry)) return;
    }
    shrunk.erase(first);
  }
}

void WriteBack::QueueImage(const KeyHandle& key, Entry& entry, bool changes) {
  Shard& shard = *key.shard;
  HF_DCHECK(shard.lock.Held() && keyspace_.cold_store() != nullptr);
  HF_CHECK(entry.Has(memtable::kDirty));
  if (entry.ticket() != 0) return;  // what is on its way is this very image
  Entry::Scratch scratch;
  ColdItem item = ItemOf(key, entry, scratch);
  MarkProbe(shard, entry, item);
  entry.Mark(memtable::kCold, true);
  if (!changes && shard.residency->queued() < ShardResidency::kMaxQueued) {
    item.ticket = shard.residency->Queued();
    entry.set_ticket(item.ticket);
  }
  Paging::NoteQueued(entry);
  keyspace_.cold_store()->Queue(std::move(item));
}

void WriteBack::DropClean(const KeyHandle& key, Entry* entry) {
  Shard& shard = *key.shard;
  HF_CHECK(shard.lock.Held() && shard.residency != nullptr);
  HF_CHECK(entry->Has(memtable::kCold) && !entry->Has(memtable::kDirty) &&
           !entry->Has(memtable::kTombstone));
  CountClean(key, *entry, false);
  if (entry->reference() != nullptr) CountReference(shard, key.database, false);
  if (entry->object() != nullptr && entry->IsPartial()) CountPartial(key, false);
  ColdCount& cold = shard.residency->cold(key.database);
  ++cold.keys;
  ++shard.cold_keys;
  shard.residency->absent().Remove(key.database, key.ref);
  shard.residency->cold_key_flag->Raise();
  if (entry->Has(memtable::kHasExpiry)) ++cold.expiring;
  ++shard.counters.spilled;
  keyspace_.RecordUse(key, entry->eviction_state());
  shard.residency->NoteLeft(key.ref.order());
  shard.table(key.database)->Erase(key.ref, entry);
  keyspace_.CountBytes(shard, key.database);
}

void WriteBack::Probed(std::span<const ColdProbed> items) {
  HF_CHECK(!items.empty());
  Shard& shard = keyspace_.shards()[items.front().shard];
  shard.lock.LockInTurn();
  for (const ColdProbed& item : items) ProbedLocked(shard, item);
  shard.lock.Unlock();
}

void WriteBack::ProbedLocked(Shard& shard, const ColdProbed& probed) {
  HF_CHECK(probed.shard == shard.index);
  if (probed.existed && probed.cut != shard.residency->cut())
    shard.residency->CorrectCut(probed.space, probed.expires);
  const int database = keyspace_.DatabaseOf(probed.space);
  if (database < 0) return;  // flushed since
  ColdCount& cold = shard.residency->cold(database);
  HF_CHECK(cold.unknown > 0);
  --cold.unknown;
  if (probed.existed) NoLongerCold(shard, database, probed.expires);
}

void WriteBack::Landed(std::span<const ColdLanded> items) {
  HF_CHECK(!items.empty());
  Shard& shard = keyspace_.shards()[items.front().shard];
  std::array<KeyHandle, kMostReported> keys;
  HF_CHECK(items.size() <= keys.size());
  for (size_t i = 0; i < items.size(); ++i) {
    keys[i] = keyspace_.Handle(0, items[i].key.name);
    HF_CHECK(keys[i].shard == &shard && keys[i].ref.order() == items[i].key.order);
  }
  shard.lock.LockInTurn();
  std::array<const memtable::Bucket*, kMostReported> buckets{};
  for (size_t i = 0; i < items.size(); ++i) {
    keys[i].database = keyspace_.DatabaseOf(items[i].key.space);
    if (keys[i].database >= 0) buckets[i] = keyspace_.PrefetchBucket(keys[i]);
  }
  for (size_t i = 0; i < items.size(); ++i) Keyspace::PrefetchEntry(buckets[i], keys[i]);
  for (size_t i = 0; i < items.size(); ++i) LandedLocked(shard, items[i], keys[i]);
  shard.lock.Unlock();
}

// R6, R7: only what is still what was written is clean, or gone.
void WriteBack::LandedLocked(Shard& shard, const ColdLanded& item, const KeyHandle& key) {
  if (item.ticket != 0) shard.residency->Landed();
  keyspace_.budget().AddLeaving(-static_cast<int64_t>(item.leaving_bytes));
  const int database = key.database;
  if (database < 0) return;  // flushed since
  const Table* table = shard.table(database);
  Entry* entry = table != nullptr ? table->Find(key.ref) : nullptr;
  memtable::Collection* object = entry != nullptr ? entry->object() : nullptr;
  if (object != nullptr && item.collection != nullptr) Paging::Landed(*object, *item.collection);
  if (item.ticket == 0 || entry == nullptr || entry->ticket() != item.ticket) return;
  entry->set_ticket(0);
  const std::shared_ptr<Load> load = shard.residency->Find(item.key.space, key.ref);
  if (entry->Has(memtable::kTombstone)) {
    if (load != nullptr && load->state == Load::State::kHeader) load->Settle(Load::State::kAbsent);
    shard.residency->NoteLeft(key.ref.order());
    shard.table(database)->Erase(key.ref, entry);
    keyspace_.CountBytes(shard, database);
    return;
  }
  const bool leaves = item.evict && load == nullptr;
  if (!leaves && object != nullptr && !Paging::IsSettled(*object)) return;  // N6
  entry->Mark(memtable::kDirty, false);
  CountClean(key, *entry, true);
  if (leaves) DropClean(key, entry);
}

}  // namespace holdfast::keyspace
