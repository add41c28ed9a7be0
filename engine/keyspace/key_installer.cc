#include "engine/keyspace/key_installer.h"

#include <algorithm>

#include "engine/keyspace/cold_counts.h"
#include "engine/keyspace/damaged_keys.h"
#include "engine/keyspace/load.h"
#include "engine/keyspace/policy_states.h"
#include "engine/keyspace/shard_residency.h"
#include "eviction/access_rank.h"
#include "holdfast/check.h"
#include "memtable/damaged_value.h"
#include "memtable/entry_builder.h"
#include "memtable/types/field_expiry.h"
#include "memtable/value_reference.h"

namespace holdfast::keyspace {

using memtable::Entry;
using memtable::Table;

// Of a key that memory may hold.
bool KeyInstaller::IsKnown(memtable::ValueType type) {
  return type != memtable::ValueType::kModule;
}

void KeyInstaller::Loaded(const std::shared_ptr<Load>& load, Result<std::optional<ColdValue>> found,
                          const eviction::AccessRule& rule) {
  Shard& shard = keyspace_.shards()[load->shard];
  std::vector<std::shared_ptr<LoadSet>> waiting;
  // The rank in a row does not include the reads since it was written.
  if (eviction::IsTimed(rule.use) && keyspace_.use_history().active() && found && *found &&
      load->pieces == nullptr) {
    if (const auto state = keyspace_.use_history().Find({load->space, load->ref.order()}, rule))
      (*found)->facts.rank = eviction::RankOf(rule, *state);
  }
  shard.lock.Lock();
  HF_CHECK(load->state == Load::State::kReading);
  if (load->pieces == nullptr) ++shard.counters.cold_reads;
  if (found && *found && !IsKnown((*found)->facts.type))
    found = MakeError(ErrorCode::kUnsupported, "a value of a type that this version does not know");
  if (load->pieces != nullptr && found) {
    load->Settle(Load::State::kInstalled);  // Plans take the parts from the load.
  } else if (load->pieces == nullptr && keyspace_.DatabaseOf(load->space) < 0) {
    load->Settle(Load::State::kAbsent);  // flushed since, its rows perhaps half gone
  } else if (load->overtaken) {
    load->Settle(Load::State::kInstalled);
  } else if (!found) {
    load->error = found.error();
    load->Settle(Load::State::kFailed);
    // A command that only replaces or deletes a damaged key needs an entry for it.
    if (load->pieces == nullptr && !load->reference && memtable::IsDamagedKey(load->error)) {
      InstallHeader(*load, {}, rule);
      load->header->Mark(memtable::kUnknown, true);
    }
  } else if (load->reference) {
    HF_CHECK(found->has_value());
    if (Declines(*load, **found)) {
      load->Settle(Load::State::kInstalled);  // the entry keeps its reference
    } else {
      InstallReferenced(shard, *load, **found);
    }
  } else if (!found->has_value()) {
    load->Settle(Load::State::kAbsent);
    shard.residency->absent().Add(keyspace_.DatabaseOf(load->space), load->ref);
    shard.residency->absent().filter().NoteMiss(shard.keys() + shard.cold_keys);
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
// who asked for it can read it again later, and have received their share already, or if its
// command is going to be refused (LoadSet::LimitValues).
bool KeyInstaller::Declines(Load& load, const ColdValue& value) {
  constexpr uint64_t kShareOfLeeway = 4;
  HF_DCHECK(load.state == Load::State::kReading);
  if (value.reference || load.waiting.empty() || !keyspace_.budget().limited()) return false;
  keyspace_.read_ahead().NoteRead(value.Bytes());
  LoadSet& first = *load.waiting.front();
  const uint64_t brought = (load.required ? first.required_bytes_ : first.brought_bytes_)
                               .fetch_add(value.Bytes(), std::memory_order_relaxed);
  const bool has_room = load.required ? brought <= first.most_required_bytes_
                                      : brought <= keyspace_.budget().Leeway() / kShareOfLeeway ||
                                            !keyspace_.budget().BeyondLeeway();
  if (has_room) return false;
  // The header of a hash whose fields expire may be out of date, so it cannot stand for the value.
  if (value.facts.type == memtable::ValueType::kHash &&
      memtable::FirstExpiry(value.View()) != memtable::kNoExpiry)
    return false;
  if (load.required) return true;
  for (const std::shared_ptr<LoadSet>& set : load.waiting)
    set->declined_.store(true, std::memory_order_relaxed);
  return true;
}

void KeyInstaller::InstallHeader(Load& load, const ColdFacts& facts,
                                 const eviction::AccessRule& rule) {
  load.header.reset(memtable::EntryBuilder::Create(
      load.ref,
      memtable::NewValue::Elsewhere(facts.type, facts.size, facts.raw_string, facts.stored_bytes),
      facts.expiry_ms));
  load.header->set_eviction_state(StateByRank(facts.rank, rule));  // as a loaded value's
  if (rule.use == eviction::StateUse::kAdaptive) {
    const KeyHandle key{load.ref, &keyspace_.shards()[load.shard],
                        keyspace_.DatabaseOf(load.space)};
    load.header->set_eviction_state(AdaptiveStateOfSpilled(key, facts.stored_bytes) |
                                    eviction::kUnusedBit);
  }
  load.state = Load::State::kHeader;
}

// What a policy sees of a key that comes back because somebody asked for it. The queues take it as
// new unless they remember it: a scan of cold keys must not drive out what is hot.
//
// The command that asked has yet to use the key, so the key begins one use behind a new key.
uint32_t KeyInstaller::StateOfLoaded(const KeyHandle& key, const Entry& entry, uint8_t rank,
                                     const eviction::AccessRule& rule) {
  if (!eviction::IsTimed(rule.use)) return EnterPolicy(key, entry, rule) | eviction::kUnusedBit;
  if (rule.use != eviction::StateUse::kCounter) return StateByRank(rank, rule);
  return std::max(eviction::StateOfRank(rule, rank).value_or(0),
                  eviction::CounterState(rule.minutes, eviction::kCounterStart - 1));
}

// A counter that had come down to nothing begins again as a new key's: it was asked for.
uint32_t KeyInstaller::StateByRank(uint8_t rank, const eviction::AccessRule& rule) {
  const uint32_t fresh = rule.NewState();
  const uint32_t known = eviction::StateOfRank(rule, rank).value_or(fresh);
  return rule.use == eviction::StateUse::kCounter ? std::max(known, fresh) : known;
}

// R10: nobody flushed or wrote the key meanwhile.
void KeyInstaller::Install(Shard& shard, Load& load, ColdValue& value,
                           const eviction::AccessRule& rule) {
  const int database = keyspace_.DatabaseOf(load.space);
  load.Settle(Load::State::kInstalled);
  const KeyHandle key{load.ref, &shard, database};
  HF_CHECK(keyspace_.TableFor(shard, database).Find(key.ref) == nullptr);
  if (load.pins == 0) return;
  Entry* entry = PutClean(key, value);
  if (entry->reference() != nullptr) ++shard.counters.referenced;
  entry->set_eviction_state(StateOfLoaded(key, *entry, value.facts.rank, rule));
  ++shard.counters.loaded;
  keyspace_.CountBytes(shard, database);
}

void KeyInstaller::InstallReferenced(Shard& shard, Load& load, ColdValue& value) {
  const int database = keyspace_.DatabaseOf(load.space);
  load.Settle(Load::State::kInstalled);
  Entry* entry = keyspace_.TableFor(shard, database).Find(load.ref);
  if (entry == nullptr || entry->reference() != load.reference.get() || load.pins == 0) return;
  ReplaceReference({load.ref, &shard, database}, entry, value);
  ++shard.counters.loaded;
}

void KeyInstaller::OpenString(const KeyHandle& key) {
  HF_DCHECK(key.shard->lock.Held());
  const Table* table = key.shard->table(key.database);
  Entry* entry = table != nullptr ? table->Find(key.ref) : nullptr;
  if (entry == nullptr || entry->reference() == nullptr || !IsPlainBytes(entry->type()) ||
      IsMarker(*entry))
    return;
  ColdValue value{.collection = keyspace_.cold_store()->OpenString(*entry->reference())};
  ReplaceReference(key, entry, value);
}

// The value does not change, so a write of the entry that is on its way keeps its ticket.
void KeyInstaller::ReplaceReference(const KeyHandle& key, Entry* entry, ColdValue& value) {
  HF_CHECK(entry->reference() != nullptr);
  const bool clean = !entry->Has(memtable::kDirty);
  if (clean) CountClean(key, *entry, false);
  CountReference(*key.shard, key.database, false);
  const uint16_t ticket = entry->ticket();
  value.facts = {.type = entry->type(),
                 .raw_string = entry->Has(memtable::kRawString),
                 .expiry_ms = entry->expiry_ms()};
  entry = PutValue(keyspace_.TableFor(*key.shard, key.database), key.ref, entry, value);
  entry->set_ticket(ticket);
  if (clean) CountClean(key, *entry, true);
  if (entry->object() != nullptr) keyspace_.paging().Note(key, *entry);
  keyspace_.CountBytes(*key.shard, key.database);
}

Entry* KeyInstaller::PutValue(Table& table, const memtable::KeyRef& key, Entry* existing,
                              ColdValue& value) {
  const ColdFacts& facts = value.facts;
  if (!IsPlainBytes(facts.type) || value.collection != nullptr) {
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
Entry* KeyInstaller::PutClean(const KeyHandle& key, ColdValue& value) {
  const ColdFacts& facts = value.facts;
  Table& table = keyspace_.TableFor(*key.shard, key.database);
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
  if (entry->object() != nullptr) keyspace_.paging().Note(key, *entry);
  return entry;
}

void KeyInstaller::OpenWatch(Shard& shard) {
  shard.lock.Lock();
  shard.residency->OpenWatch();
  shard.lock.Unlock();
}

void KeyInstaller::CloseWatch(Shard& shard) {
  shard.lock.Lock();
  shard.residency->CloseWatch();
  shard.lock.Unlock();
}

size_t KeyInstaller::InstallWarm(Shard& shard, SpaceId space, std::span<WarmKey> keys,
                                 const eviction::AccessRule& rule, UnixMs now_ms) {
  size_t installed = 0;
  shard.lock.LockInTurn();
  const int database = keyspace_.DatabaseOf(space);
  if (database >= 0) {
    for (WarmKey& key : keys) installed += InstallOneWarm(shard, database, key, rule, now_ms);
    if (installed > 0) keyspace_.CountBytes(shard, database);
  }
  shard.lock.Unlock();
  return installed;
}

bool KeyInstaller::InstallOneWarm(Shard& shard, int database, WarmKey& warm,
                                  const eviction::AccessRule& rule, UnixMs now_ms) {
  const ColdFacts& facts = warm.value.facts;
  if (!IsKnown(facts.type)) return false;
  if (facts.expiry_ms != memtable::kNoExpiry && facts.expiry_ms <= now_ms) return false;
  const KeyHandle key = keyspace_.Handle(database, warm.name);
  if (key.shard != &shard || key.ref.order() != warm.order) return false;  // not where it belongs
  if (shard.residency->LeftSinceWatch(warm.order)) return false;
  // Somebody reads it, or uses what he read: he brings it in.
  if (shard.residency->Pinned(keyspace_.space(database), key.ref)) return false;
  if (keyspace_.TableFor(shard, database).Find(key.ref) != nullptr) return false;
  Entry* entry = PutClean(key, warm.value);
  if (const auto state = warm.saved ? RestoredState(keyspace_, *warm.saved, rule) : std::nullopt) {
    entry->set_eviction_state(*state);
    return true;
  }
  entry->set_eviction_state(rule.use == eviction::StateUse::kQueueBits
                                ? shard.queues.Return(eviction::InMainQueue(warm.rank),
                                                      eviction::HitsOfRank(warm.rank),
                                                      {key.ref, database})
                                : eviction::StateOfRank(rule, warm.rank).value_or(rule.NewState()));
  if (rule.use == eviction::StateUse::kAdaptive) {
    const uint32_t level = eviction::ReuseLevelOfRank(warm.rank);
    entry->set_eviction_state(level > 0 ? eviction::ReuseState(keyspace_.adaptive().now(), level, 0)
                                        : StateWithoutHistory(shard, *entry, rule));
  }
  return true;
}

}  // namespace holdfast::keyspace
