// Keeps large collections resident page by page: it connects them with the cold tier, and decides
// which of their pages leave memory. The rules are N0 to N9 in residency.md.
//
// Sampling keys would seldom find one huge key, so large collections are visited round-robin. Each
// has a clock hand that evicts pages which are in the tier and were not used since it last passed.
// If it meets too many changed pages, it queues a write of the collection, which stays in memory.
//
// The Keyspace owns it. The lock of the key's shard is held, unless a function says otherwise.
// Nothing here waits for the tier or can fail.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>

#include "engine/support/mutex.h"
#include "memtable/entry.h"
#include "memtable/tree/collection.h"
#include "memtable/tree/tree_residency.h"

namespace holdfast::keyspace {

class Keyspace;
struct KeyHandle;

// What one turn of a collection has achieved.
struct PagesEvicted {
  uint64_t freed_bytes = 0;   // These have left memory, or will leave once a write has landed.
  uint64_t spared_bytes = 0;  // These were used recently, and stay for another round.
  bool stuck = false;         // Further turns are of no use for now.
};

class Paging {
 public:
  // A collection up to this size is stored in its row.
  static constexpr uint64_t kMostRowBytes = uint64_t{64} << 10;

  explicit Paging(Keyspace& keyspace) : keyspace_(keyspace) {}

  // While this lives, parts of the entry's collection may come in or leave. It corrects the
  // accounts at its end.
  class Move {
   public:
    Move(Keyspace& keyspace, const KeyHandle& key, memtable::Entry& entry);
    ~Move();
    Move(const Move&) = delete;
    Move& operator=(const Move&) = delete;

   private:
    Keyspace& keyspace_;
    const KeyHandle& key_;
    memtable::Entry& entry_;
    const uint64_t bytes_;
    const bool partial_;
  };

  // An entry that holds a tree has been changed, or has come from the tier.
  void Note(const KeyHandle& key, memtable::Entry& entry);
  // Queues the write of a collection that has lost half of its items. Returns false if that is due,
  // but the queue has no room for it now.
  bool WriteIfShrunk(const KeyHandle& key, memtable::Entry& entry);
  // N0: such a collection must not share pages with another key, as it has no value id yet.
  static bool MustBeCopied(const memtable::Collection& object) {
    // Pages of zeros take little memory, however many items they stand for.
    return object.pages.hold() == nullptr && object.pages.allocated_bytes() <= kMostRowBytes &&
           object.pages.items() <= kMostRowBytes - memtable::kRunHeaderBytes;
  }
  static std::shared_ptr<const memtable::CollectionImage> ImageOf(memtable::Collection& object);
  // An image of the entry as it is now has been queued for the tier.
  static void NoteQueued(const memtable::Entry& entry);
  // N6: a write of the key that now has this collection has landed.
  static void Landed(memtable::Collection& object, const memtable::CollectionImage& image);
  // Whether the entry may become clean: its collection needs no further write.
  static bool IsSettled(const memtable::Collection& object);
  // No page of the collection is evicted while the result lives. It may be freed on any thread.
  static std::shared_ptr<const void> KeepPages(memtable::Collection& object);

  // Whether eviction takes pages of this entry rather than all of it.
  bool EvictsPages(const memtable::Entry& entry) const;
  PagesEvicted EvictPages(const KeyHandle& key, memtable::Entry& entry);
  // Gives the next collection of the ring its turn. No lock is held.
  PagesEvicted EvictNext(bool expiring_only);

  // The memory of the collections in the ring, roughly. These two need no lock.
  uint64_t bytes() const { return bytes_.load(std::memory_order_relaxed); }
  uint64_t evicted_bytes() const { return evicted_bytes_.load(std::memory_order_relaxed); }

 private:
  struct Listing;
  static Listing& ListingOf(const memtable::Collection& object);
  void Back(const KeyHandle& key, memtable::Entry& entry);
  bool BelongsInRing(const memtable::Collection& object) const;
  void Recount(const memtable::Collection& object);
  void AddToRing(std::weak_ptr<Listing> listing);
  std::shared_ptr<Listing> TakeFromRing();
  static bool MoveHand(memtable::Collection& object, memtable::EvictedPages& result);
  uint64_t WriteChangedPages(const KeyHandle& key, memtable::Entry& entry, bool stuck);

  Keyspace& keyspace_;
  std::atomic<uint64_t> bytes_{0};
  std::atomic<uint64_t> evicted_bytes_{0};
  Mutex mutex_;
  std::deque<std::weak_ptr<Listing>> ring_ HF_GUARDED_BY(mutex_);
  size_t prune_at_ HF_GUARDED_BY(mutex_) = 0;
};

}  // namespace holdfast::keyspace
