// Notices calls to a disk that do not return, and remembers the last read that failed.
//
// A thread marks each call with an Operation, which costs two atomic changes and reads no clock.
// One observer calls LongestStallMs from time to time. Any thread may call the other methods, and
// none of them fails or waits for the disk. The watch outlives its operations.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <thread>
#include <utility>

#include "engine/support/mutex.h"

namespace holdfast {

class DiskWatch {
 public:
  class Operation {
   public:
    explicit Operation(DiskWatch& watch) : sequence_(watch.ClaimSlot()) {}
    ~Operation() {
      if (sequence_ != nullptr) sequence_->fetch_add(1, std::memory_order_relaxed);
    }
    Operation(const Operation&) = delete;
    Operation& operator=(const Operation&) = delete;

   private:
    std::atomic<uint64_t>* const sequence_;
  };

  struct FailedRead {
    std::string path;
    uint64_t offset = 0;
    size_t bytes = 0;
  };

  // `elapsed_ms` have passed since the previous call. Returns for how long the oldest operation has
  // been seen running.
  int64_t LongestStallMs(int64_t elapsed_ms) {
    int64_t longest_ms = 0;
    for (Slot& slot : slots_) {
      const uint64_t sequence = slot.sequence.load(std::memory_order_relaxed);
      const bool same = std::exchange(slot.seen, sequence) == sequence;
      slot.stalled_ms = same && IsClaimed(sequence) ? slot.stalled_ms + elapsed_ms : 0;
      longest_ms = std::max(longest_ms, slot.stalled_ms);
    }
    return longest_ms;
  }

  void NoteFailedRead(FailedRead read) {
    const MutexLock lock(mutex_);
    failed_read_ = std::move(read);
  }
  std::optional<FailedRead> TakeFailedRead() {
    const MutexLock lock(mutex_);
    return std::exchange(failed_read_, std::nullopt);
  }

 private:
  static constexpr size_t kSlots = 64;

  struct alignas(64) Slot {
    std::atomic<uint64_t> sequence{0};  // It grows when an operation begins and when it ends.
    uint64_t seen = 0;                  // Only the observer uses these two.
    int64_t stalled_ms = 0;
  };

  static bool IsClaimed(uint64_t sequence) { return sequence % 2 != 0; }

  // Returns null if all slots are in use. If the disk hangs then, those operations show it.
  std::atomic<uint64_t>* ClaimSlot() {
    const size_t first = std::hash<std::thread::id>()(std::this_thread::get_id());
    for (size_t i = 0; i < kSlots; ++i) {
      std::atomic<uint64_t>& sequence = slots_[(first + i) % kSlots].sequence;
      if (!IsClaimed(sequence.fetch_or(1, std::memory_order_relaxed))) return &sequence;
    }
    return nullptr;
  }

  std::array<Slot, kSlots> slots_;
  Mutex mutex_;
  std::optional<FailedRead> failed_read_ HF_GUARDED_BY(mutex_);
};

}  // namespace holdfast
