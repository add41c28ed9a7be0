// One figure for the memory that a store uses, and the marks that say what is to be done about it.
//
// Whoever holds memory reports changes (Add), in grains: holders keep differences of up to one
// grain to themselves, so that a write need not touch a cache line that all threads share. The
// figure is off by at most a grain a holder; SetLimit chooses the grain so that the shards of a
// store stay within a quarter of a percent of the limit, together.
//
// Owned by the Keyspace. Any thread; each call is a few relaxed atomics. Cannot fail.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

namespace holdfast::eviction {

class MemoryBudget {
 public:
  // `holders`: how many report in grains.
  explicit MemoryBudget(uint32_t holders) : holders_(holders) {}

  // 0: none.
  void SetLimit(uint64_t bytes);
  uint64_t limit() const { return limit_.load(std::memory_order_relaxed); }
  bool limited() const { return limit() != kUnlimited; }
  int64_t grain() const { return grain_.load(std::memory_order_relaxed); }

  void Add(int64_t bytes) { used_.fetch_add(bytes, std::memory_order_relaxed); }
  // Of holders whose bytes are about to be counted twice or not at all: never below zero.
  uint64_t used() const {
    const int64_t used = used_.load(std::memory_order_relaxed);
    return used > 0 ? static_cast<uint64_t>(used) : 0;
  }

  // Bytes that leave memory as soon as they are safe elsewhere: eviction has seen to them.
  void AddLeaving(int64_t bytes) { leaving_.fetch_add(bytes, std::memory_order_relaxed); }
  uint64_t leaving() const {
    const int64_t leaving = leaving_.load(std::memory_order_relaxed);
    return leaving > 0 ? static_cast<uint64_t>(leaving) : 0;
  }
  uint64_t staying() const { return used() - std::min(used(), leaving()); }

  // Asks eviction to work so much further ahead of need, up to a sixteenth of the limit. The next
  // two marks come down by that much for the bytes that stay. See eviction/spill_pace.h.
  void SetAhead(uint64_t bytes) { ahead_.store(bytes, std::memory_order_relaxed); }
  uint64_t ahead() const { return AheadOf(low_.load(std::memory_order_relaxed)); }

  // With `more` bytes to come: background eviction should be at work (99% of the limit),
  bool AboveHigh(uint64_t more) const {
    const uint64_t high = high_.load(std::memory_order_relaxed);
    const uint64_t wanted = more + used();
    if (wanted <= high - AheadOf(high)) [[likely]]
      return false;
    return wanted > high || more + staying() > high - AheadOf(high);
  }
  uint64_t high() const {
    const uint64_t mark = high_.load(std::memory_order_relaxed);
    return mark - AheadOf(mark);
  }
  // it may rest (98%),
  uint64_t low() const {
    const uint64_t low = low_.load(std::memory_order_relaxed);
    return low - AheadOf(low);
  }
  // writers must make room themselves first,
  bool AboveLimit(uint64_t more) const { return more + used() > limit(); }
  // and must wait until there is some (the limit and a quarter percent). What was there before the
  // limit was lowered nobody has to wait for: it leaves in the background, and does not come
  // back.
  bool FarAboveLimit();
  // Eviction has chosen a victim of this size. After the limit was lowered, writers may reuse only
  // half of it, so that the memory comes down even under full load.
  void NoteVictim(uint64_t bytes);

  // Work that is under way, such as a pipeline whose keys have been read or a script, may take this
  // much more before it has to wait too.
  uint64_t Leeway() const { return limit() / 16; }
  bool BeyondLeeway() const {
    const uint64_t now = used();
    return now - std::min(now, ceiling_.load(std::memory_order_relaxed)) > Leeway();
  }

  static constexpr uint64_t kUnlimited = UINT64_MAX;

 private:
  // Small, because what the holders have not reported comes as a surprise when a limit is set.
  static constexpr int64_t kUnlimitedGrain = 4 << 10;

  uint64_t AheadOf(uint64_t mark) const {
    return std::min(ahead_.load(std::memory_order_relaxed), mark / 16);
  }

  const uint32_t holders_;
  std::atomic<uint64_t> limit_{kUnlimited};
  std::atomic<uint64_t> high_{kUnlimited};
  std::atomic<uint64_t> low_{kUnlimited};
  std::atomic<uint64_t> ahead_{0};
  std::atomic<uint64_t> lowest_ceiling_{kUnlimited};
  std::atomic<uint64_t> ceiling_{kUnlimited};  // comes down to that with what is used
  std::atomic<int64_t> grain_{kUnlimitedGrain};
  std::atomic<int64_t> leaving_{0};
  alignas(64) std::atomic<int64_t> used_{0};  // the line that holders write
};

// What one holder has and has reported. Used under the holder's own rules (a shard's lock).
class BudgetShare {
 public:
  void Add(int64_t bytes, MemoryBudget& budget) {
    unreported_ += bytes;
    const int64_t grain = budget.grain();
    if (unreported_ <= grain && unreported_ >= -grain) [[likely]]
      return;
    budget.Add(unreported_);
    unreported_ = 0;
  }

 private:
  int64_t unreported_ = 0;
};

}  // namespace holdfast::eviction
