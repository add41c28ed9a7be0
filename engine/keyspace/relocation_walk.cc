#include "engine/keyspace/relocation_walk.h"

#include "engine/keyspace/keyspace.h"
#include "engine/keyspace/locked_shards.h"

namespace holdfast::keyspace {

bool RelocationWalk::Step() {
  if (!large_keys_.empty()) {
    StepInCollection();
  } else if (shard_ < keyspace_.shards().size()) {
    StepInTable();
  } else {
    return false;
  }
  return true;
}

void RelocationWalk::StepInTable() {
  Shard& shard = keyspace_.shards()[shard_];
  LockedShards locks(keyspace_);
  locks.LockOne(shard);
  if (order_ == memtable::kOrderEnd) {
    order_ = 0;
    ++database_;
  }
  if (database_ >= shard.used_databases) {
    database_ = 0;
    ++shard_;
    return;
  }
  memtable::Table* table = shard.table(database_);
  order_ = table != nullptr ? table->RelocateStretch(order_, relocator_) : memtable::kOrderEnd;
  large_keys_ = relocator_.TakeLargeKeys();
}

void RelocationWalk::StepInCollection() {
  constexpr uint64_t kBytesPerLock = uint64_t{256} << 10;
  const KeyHandle key = keyspace_.Handle(database_, large_keys_.back());
  LockedShards locks(keyspace_);
  locks.LockOne(*key.shard);
  const memtable::Table* table = key.shard->table(database_);
  const memtable::Entry* entry = table != nullptr ? table->Find(key.ref) : nullptr;
  if (memtable::Collection* object = entry != nullptr ? entry->object() : nullptr) {
    memtable::PageTree& tree = in_second_tree_ ? object->second : object->pages;
    rank_ = relocator_.MoveTree(tree, rank_, kBytesPerLock);
    if (rank_ < tree.items()) return;
  }
  rank_ = 0;
  if (in_second_tree_) large_keys_.pop_back();
  in_second_tree_ = !in_second_tree_;
}

}  // namespace holdfast::keyspace
