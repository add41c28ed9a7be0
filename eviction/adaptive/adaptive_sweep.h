// This class picks the adaptive policy's victims in one visit to a shard. One clock hand passes all
// shards, examines the same share of the keys in each, and takes those below a common threshold. A
// shard with ten keys therefore chooses as well as one with a million.
//
// It lives on the stack while the shard's lock is held. The caller may erase each victim before it
// asks for the next one. No call can fail.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <span>

#include "eviction/adaptive/adaptive_shard.h"
#include "eviction/victim.h"
#include "memtable/table.h"

namespace holdfast::eviction {

// Reports the shard's contents to the policy, and takes a census if one is due. Returns the number
// of keys that the policy may evict.
size_t SurveyShard(ShardTables tables, AdaptiveShard& shard, bool expiring_only);

class AdaptiveSweep {
 public:
  // With `spills`, a large collection leaves page by page, so only the size of a page counts.
  AdaptiveSweep(ShardTables tables, AdaptiveShard& shard, const VictimRule& rule, bool spills);
  ~AdaptiveSweep() { shard_.policy().set_bar(bar_); }
  AdaptiveSweep(const AdaptiveSweep&) = delete;
  AdaptiveSweep& operator=(const AdaptiveSweep&) = delete;

  // Makes this visit examine some keys even if the shard's share is less than one key.
  void Extend();
  // Whether the hand would meet a long run of keys of one database or one hash tag here. The bar
  // would take its share of such a run even if all cheaper keys are elsewhere.
  bool HasLongRuns() const;
  // Makes this visit examine only a few keys of one database, which the caller has drawn at random.
  void LimitToSample(int database);
  // Makes this visit ignore the keys that cannot leave without being written.
  void SkipDirty() { skips_dirty_ = true; }
  // The entry is null when the visit has no more victims.
  ShardVictim Next();
  // Whether the visit has met a key that could have been evicted.
  bool has_examined() const { return has_examined_; }
  bool has_finished_shard() const { return shard_.hand().keys_left < 1; }

 private:
  static constexpr size_t kPrefetchedKeys = 32;

  size_t KeysIn(size_t database) const;
  bool Refill();
  uint64_t BytesOf(const memtable::Entry& entry) const;

  const ShardTables tables_;
  AdaptiveShard& shard_;
  const VictimRule& rule_;
  const bool spills_;
  const float keys_;
  VictimBar bar_;
  bool has_examined_ = false;
  bool skips_dirty_ = false;
  uint32_t database_ = 0;  // The pending keys are in this database.
  int steps_left_ = 128;   // This bounds the time for which the lock is held.
  std::span<const memtable::SweptEntry> pending_;
  std::array<memtable::SweptEntry, kPrefetchedKeys> room_{};
};

}  // namespace holdfast::eviction
