// The one budget for the memory that requests take beside the keys: the buffers of clients, and
// what a command has to hold at once (resources.md, "The request budget").
//
// It consists of two parts. The *share* is a quarter of `maxmemory`. What is taken of it is charged
// to the MemoryBudget, so eviction makes room for it. The *spare* memory is what the process may
// use above the bound on its resident size. Buffers use the share first, and reservations use the
// spare memory first, so that a large command displaces no keys where there is memory to spare.
//
// The Keyspace owns it, and any thread may call it. Nothing here can fail.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

#include "eviction/memory_budget.h"

namespace holdfast::eviction {

class RequestBudget {
 public:
  // Sums of a few such values do not overflow.
  static constexpr uint64_t kUnlimited = uint64_t{1} << 56;

  explicit RequestBudget(MemoryBudget& memory) : memory_(memory) {}

  // Larger values count as kUnlimited, which both are at first.
  void SetLimits(uint64_t share_bytes, uint64_t spare_bytes);
  uint64_t limit() const { return Get(limit_); }
  uint64_t share() const { return Get(share_); }
  uint64_t spare() const { return Get(spare_); }

  void AddBuffers(int64_t bytes);
  // One request may be larger than the budget, and does not count as used. Eviction makes room for
  // it and for its copy, as far as the spare memory does not hold them.
  void AddOversizedRequest(int64_t bytes);
  uint64_t buffers() const { return Get(buffers_); }
  uint64_t used() const { return buffers() + Get(reserved_); }
  // The part of all this that counts towards `maxmemory`.
  uint64_t charged() const { return Get(charged_); }
  bool IsExceeded() const { return used() > limit(); }

  // While this is true, connections keep no empty buffers.
  bool IsTight() const { return buffers() > AmpleBufferBytes(); }
  // A connection runs no further command while it has more unsent output than this. It is a part of
  // what is left, so that many clients which stop reading take less and less.
  uint64_t ReplyWindow() const {
    const uint64_t ample = AmpleBufferBytes();
    return std::clamp((ample - std::min(ample, buffers())) / 4, kLeastReplyWindow, kReplyWindow);
  }
  // The messages that wait for subscribers and monitors which do not read may take this much.
  uint64_t UnreadMessageLimit() const { return std::max(share() / 5 * 4, kLeastLimit / 2); }
  // Work that holds less than this is not worth measuring or reserving.
  uint64_t NegligibleBytes() const { return limit() / 32; }

  static constexpr uint64_t kReplyWindow = uint64_t{1} << 20;

 private:
  friend class Reservation;
  static constexpr uint64_t kLeastReplyWindow = uint64_t{16} << 10;
  static constexpr uint64_t kLeastLimit = uint64_t{4} << 20;

  static uint64_t Get(const std::atomic<int64_t>& value) {
    return static_cast<uint64_t>(std::max<int64_t>(value.load(std::memory_order_relaxed), 0));
  }
  uint64_t AmpleBufferBytes() const { return std::max(share() / 2, kLeastLimit); }
  bool TryReserve(uint64_t bytes);
  void Release(uint64_t bytes);
  void Charge();

  MemoryBudget& memory_;
  std::atomic<int64_t> limit_{kUnlimited};
  std::atomic<int64_t> share_{kUnlimited};
  std::atomic<int64_t> spare_{kUnlimited};
  alignas(64) std::atomic<int64_t> buffers_{0};
  std::atomic<int64_t> reserved_{0};
  std::atomic<int64_t> oversized_{0};
  std::atomic<int64_t> charged_{0};
};

// The memory that the current command of one session has reserved. The buffers of clients never
// make a reservation fail; only other reservations do. The session's thread uses it.
class Reservation {
 public:
  Reservation() = default;
  ~Reservation() { Release(); }
  Reservation(const Reservation&) = delete;
  Reservation& operator=(const Reservation&) = delete;

  // Makes sure that the command has so many bytes. After a failure, wanted() is the total that was
  // asked for.
  [[nodiscard]] bool Raise(RequestBudget& budget, uint64_t bytes);
  // The bytes that Raise would have to add.
  uint64_t Missing(uint64_t bytes) const { return kept_ + bytes - std::min(kept_ + bytes, held_); }
  uint64_t wanted() const { return wanted_; }
  // The replies of a transaction add up, so its next command begins above what this one has.
  void Keep() { kept_ = needed_; }
  void Release();
  bool active() const { return budget_ != nullptr; }

  // Returns how long the command has waited for memory. The first call begins the wait.
  int64_t WaitedMs(RequestBudget& budget, int64_t now_ms);
  // Eviction has made room for the reservation, or has had its time for that.
  bool has_room = false;

 private:
  RequestBudget* budget_ = nullptr;
  uint64_t kept_ = 0;    // The earlier commands of the transaction need this much.
  uint64_t needed_ = 0;  // It includes kept_.
  uint64_t held_ = 0;    // The budget has granted this. It is 0 while little is needed.
  uint64_t wanted_ = 0;
  int64_t waits_since_ms_ = -1;
};

}  // namespace holdfast::eviction
