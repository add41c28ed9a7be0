// The clock hand evicts keys whose worth is below this threshold. It rises a little per examined
// key and falls per victim, so it settles where a fixed share of the examined keys is below it.
//
// It is a plain value that fits an atomic word.
#pragma once

#include <algorithm>
#include <cstdint>

#include "eviction/adaptive/reuse_state.h"

namespace holdfast::eviction {

class alignas(8) VictimBar {
 public:
  // Decides about one key. On average, one key in 2^`rarity` is a victim.
  bool Takes(int32_t worth, uint32_t rarity) {
    least_ = static_cast<int16_t>(std::min<int32_t>(least_, worth));
    ++passed_;
    // After a long search, a key will do that is nearly as cheap as the cheapest so far. The margin
    // grows, so the search ends even if that key has been deleted or used meanwhile.
    const int32_t overdue = passed_ - (int32_t{kPatience} << rarity);
    const bool will_do = overdue > 0 && worth <= least_ + overdue * overdue / kMarginDivisor;
    if (worth * kFineSteps > level_ && !will_do) return false;
    const int32_t moved = level_ + (kStep * passed_ >> rarity) - kStep;
    level_ = level_ == kUnset ? least_ * kFineSteps : moved;
    // A new workload can shift all worths by far more than the steps would follow.
    if (will_do) level_ = std::max(level_, (least_ - kMostLag) * kFineSteps);
    passed_ = 0;
    least_ = INT16_MAX;
    return true;
  }

 private:
  static constexpr int32_t kFineSteps = 256;
  static constexpr int32_t kStep = kFineSteps * kLogUnit / 50;
  static constexpr int32_t kPatience = 4;
  static constexpr int32_t kMarginDivisor = 32;
  static constexpr int32_t kMostLag = 4 * kLogUnit;
  static constexpr int32_t kUnset = INT32_MIN / 2;

  int32_t level_ = kUnset;
  int16_t least_ = INT16_MAX;  // It is the least worth since the last victim.
  uint16_t passed_ = 0;
};

}  // namespace holdfast::eviction
