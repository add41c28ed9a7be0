#include "eviction/memory_budget.h"

#include <algorithm>

#include "holdfast/check.h"

namespace holdfast::eviction {
namespace {

constexpr uint64_t kGrains = 400;  // a quarter of a percent, all holders together

uint64_t Spare(uint64_t limit) { return limit / kGrains; }

// How far memory may grow from `used` before writers wait. While the excess over a lowered limit is
// leaving, the queue of cold writes fills and empties, and that alone must not stop writers.
uint64_t Headroom(uint64_t used, uint64_t limit) {
  const uint64_t excess = used - std::min(used, limit);
  return Spare(limit) + std::min(excess, std::max(excess / 16, limit / 32));
}

}  // namespace

void MemoryBudget::SetLimit(uint64_t bytes) {
  HF_CHECK(holders_ > 0);
  if (bytes == 0 || bytes == kUnlimited) {
    for (std::atomic<uint64_t>* mark : {&limit_, &high_, &low_, &lowest_ceiling_, &ceiling_})
      mark->store(kUnlimited, std::memory_order_relaxed);
    grain_.store(kUnlimitedGrain, std::memory_order_relaxed);
    return;
  }
  const auto grain = static_cast<int64_t>(
      std::min<uint64_t>(bytes / kGrains / holders_, static_cast<uint64_t>(kUnlimitedGrain)));
  grain_.store(grain, std::memory_order_relaxed);
  low_.store(bytes - bytes / 50, std::memory_order_relaxed);
  high_.store(bytes - bytes / 100, std::memory_order_relaxed);
  const uint64_t before = limit_.exchange(bytes, std::memory_order_relaxed);
  const uint64_t lowest = bytes + std::min(Spare(bytes), kUnlimited - 1 - bytes);
  uint64_t allowed = used() + Headroom(used(), bytes);
  if (bytes >= before) allowed = std::min(allowed, ceiling_.load(std::memory_order_relaxed));
  lowest_ceiling_.store(lowest, std::memory_order_relaxed);
  ceiling_.store(std::max(lowest, allowed), std::memory_order_relaxed);
}

bool MemoryBudget::FarAboveLimit() {
  const uint64_t now = used();
  uint64_t ceiling = ceiling_.load(std::memory_order_relaxed);
  if (now > ceiling) return true;
  const uint64_t lowest = lowest_ceiling_.load(std::memory_order_relaxed);
  const uint64_t lower = std::max(lowest, now + Headroom(now, limit()));
  if (lower < ceiling) ceiling_.compare_exchange_strong(ceiling, lower, std::memory_order_relaxed);
  return false;
}

void MemoryBudget::NoteVictim(uint64_t bytes) {
  const uint64_t lowest = lowest_ceiling_.load(std::memory_order_relaxed);
  uint64_t ceiling = ceiling_.load(std::memory_order_relaxed);
  if (ceiling <= lowest) [[likely]]
    return;
  const uint64_t lower = ceiling - std::min(bytes / 2, ceiling - lowest);
  ceiling_.compare_exchange_strong(ceiling, lower, std::memory_order_relaxed);
}

}  // namespace holdfast::eviction
