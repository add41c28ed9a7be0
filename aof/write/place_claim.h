// Reserves preallocated log space for a write from its admission until it is appended, so that two
// writes are not admitted to the same space. A claim is taken only while disk space is low.
//
// The thread that asks for admission owns the claim, and the log outlives it.
#pragma once

#include <atomic>
#include <cstdint>
#include <utility>

#include "holdfast/check.h"

namespace holdfast::aof {

class PlaceClaim {
 public:
  PlaceClaim() = default;
  ~PlaceClaim() { End(); }
  PlaceClaim(const PlaceClaim&) = delete;
  PlaceClaim& operator=(const PlaceClaim&) = delete;

  // Returns what others claim, those that began before.
  uint64_t Begin(std::atomic<uint64_t>& claimed, uint64_t bytes) {
    End();
    claimed_ = &claimed;
    bytes_ = bytes;
    return claimed.fetch_add(bytes, std::memory_order_acq_rel);
  }
  // The record is appended, or never will be.
  void End() {
    if (claimed_ == nullptr) [[likely]]
      return;
    const uint64_t before =
        std::exchange(claimed_, nullptr)->fetch_sub(bytes_, std::memory_order_acq_rel);
    HF_CHECK(before >= bytes_);
  }

 private:
  std::atomic<uint64_t>* claimed_ = nullptr;
  uint64_t bytes_ = 0;
};

}  // namespace holdfast::aof
