#include "eviction/hot_keys.h"

#include <algorithm>
#include <cmath>

#include "holdfast/check.h"

namespace holdfast::eviction {
namespace {

constexpr float kStepsPerDoubling = 8;
// A shard records every access until it has seen this many. The gaps then grow with its traffic.
constexpr float kAccessesPerGap = 64;
constexpr float kLongestGap = 128;
// A float no longer grows by small steps beyond 2^24, so the gaps limit a counter to about this.
constexpr float kMostAccesses = 1 << 30;

float Decayed(float accesses, uint32_t periods) {
  return accesses * std::exp2(-static_cast<float>(periods) / kStepsPerDoubling);
}

}  // namespace

// The minutes wrap around, and another thread's clock may be slightly behind.
uint32_t HotKeys::DecayPeriods(const AccessRule& rule) const {
  const uint32_t elapsed = (rule.minutes - decayed_minutes_) & 0xffff;
  if (rule.lfu_decay_min == 0 || elapsed > 0xffff - kMinutesAhead) return 0;
  return elapsed / rule.lfu_decay_min;
}

void HotKeys::Record(uint32_t fingerprint, const AccessRule& rule) {
  if (const uint32_t periods = DecayPeriods(rule); periods > 0 || recent_accesses_ == 0) {
    for (Counter& counter : counters_) counter.accesses = Decayed(counter.accesses, periods);
    recent_accesses_ = Decayed(recent_accesses_, periods);
    decayed_minutes_ = rule.minutes;
  }
  Add(fingerprint, static_cast<float>(gap_));
  recent_accesses_ += static_cast<float>(gap_);
  // The gap is random, because a fixed one could keep missing a key of a regular pattern.
  const float longest = std::clamp(recent_accesses_ / kAccessesPerGap, 1.0F, kLongestGap);
  countdown_ = gap_ = 1 + static_cast<uint32_t>(random_.Below(static_cast<uint64_t>(longest)));
  HF_DCHECK(countdown_ > 0);
}

void HotKeys::Add(uint32_t fingerprint, float accesses) {
  if (auto* own = std::ranges::find(counters_, fingerprint, &Counter::fingerprint);
      own != counters_.end()) {
    own->accesses = std::min(own->accesses + accesses, kMostAccesses);
    return;
  }
  Counter& smallest = *std::ranges::min_element(counters_, {}, &Counter::accesses);
  smallest.accesses -= accesses;
  if (smallest.accesses <= 0) smallest = {fingerprint, accesses};
}

uint32_t HotKeys::Frequency(uint64_t hash, int database, const AccessRule& rule) const {
  const auto* own =
      std::ranges::find(counters_, Fingerprint(hash, database), &Counter::fingerprint);
  if (own == counters_.end()) return 0;
  const float steps = kStepsPerDoubling * std::log2(1 + Decayed(own->accesses, DecayPeriods(rule)));
  return std::min(static_cast<uint32_t>(std::lround(steps)), kCounterMax);
}

}  // namespace holdfast::eviction
