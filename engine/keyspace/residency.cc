// What became of queued writes and reads: how entries turn clean, leave memory and come back.
#include <algorithm>
#include <array>

#include "engine/keyspace/cut_walk.h"
#include "engine/keyspace/keyspace.h"
#include "engine/keyspace/load.h"
#include "engine/keyspace/shard_residency.h"
#include "eviction/access_rank.h"
#include "holdfast/check.h"
#include "memtable/entry_builder.h"
#include "memtable/field_expiry.h"
#include "memtable/value_reference.h"

namespace holdfast::keyspace {

using memtable::Entry;
using memtable::Table;

namespace {
constexpr int kMostPostponed = 500;  // queued under one lock: some hundred microseconds
}  // namespace

// Of a key that memory may hold.
bool Keyspace::IsKnown(memtable::ValueType type) { return type != memtable::ValueType::kModule; }

void Keyspace::AttachColdStore(ColdStore& store) {
  HF_CHECK(cold_store_ == nullptr);
  cold_store_ = &store;
  const auto cold_key_flag = std::make_shared<ColdKeyFlag>();
  for (Shard& shard : shards()) {
    HF_CHECK(shard.keys() == 0);
    shard.residency = std::make_unique<ShardResidency>(options_.databases);
    shard.residency->cold_key_flag = cold_key_flag;
  }
}

void Keyspace::RestoreCold(int database, SpaceId space, std::span<const ColdCount> counts) {
  HF_CHECK(counts.size() == shards().size());
  spaces_[static_cast<size_t>(database)] = space;
  for (Shard& shard : shards()) {
    HF_CHECK(shard.keys() == 0);
    shard.residency->cold(database) = counts[shard.index];
    shard.cold_keys += counts[shard.index].keys;
    shard.residency->cold_key_flag->Raise();
  }
}

SpaceId Keyspace::SpaceNow(int database) {
  Shard& any = shards()[0];
  any.lock.Lock();
  const SpaceId now = space(database);
  any.lock.Unlock();
  return now;
}

int Keyspace::DatabaseOf(SpaceId space) const {
  for (int database = 0; database < options_.databases; ++database) {
    if (this->space(database) == space) return database;
  }
  return -1;
}

ColdItem Keyspace::ItemOf(const KeyHandle& key, const Entry& entry, Entry::Scratch& scratch) const {
  ColdItem item{.shard = key.shard->index,
                .key = {space(key.database), key.ref.order(), key.name()},
                .erase = entry.Has(memtable::kTombstone)};
  if (item.erase) return item;
  item.facts = {.type = entry.type(),
                .raw_string = entry.Has(memtable::kRawString),
                .integer = entry.form() == memtable::ValueForm::kInteger,
                .rank = RankOf(entry),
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
  } else if (entry.type() != memtable::ValueType::kString) {
    item.bytes = entry.Packed();
  } else {
    item.bytes = entry.StringBytes(scratch);
  }
  return item;
}

// Nobody looked whether the tier has the key: that is asked before its first write lands. The flag
// stands for "nothing of the key is on its way", the item carries on from there.
void Keyspace::MarkProbe(Shard& shard, Entry& entry, ColdItem& item) {
  if (!entry.Has(memtable::kUnknown)) [[likely]]
    return;
  HF_CHECK(entry.Has(memtable::kDirty) && entry.Has(memtable::kCold) && entry.ticket() == 0);
  item.probe = true;
  const bool before_cut = CutWalk::Unsaved(shard, entry);
  item.cut = static_cast<uint8_t>(shard.residency->cut() - (before_cut ? 1 : 0));
  entry.Mark(memtable::kUnknown, false);
}

void Keyspace::CountReference(Shard& shard, int database, bool has) {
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

void Keyspace::CountPartial(const KeyHandle& key, bool has) {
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

bool Keyspace::QueueWrite(const KeyHandle& key, Entry& entry, bool evict, uint64_t leaving_pages) {
  Shard& shard = *key.shard;
  HF_DCHECK(shard.lock.Held() && cold_store_ != nullptr);
  HF_CHECK(entry.Has(memtable::kDirty) && entry.ticket() == 0);
  const bool of_current_epoch = entry.Has(memtable::kEpoch) == shard.epoch;
  if (holds_new_writes_.load(std::memory_order_relaxed) && of_current_epoch) return false;
  if (shard.residency->queued() == ShardResidency::kMaxQueued) return false;
  Entry::Scratch scratch;
  ColdItem item = ItemOf(key, entry, scratch);
  if (!cold_store_->HasRoom(item)) return false;
  item.evict = evict;
  // What takes seconds to land makes no room for who needs some now: others have to.
  const bool lasts = item.collection != nullptr && item.SharedBytes() > kMostLeavingBytes;
  item.leaving_bytes = (evict && !lasts) || item.erase ? entry.AllocatedBytes() : leaving_pages;
  budget_.AddLeaving(item.leaving_bytes);
  MarkProbe(shard, entry, item);
  item.ticket = shard.residency->Queued();
  entry.set_ticket(item.ticket);
  entry.Mark(memtable::kCold, true);
  entry.Mark(memtable::kEpoch, shard.epoch);  // a snapshot need not visit it any more
  cold_store_->Queue(std::move(item));
  return true;
}

void Keyspace::QueuePostponed(Shard& shard) {
  HF_DCHECK(shard.lock.Held());
  if (shard.residency == nullptr) return;
  SpacedNames& postponed = shard.residency->postponed();
  for (int looked = 0; looked < kMostPostponed && !postponed.empty(); ++looked) {
    const auto first = postponed.begin();
    const int database = DatabaseOf(first->space);
    if (database >= 0) {
      const KeyHandle key = Handle(database, first->name);
      const Table* table = shard.table(database);
      Entry* entry = table != nullptr ? table->Find(key.ref) : nullptr;
      const bool idle = entry != nullptr && entry->ticket() == 0;
      const bool deleted = idle && entry->Has(memtable::kTombstone);
      // A key that could not return to the tier when it was unpinned is listed here too.
      const bool returns = idle && !deleted && budget_.AboveLimit(0) &&
                           !shard.residency->Pinned(first->space, key.ref);
      if (returns && !entry->Has(memtable::kDirty)) {
        DropClean(key, entry);
      } else if ((deleted || returns) && !QueueWrite(key, *entry, returns)) {
        return;
      }
    }
    postponed.erase(first);
  }
}

void Keyspace::CountClean(const KeyHandle& key, const Entry& entry, bool clean) {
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

void Keyspace::QueueImage(const KeyHandle& key, Entry& entry, bool changes) {
  Shard& shard = *key.shard;
  HF_DCHECK(shard.lock.Held() && cold_store_ != nullptr);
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
  cold_store_->Queue(std::move(item));
}

void Keyspace::DropClean(const KeyHandle& key, Entry* entry) {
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
  shard.residency->cold_key_flag->Raise();
  if (entry->Has(memtable::kHasExpiry)) ++cold.expiring;
  ++shard.counters.spilled;
  shard.residency->NoteLeft(key.ref.order());
  shard.table(key.database)->Erase(key.ref, entry);
  CountBytes(shard, key.database);
}

void Keyspace::NoLongerCold(Shard& shard, int database, bool expires) {
  ColdCount& cold = shard.residency->cold(database);
  HF_CHECK(cold.keys > 0 && shard.cold_keys >= cold.keys);
  --cold.keys;
  --shard.cold_keys;
  if (!expires) return;
  HF_CHECK(cold.expiring > 0);
  --cold.expiring;
}

void Keyspace::Probed(std::span<const ColdProbed> items) {
  HF_CHECK(!items.empty());
  Shard& shard = shards()[items.front().shard];
  shard.lock.LockInTurn();
  for (const ColdProbed& item : items) ProbedLocked(shard, item);
  shard.lock.Unlock();
}

void Keyspace::ProbedLocked(Shard& shard, const ColdProbed& probed) {
  HF_CHECK(probed.shard == shard.index);
  if (probed.existed && probed.cut != shard.residency->cut())
    shard.residency->CorrectCut(probed.space, probed.expires);
  const int database = DatabaseOf(probed.space);
  if (database < 0) return;  // flushed since
  ColdCount& cold = shard.residency->cold(database);
  HF_CHECK(cold.unknown > 0);
  --cold.unknown;
  if (probed.existed) NoLongerCold(shard, database, probed.expires);
}

void Keyspace::Landed(std::span<const ColdLanded> items) {
  HF_CHECK(!items.empty());
  Shard& shard = shards()[items.front().shard];
  std::array<KeyHandle, kMostReported> keys;
  HF_CHECK(items.size() <= keys.size());
  for (size_t i = 0; i < items.size(); ++i) {
    keys[i] = Handle(0, items[i].key.name);
    HF_CHECK(keys[i].shard == &shard && keys[i].ref.order() == items[i].key.order);
  }
  shard.lock.LockInTurn();
  std::array<const memtable::Bucket*, kMostReported> buckets{};
  for (size_t i = 0; i < items.size(); ++i) {
    keys[i].database = DatabaseOf(items[i].key.space);
    if (keys[i].database >= 0) buckets[i] = PrefetchBucket(keys[i]);
  }
  for (size_t i = 0; i < items.size(); ++i) PrefetchEntry(buckets[i], keys[i]);
  for (size_t i = 0; i < items.size(); ++i) LandedLocked(shard, items[i], keys[i]);
  shard.lock.Unlock();
}

// R6, R7: only what is still what was written is clean, or gone.
void Keyspace::LandedLocked(Shard& shard, const ColdLanded& item, const KeyHandle& key) {
  if (item.ticket != 0) shard.residency->Landed();
  budget_.AddLeaving(-static_cast<int64_t>(item.leaving_bytes));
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
    CountBytes(shard, database);
    return;
  }
  const bool leaves = item.evict && load == nullptr;
  if (!leaves && object != nullptr && !Paging::IsSettled(*object)) return;  // N6
  entry->Mark(memtable::kDirty, false);
  CountClean(key, *entry, true);
  if (leaves) DropClean(key, entry);
}

void Keyspace::Loaded(const std::shared_ptr<Load>& load, Result<std::optional<ColdValue>> found,
                      const eviction::AccessRule& rule) {
  Shard& shard = shards()[load->shard];
  std::vector<std::shared_ptr<LoadSet>> waiting;
  shard.lock.Lock();
  HF_CHECK(load->state == Load::State::kReading);
  if (load->pieces == nullptr) ++shard.counters.cold_reads;
  if (found && *found && !IsKnown((*found)->facts.type))
    found = MakeError(ErrorCode::kUnsupported, "a value of a type that this version does not know");
  if (load->pieces != nullptr && found) {
    load->Settle(Load::State::kInstalled);  // Plans take the parts from the load.
  } else if (load->pieces == nullptr && DatabaseOf(load->space) < 0) {
    load->Settle(Load::State::kAbsent);  // flushed since, its rows perhaps half gone
  } else if (load->overtaken) {
    load->Settle(Load::State::kInstalled);
  } else if (!found) {
    load->error = found.error();
    load->Settle(Load::State::kFailed);
  } else if (load->reference) {
    HF_CHECK(found->has_value());
    if (Declines(*load, **found)) {
      load->Settle(Load::State::kInstalled);  // the entry keeps its reference
    } else {
      InstallReferenced(shard, *load, **found);
    }
  } else if (!found->has_value()) {
    load->Settle(Load::State::kAbsent);
  } else if ((load->need < Need::kRow && !(*found)->whole) || Declines(*load, **found)) {
    InstallHeader(*load, (*found)->facts, rule);
  } else {
    Install(shard, *load, **found, rule);
  }
  waiting.swap(load->waiting);
  shard.residency->DropIfIdle(*load);
  shard.lock.Unlock();
  for (const std::shared_ptr<LoadSet>& set : waiting) set->CountDown();
}

// Whether a value that was read is thrown away because memory is short. That happens only if all
// who asked for it can read it again later, and have received their share already.
bool Keyspace::Declines(Load& load, const ColdValue& value) {
  constexpr uint64_t kShareOfLeeway = 4;
  HF_DCHECK(load.state == Load::State::kReading);
  if (value.reference || load.waiting.empty() || !budget_.limited()) return false;
  read_ahead_.NoteRead(value.Bytes());
  if (load.required) return false;
  const uint64_t brought =
      load.waiting.front()->brought_bytes_.fetch_add(value.Bytes(), std::memory_order_relaxed);
  if (brought <= budget_.Leeway() / kShareOfLeeway || !budget_.BeyondLeeway()) return false;
  // The header of a hash whose fields expire may be out of date, so it cannot stand for the value.
  if (value.facts.type == memtable::ValueType::kHash &&
      memtable::FirstExpiry(value.View()) != memtable::kNoExpiry)
    return false;
  for (const std::shared_ptr<LoadSet>& set : load.waiting)
    set->declined_.store(true, std::memory_order_relaxed);
  return true;
}

void Keyspace::InstallHeader(Load& load, const ColdFacts& facts, const eviction::AccessRule& rule) {
  load.header.reset(memtable::EntryBuilder::Create(
      load.ref,
      memtable::NewValue::Elsewhere(facts.type, facts.size, facts.raw_string, facts.stored_bytes),
      facts.expiry_ms));
  load.header->set_eviction_state(StateByRank(facts.rank, rule));  // as a loaded value's
  load.state = Load::State::kHeader;
}

// What a policy sees of a key that comes back because somebody asked for it. The queues take it as
// new unless they remember it: a scan of cold keys must not drive out what is hot.
uint32_t Keyspace::StateOfLoaded(Shard& shard, const memtable::KeyRef& key, uint8_t rank,
                                 const eviction::AccessRule& rule) {
  if (rule.use == eviction::StateUse::kQueueBits) return shard.queues.Enter(key.hash);
  return StateByRank(rank, rule);
}

// A counter that had come down to nothing begins again as a new key's: it was asked for.
uint32_t Keyspace::StateByRank(uint8_t rank, const eviction::AccessRule& rule) {
  const uint32_t fresh = rule.NewState();
  const uint32_t known = eviction::StateOfRank(rule, rank).value_or(fresh);
  return rule.use == eviction::StateUse::kCounter ? std::max(known, fresh) : known;
}

// R10: nobody flushed or wrote the key meanwhile.
void Keyspace::Install(Shard& shard, Load& load, ColdValue& value,
                       const eviction::AccessRule& rule) {
  const int database = DatabaseOf(load.space);
  load.Settle(Load::State::kInstalled);
  const KeyHandle key{load.ref, &shard, database};
  HF_CHECK(TableFor(shard, database).Find(key.ref) == nullptr);
  if (load.pins == 0) return;
  Entry* entry = PutClean(key, value);
  if (entry->reference() != nullptr) ++shard.counters.referenced;
  entry->set_eviction_state(StateOfLoaded(shard, key.ref, value.facts.rank, rule));
  ++shard.counters.loaded;
  CountBytes(shard, database);
}

void Keyspace::InstallReferenced(Shard& shard, Load& load, ColdValue& value) {
  const int database = DatabaseOf(load.space);
  load.Settle(Load::State::kInstalled);
  Entry* entry = TableFor(shard, database).Find(load.ref);
  if (entry == nullptr || entry->reference() != load.reference.get() || load.pins == 0) return;
  ReplaceReference({load.ref, &shard, database}, entry, value);
  ++shard.counters.loaded;
}

void Keyspace::OpenString(const KeyHandle& key) {
  HF_DCHECK(key.shard->lock.Held());
  const Table* table = key.shard->table(key.database);
  Entry* entry = table != nullptr ? table->Find(key.ref) : nullptr;
  if (entry == nullptr || entry->reference() == nullptr ||
      entry->type() != memtable::ValueType::kString)
    return;
  ColdValue value{.collection = cold_store_->OpenString(*entry->reference())};
  ReplaceReference(key, entry, value);
}

// The value does not change, so a write of the entry that is on its way keeps its ticket.
void Keyspace::ReplaceReference(const KeyHandle& key, Entry* entry, ColdValue& value) {
  HF_CHECK(entry->reference() != nullptr);
  const bool clean = !entry->Has(memtable::kDirty);
  if (clean) CountClean(key, *entry, false);
  CountReference(*key.shard, key.database, false);
  const uint16_t ticket = entry->ticket();
  value.facts = {.type = entry->type(),
                 .raw_string = entry->Has(memtable::kRawString),
                 .expiry_ms = entry->expiry_ms()};
  entry = PutValue(TableFor(*key.shard, key.database), key.ref, entry, value);
  entry->set_ticket(ticket);
  if (clean) CountClean(key, *entry, true);
  if (entry->object() != nullptr) paging_.Note(key, *entry);
  CountBytes(*key.shard, key.database);
}

Entry* Keyspace::PutValue(Table& table, const memtable::KeyRef& key, Entry* existing,
                          ColdValue& value) {
  const ColdFacts& facts = value.facts;
  if (facts.type != memtable::ValueType::kString || value.collection != nullptr) {
    memtable::CollectionValue collection(value.bytes);
    collection.block = std::move(value.block);
    if (value.collection != nullptr)
      collection.object = std::make_unique<memtable::Collection>(*value.collection);
    return table.SetCollection(key, existing, facts.type, std::move(collection), facts.expiry_ms);
  }
  if (value.block) {
    return table.SetBlock(key, existing, std::move(value.block), facts.expiry_ms, facts.raw_string);
  }
  return table.SetString(key, existing,
                         {.bytes = value.bytes,
                          .expiry_ms = facts.expiry_ms,
                          .raw = facts.raw_string,
                          .try_integer = facts.integer});
}

// What the tier has of a cold key is in memory as well from now on.
Entry* Keyspace::PutClean(const KeyHandle& key, ColdValue& value) {
  const ColdFacts& facts = value.facts;
  Table& table = TableFor(*key.shard, key.database);
  NoLongerCold(*key.shard, key.database, facts.expiry_ms != memtable::kNoExpiry);
  Entry* entry = nullptr;
  if (value.reference) {
    entry = table.SetReference(key.ref, nullptr, std::move(value.reference), facts.expiry_ms,
                               facts.raw_string);
    CountReference(*key.shard, key.database, true);
  } else {
    entry = PutValue(table, key.ref, nullptr, value);
  }
  entry->Mark(memtable::kCold, true);
  CountClean(key, *entry, true);
  entry->Mark(memtable::kEpoch, key.shard->epoch);
  if (entry->object() != nullptr) paging_.Note(key, *entry);
  return entry;
}

void Keyspace::CountBytes(Shard& shard, int database) {
  shard.memory.Add(shard.table(database)->TakeGrowth(), budget_);
}

}  // namespace holdfast::keyspace
