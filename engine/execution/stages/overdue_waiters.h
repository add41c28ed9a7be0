// This class lists blocked commands whose key is ready, but which could not be served at once
// because a key that they need was cold or locked. Redis would have served them already. So a later
// command that uses one of their keys serves them first, and does not overtake them.
//
// The Execution owns it. Any thread may call it, also under the locks of shards.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "engine/keyspace/keyspace.h"

namespace holdfast {

class DeferredCommand;

class OverdueWaiters {
 public:
  bool Any() const { return count_.load(std::memory_order_relaxed) != 0; }

  // `ticket` identifies the waiter and gives the order of arrival. `keys` are all that it uses.
  void Add(uint64_t ticket, std::shared_ptr<DeferredCommand> waiter,
           std::span<const keyspace::KeyHandle> keys);
  void Remove(uint64_t ticket);

  // A waiter that uses one of the keys, or null. Keys are compared by hash, in any database; to
  // serve a waiter early does no harm.
  std::shared_ptr<DeferredCommand> Using(std::span<const keyspace::KeyHandle> keys) const;
  // All of them, in the order of their arrival.
  std::vector<std::shared_ptr<DeferredCommand>> All() const;

 private:
  struct Overdue {
    std::shared_ptr<DeferredCommand> waiter;
    std::vector<uint64_t> hashes;
  };
  static constexpr size_t kFilterSize = 512;

  std::atomic<size_t> count_{0};
  // Counts keys by their hash, so that commands on other keys seldom take the mutex.
  std::array<std::atomic<uint32_t>, kFilterSize> filter_{};
  mutable std::mutex mutex_;  // guards the members below
  std::map<uint64_t, Overdue> by_ticket_;
  std::set<std::pair<uint64_t, uint64_t>> hashes_and_tickets_;
};

}  // namespace holdfast
