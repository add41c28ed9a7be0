#include "eviction/request_budget.h"

#include <utility>

#include "holdfast/check.h"

namespace holdfast::eviction {

void RequestBudget::SetLimits(uint64_t share_bytes, uint64_t spare_bytes) {
  const uint64_t share = std::min(share_bytes, kUnlimited);
  const uint64_t spare = std::min(spare_bytes, kUnlimited);
  share_.store(static_cast<int64_t>(share), std::memory_order_relaxed);
  spare_.store(static_cast<int64_t>(spare), std::memory_order_relaxed);
  limit_.store(static_cast<int64_t>(std::clamp(share + spare, kLeastLimit, kUnlimited)),
               std::memory_order_relaxed);
  Charge();
}

void RequestBudget::AddBuffers(int64_t bytes) {
  if (bytes == 0) return;
  buffers_.fetch_add(bytes);
  Charge();
}

void RequestBudget::AddOversizedRequest(int64_t bytes) {
  oversized_.fetch_add(bytes);
  Charge();
}

bool RequestBudget::TryReserve(uint64_t bytes) {
  for (int64_t before = reserved_.load();;) {
    if (static_cast<uint64_t>(before) + bytes > limit()) return false;
    if (reserved_.compare_exchange_weak(before, before + static_cast<int64_t>(bytes))) break;
  }
  Charge();
  return true;
}

void RequestBudget::Release(uint64_t bytes) {
  const int64_t before = reserved_.fetch_sub(static_cast<int64_t>(bytes));
  HF_CHECK(std::cmp_greater_equal(before, bytes));
  Charge();
}

// A thread that has stored an outdated amount notices that, and stores another.
void RequestBudget::Charge() {
  const auto due = [this] {
    const auto beyond_spare = [this](uint64_t bytes) { return bytes - std::min(bytes, spare()); };
    return static_cast<int64_t>(std::min(share(), buffers() + beyond_spare(Get(reserved_))) +
                                beyond_spare(2 * Get(oversized_)));
  };
  for (int64_t amount = due();;) {
    memory_.Add(amount - charged_.exchange(amount));
    if (const int64_t stored = std::exchange(amount, due()); stored == amount) return;
  }
}

bool Reservation::Raise(RequestBudget& budget, uint64_t bytes) {
  constexpr uint64_t kUnheldBytes = 64 << 10;
  HF_DCHECK(budget_ == nullptr || budget_ == &budget);
  budget_ = &budget;
  wanted_ = kept_ + std::min(bytes, RequestBudget::kUnlimited);
  if (wanted_ > std::max(held_, kUnheldBytes)) {
    if (budget.TryReserve(wanted_ - held_)) {
      held_ = wanted_;
      has_room = false;
    } else if (wanted_ > budget.NegligibleBytes()) {
      return false;
    }
  }
  needed_ = std::max(needed_, wanted_);
  return true;
}

void Reservation::Release() {
  if (held_ != 0) budget_->Release(held_);
  budget_ = nullptr;
  kept_ = needed_ = held_ = wanted_ = 0;
  waits_since_ms_ = -1;
  has_room = false;
}

int64_t Reservation::WaitedMs(RequestBudget& budget, int64_t now_ms) {
  budget_ = &budget;
  if (waits_since_ms_ < 0) waits_since_ms_ = now_ms;
  return now_ms - waits_since_ms_;
}

}  // namespace holdfast::eviction
