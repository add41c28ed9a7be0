// S3-FIFO as published (Yang, Zhang, Qiu, Yue and Vinayak, SOSP 2023), with real queues. It is the
// reference for the engine's sampled form. The small queue has a tenth of the entries, a key needs
// two hits there to move to the main queue, and the ghost queue is as long as the main queue.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <vector>

namespace holdfast::eviction {

class ExactS3Fifo {
 public:
  // Keys are numbers below `keys`.
  ExactS3Fifo(uint64_t keys, uint64_t capacity)
      : capacity_(capacity), main_capacity_(capacity - capacity / 10), keys_(keys) {}

  // Returns true for a hit. A key that misses is inserted.
  bool Access(uint64_t number) {
    Key& key = keys_[number];
    if (key.resident) {
      key.hits = std::min(key.hits + 1, kMostHits);
      return true;
    }
    const bool returns = key.ghost != 0;
    if (returns) --ghosts_;
    key = {.ghost = 0, .hits = 0, .resident = true};
    while (small_.size() + main_.size() >= capacity_)
      main_.size() > main_capacity_ || small_.empty() ? AdvanceMain() : EvictFromSmall();
    (returns ? main_ : small_).push_back(number);
    return false;
  }

 private:
  static constexpr int kMostHits = 3;
  static constexpr int kHitsForMain = 2;
  struct Key {
    uint64_t ghost = 0;  // It is the key's serial number in the ghost queue, or 0.
    int hits = 0;
    bool resident = false;
  };

  static uint64_t Pop(std::deque<uint64_t>& queue) {
    const uint64_t first = queue.front();
    queue.pop_front();
    return first;
  }

  void AdvanceMain() {
    const uint64_t number = Pop(main_);
    Key& key = keys_[number];
    key.resident = key.hits > 0;
    if (!key.resident) return;
    --key.hits;
    main_.push_back(number);
  }

  void EvictFromSmall() {
    while (!small_.empty()) {
      const uint64_t number = Pop(small_);
      if (keys_[number].hits < kHitsForMain) return MakeGhost(number);
      keys_[number].hits = 0;
      main_.push_back(number);
    }
  }

  // A key that has returned leaves its place in the queue behind, with an outdated serial number.
  void MakeGhost(uint64_t number) {
    keys_[number] = {.ghost = ++serial_, .hits = 0, .resident = false};
    ghost_.push_back(number);
    for (++ghosts_; ghosts_ > main_capacity_;) {
      const uint64_t oldest_serial = serial_ - ghost_.size() + 1;
      Key& oldest = keys_[Pop(ghost_)];
      if (oldest.ghost != oldest_serial) continue;
      oldest.ghost = 0;
      --ghosts_;
    }
  }

  const uint64_t capacity_;
  const uint64_t main_capacity_;
  std::vector<Key> keys_;
  std::deque<uint64_t> small_;
  std::deque<uint64_t> main_;
  std::deque<uint64_t> ghost_;
  uint64_t ghosts_ = 0;
  uint64_t serial_ = 0;
};

}  // namespace holdfast::eviction
