// A negative cache of the keys that one shard has recently looked up in the tier without finding
// them. Job queues ask for the same few missing keys all the time. Its ColdKeyFilter covers the
// keys that nobody has asked for yet.
//
// A listed key is not cold: it is either in memory or does not exist. It can therefore stay listed
// while it is created and deleted, but must be removed when it is evicted to the tier. The shard's
// lock guards the cache, and an answer is valid only until that lock is released or any key of the
// shard is evicted.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "engine/keyspace/cold_key_filter.h"
#include "memtable/key.h"

namespace holdfast::keyspace {

class NegativeCache {
 public:
  bool Contains(int database, const memtable::KeyRef& key) const {
    return !disabled_ && (filter_.Excludes(key.order()) || HasName(database, key));
  }
  ColdKeyFilter& filter() { return filter_; }

  // The key may replace another one.
  void Add(int database, const memtable::KeyRef& key) {
    if (key.name.size() > kMaxNameBytes) return;
    slots_.resize(kSlots);
    Slot& slot = slots_[key.order() % kSlots];
    slot.order = key.order();
    slot.database = database;
    slot.name = key.name;
  }

  void Remove(int database, const memtable::KeyRef& key) {
    filter_.Add(key.order());
    if (HasName(database, key)) slots_[key.order() % kSlots].database = kUnused;
  }

  // This is permanent, because a lookup that began earlier may still report a key as missing.
  void Disable() { disabled_ = true; }

  // Clearing would be wrong, because the rest of a transaction relies on earlier answers.
  void SwapDatabases(int first, int second) {
    for (Slot& slot : slots_) {
      if (slot.database == first || slot.database == second)
        slot.database = slot.database == first ? second : first;
    }
  }

 private:
  // The names of all 256 shards take about 1 MiB at most.
  static constexpr size_t kSlots = 16;
  static constexpr size_t kMaxNameBytes = 100;
  static constexpr int kUnused = -1;

  struct Slot {
    memtable::KeyOrder order = 0;
    int database = kUnused;
    std::string name;
  };

  bool HasName(int database, const memtable::KeyRef& key) const {
    if (slots_.empty()) return false;
    const Slot& slot = slots_[key.order() % kSlots];
    return slot.order == key.order() && slot.database == database && slot.name == key.name;
  }

  std::vector<Slot> slots_;
  ColdKeyFilter filter_;
  bool disabled_ = false;
};

}  // namespace holdfast::keyspace
