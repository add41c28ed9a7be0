// Moves keys from memory to the cold tier. It queues their writes, and makes an entry clean or
// removes it when its write has reached the tier (R5 to R8 in residency.md).
//
// The Keyspace owns it. The caller holds the lock of the key's shard, unless a function says
// otherwise. Nothing here fails, but a write may find no room in the queue.
#pragma once

#include <atomic>
#include <cstdint>
#include <span>

#include "engine/keyspace/cold_store.h"
#include "memtable/entry.h"

namespace holdfast::keyspace {

class Keyspace;
struct KeyHandle;
struct Shard;

class WriteBack {
 public:
  // A larger write takes too long to make room for a writer that needs some now.
  static constexpr uint64_t kMostLeavingBytes = uint64_t{8} << 20;

  explicit WriteBack(Keyspace& keyspace) : keyspace_(keyspace) {}

  // Queues the write of a dirty entry or a tombstone that has no other write in flight. With
  // `evict`, the entry leaves memory when the write has landed. Otherwise `leaving_pages` says how
  // many bytes of its pages may leave then. Returns false if there is no room now.
  bool QueueWrite(const KeyHandle& key, memtable::Entry& entry, bool evict,
                  uint64_t leaving_pages = 0);
  // Queues an entry as of a snapshot's cut, even if there is no room. If the entry `changes` now,
  // it does not become clean.
  void QueueImage(const KeyHandle& key, memtable::Entry& entry, bool changes);
  // Queues some of the writes that found no room (ShardResidency::postponed).
  void QueuePostponed(Shard& shard);
  // Takes a clean entry out of memory.
  void DropClean(const KeyHandle& key, memtable::Entry* entry);
  // If nobody knows whether the tier has the entry's key, the item is made to ask that.
  static void MarkProbe(Shard& shard, memtable::Entry& entry, ColdItem& item);

  // R8: in between, only data that existed at the cut is queued. HoldNewWrites needs the gate, and
  // the other two need no lock.
  void HoldNewWrites() { holds_new_writes_.store(true, std::memory_order_relaxed); }
  void ReleaseNewWrites() { holds_new_writes_.store(false, std::memory_order_release); }
  bool HoldsNewWrites() const { return holds_new_writes_.load(std::memory_order_acquire); }

  // The cold store reports up to kMostReported items of one shard. The caller holds no lock.
  void Probed(std::span<const ColdProbed> items);
  void Landed(std::span<const ColdLanded> items);

 private:
  ColdItem ItemOf(const KeyHandle& key, const memtable::Entry& entry,
                  memtable::Entry::Scratch& scratch) const;
  void QueueShrunk(Shard& shard);
  void ProbedLocked(Shard& shard, const ColdProbed& probed);
  void LandedLocked(Shard& shard, const ColdLanded& item, const KeyHandle& key);

  Keyspace& keyspace_;
  std::atomic<bool> holds_new_writes_{false};
};

}  // namespace holdfast::keyspace
