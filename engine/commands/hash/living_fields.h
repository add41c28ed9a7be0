// Ranks the unexpired fields of a hash, so that HRANDFIELD and its plan can pick from them. The
// hash does not change while this object exists.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "memtable/types/hashed_items.h"

namespace holdfast::commands {

// A single pick is drawn from all fields this many times before the due ones are listed.
inline constexpr int kTriesForLivingField = 200;

class LivingFields {
 public:
  LivingFields(const memtable::CollectionView& hash, const memtable::PageOrder& order,
               UnixMs due_ms)
      : due_(memtable::RanksDue(hash, order, due_ms)), size_(hash.size() - due_.size()) {
    for (size_t i = 0; i < due_.size(); ++i) due_[i] -= i;
  }
  uint64_t size() const { return size_; }
  uint64_t RankAmongAll(uint64_t rank) const {
    return rank + static_cast<uint64_t>(std::ranges::upper_bound(due_, rank) - due_.begin());
  }

 private:
  std::vector<uint64_t> due_;  // This is the number of living fields before each due one.
  const uint64_t size_;
};

}  // namespace holdfast::commands
