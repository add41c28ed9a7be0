// Every key leaves memory: for tests, by DEBUG SPILL and RELOAD. Two rounds: what is dirty is
// queued and lands, then what is clean is dropped. Keys that are changed or pinned meanwhile stay.
#include <algorithm>
#include <chrono>
#include <functional>
#include <map>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "engine/core/core.h"
#include "engine/keyspace/keyspace.h"
#include "engine/keyspace/locked_shards.h"
#include "engine/keyspace/shard_residency.h"
#include "engine/tier/cold_tier.h"
#include "memtable/tree/tree_residency.h"
#include "snapshot/format/piece_format.h"
#include "snapshot/pieces/chunk_tree.h"
#include "snapshot/rows/damage_ledger.h"

namespace holdfast {

using keyspace::KeyHandle;
using keyspace::Keyspace;
using keyspace::Shard;
using memtable::Entry;

namespace {

constexpr size_t kEntriesPerLock = 64;
constexpr int kCountTries = 10;
constexpr std::chrono::milliseconds kFullPause{1};

// Calls `visit(key, entry)` for every entry of the shard, tombstones included, which may remove it.
template <typename Visit>
void ForEachEntry(Keyspace& keyspace, Shard& shard, int database, const Visit& visit) {
  memtable::KeyOrder next = 0;
  std::vector<std::string> names;
  while (next < memtable::kOrderEnd) {
    shard.lock.LockInTurn();
    const memtable::Table* table = shard.table(database);
    names.clear();
    next = table == nullptr ? memtable::kOrderEnd
                            : table->Scan(next, kEntriesPerLock, [&](const Entry& entry) {
                                names.emplace_back(entry.key());
                              });
    for (const std::string& name : names) {
      const KeyHandle key = keyspace.Handle(database, name);
      visit(key, shard.table(database)->Find(key.ref));
    }
    shard.lock.Unlock();
  }
}

// A clean entry, as it was under the lock.
struct CleanCopy {
  memtable::KeyOrder order = 0;
  std::string value;
  UnixMs expiry_ms = 0;
  BlockRef reference = {};  // for the value: memory does not have it
  bool found = false;       // in the tier, the same
  bool SameAs(const CleanCopy& other) const {
    return order == other.order && value == other.value && expiry_ms == other.expiry_ms &&
           reference.get() == other.reference.get();
  }
};

// Of a collection: its items, as they are shown.
std::string BytesOf(const memtable::CollectionView& view, const memtable::PageOrder& order) {
  std::string bytes;
  // A collection in pieces is the same if it has the same roots, so its pages need not be read.
  if (const memtable::Collection* object = view.object(); object && object->pages.hold()) {
    return snapshot::EncodeRoots(
        {memtable::RootRefOf(object->pages), memtable::RootRefOf(object->second)});
  }
  if (order.kind.bytes) {
    bytes = view.object() != nullptr ? memtable::JoinedRun(view.object()->pages, 0)
                                     : std::string(view.pack());
    return bytes.substr(memtable::kRunHeaderBytes);
  }
  view.ForEachItem(order, [&](const char* item) {
    bytes.append(item, static_cast<size_t>(memtable::NextItem(item, order.kind) - item));
  });
  return bytes;
}

std::string BytesOf(const keyspace::ColdValue& value, const memtable::HashSeed& seed) {
  if (!IsPlainBytes(value.facts.type) || value.collection != nullptr)
    return BytesOf(value.View(), memtable::PageOrder::Of(value.facts.type, seed));
  return std::string(value.block ? value.block->view() : value.bytes);
}

// A string that was opened in pages and has not changed has no value apart from the tier's chunks.
bool IsOnlyChunks(const Entry& clean) {
  const memtable::Collection* object = clean.object();
  return object != nullptr && object->pages.hold() != nullptr &&
         snapshot::IsImplied(memtable::RootRefOf(object->pages));
}

CleanCopy CopyOf(const KeyHandle& key, const Entry& entry, const memtable::HashSeed& seed) {
  if (CountedBlock* reference = entry.reference()) {
    return {.order = key.ref.order(),
            .value = {},
            .expiry_ms = entry.expiry_ms(),
            .reference = BlockRef::Share(reference)};
  }
  Entry::Scratch scratch;
  const bool is_string = IsPlainBytes(entry.type()) && entry.object() == nullptr;
  return {.order = key.ref.order(),
          .value = is_string ? std::string(entry.StringBytes(scratch))
                             : BytesOf(memtable::CollectionView(&entry),
                                       memtable::PageOrder::Of(entry.type(), seed)),
          .expiry_ms = entry.expiry_ms()};
}

}  // namespace

// R17: what the tier has of a clean entry is the same. What is changed meanwhile does not count.
Status ColdTier::CheckClean(Shard& shard, int database) {
  Keyspace& keyspace = core_.keyspace();
  std::map<std::string, CleanCopy, std::less<>> copies;  // by name
  keyspace::SpaceId space = 0;
  ForEachEntry(keyspace, shard, database, [&](const KeyHandle& key, Entry* entry) {
    if (copies.empty()) space = keyspace.space(database);
    if (!entry->Has(memtable::kDirty) && !IsOnlyChunks(*entry))
      copies[std::string(key.name())] = CopyOf(key, *entry, keyspace.seed());
  });
  std::vector<keyspace::ColdAddress> addresses;
  for (auto& [name, copy] : copies) {
    addresses.push_back({space, copy.order, name});
    if (!copy.reference) continue;
    copy.value = BytesOf(HF_TRY(ReadReferenced(*copy.reference.get())), keyspace.seed());
  }
  HF_TRY_STATUS(
      ReadEach(addresses, [&](const keyspace::ColdAddress& key, const keyspace::ColdValue& value) {
        CleanCopy& copy = copies.find(key.name)->second;
        copy.found = BytesOf(value, keyspace.seed()) == copy.value &&
                     value.facts.expiry_ms == copy.expiry_ms;
      }));
  std::erase_if(copies, [](const auto& named) { return named.second.found; });
  bool unchanged = false;
  ForEachEntry(keyspace, shard, database, [&](const KeyHandle& key, Entry* entry) {
    const auto copy = copies.find(key.name());
    if (copy == copies.end() || entry->Has(memtable::kDirty)) return;
    CleanCopy& before = copy->second;
    if (before.reference) before.value.clear();
    unchanged |=
        keyspace.space(database) == space && CopyOf(key, *entry, keyspace.seed()).SameAs(before);
  });
  if (!unchanged) return {};
  return MakeError(ErrorCode::kCorruption,
                   "ERR the tier has a value that differs from the value in memory");
}

// Every row of the tier whose key is not in memory is a cold key, and there are no others. What
// expires meanwhile changes that: looked at again, it is as it should be.
Status ColdTier::CheckCounts() {
  Keyspace& keyspace = core_.keyspace();
  size_t wrong = 0;
  for (int tries = 0; tries < kCountTries; ++tries) {
    wrong = 0;
    for (int database = 0; database < keyspace.databases(); ++database) {
      std::vector<std::vector<std::string>> rows(keyspace.shards().size());
      const keyspace::SpaceId space = keyspace.SpaceNow(database);
      const auto take = [&](const keyspace::ColdAddress& key, const keyspace::ColdFacts&) {
        rows[keyspace.Handle(database, key.name).shard->index].emplace_back(key.name);
      };
      HF_TRY(List(space, 0, memtable::kOrderEnd, SIZE_MAX, take));
      for (Shard& shard : keyspace.shards())
        wrong += CountsWrong(shard, database, rows[shard.index]);
    }
    // The counts are not exact from the loss of a row until the snapshot that counts again.
    if (wrong == 0 || !tier_->ledger().Recounts().empty()) return {};
  }
  return MakeError(ErrorCode::kCorruption,
                   "ERR the tier has keys that do not match the key counts");
}

// The same for entries that have a reference for their value, or cold pages.
bool ColdTier::CountsWrong(Shard& shard, int database, std::span<const std::string> rows) {
  keyspace::LockedShards locked(core_.keyspace());
  locked.LockOne(shard);
  const memtable::Table* table = shard.table(database);
  const auto cold = std::ranges::count_if(rows, [&](const std::string& name) {
    const memtable::KeyRef key = core_.keyspace().Handle(database, name).ref;
    return (table == nullptr || table->Find(key) == nullptr) &&
           !shard.residency->absent().Contains(database, key);
  });
  uint64_t references = 0;
  uint64_t partial = 0;
  if (table != nullptr) {
    table->Scan(0, table->size() + 1, [&](const Entry& entry) {
      if (entry.IsPartial()) ++(entry.reference() != nullptr ? references : partial);
    });
  }
  const keyspace::ColdCount& count = shard.residency->cold(database);
  return references != count.references || partial != count.partial ||
         (count.unknown == 0 && static_cast<uint64_t>(cold) != count.keys);
}

Status ColdTier::SpillAll() {
  Keyspace& keyspace = core_.keyspace();
  bool full = false;
  const auto queue = [&](const KeyHandle& key, Entry* entry) {
    if (entry->Has(memtable::kDirty) && entry->ticket() == 0)
      full |= !keyspace.write_back().QueueWrite(key, *entry, false);
  };
  const auto drop = [&](const KeyHandle& key, Entry* entry) {
    const bool pinned = key.shard->residency->Pinned(keyspace.space(key.database), key.ref);
    if (!entry->Has(memtable::kDirty) && !pinned) keyspace.write_back().DropClean(key, entry);
  };
  do {
    if (std::exchange(full, false)) std::this_thread::sleep_for(kFullPause);
    for (Shard& shard : keyspace.shards()) {
      for (int database = 0; database < keyspace.databases(); ++database)
        ForEachEntry(keyspace, shard, database, queue);
      if (Congested()) HF_TRY_STATUS(WaitUntilLanded());
    }
    HF_TRY_STATUS(WaitUntilLanded());
  } while (full);  // or a snapshot held it up
  HF_TRY_STATUS(tier_->Flush());
  for (Shard& shard : keyspace.shards()) {
    for (int database = 0; database < keyspace.databases(); ++database) {
      HF_TRY_STATUS(CheckClean(shard, database));
      ForEachEntry(keyspace, shard, database, drop);
    }
  }
  return CheckCounts();
}

}  // namespace holdfast
