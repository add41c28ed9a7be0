// Finds the blocked commands that may not go on waiting in this group, because their slot has left
// or because they span slots (sharding-design.md, rules K1 and K2). Nothing here can fail.
#pragma once

#include <cstdint>

namespace holdfast {

class Core;
class DeferredCommand;

enum class WaiterFate : uint8_t {
  kStays,
  kSealed,      // It stays blocked, but cannot be served now.
  kLeaves,      // Another group serves its slot.
  kSpansSlots,  // It is not allowed any more.
};

// Any thread may call this for a command that waits for keys in a cluster.
WaiterFate FateOfWaiter(Core& core, const DeferredCommand& waiter);

// Wakes the blocked commands that span slots when `cluster-cross-slot` begins to refuse them. A
// listener of the parameter could not do that, because a transaction may set it under shard locks.
// One background thread uses an object.
class CrossSlotWaiters {
 public:
  explicit CrossSlotWaiters(Core& core) : core_(core) {}

  // This is called about ten times per second, without a lock.
  void Check();

 private:
  Core& core_;
  int checks_while_refusing_ = 0;
};

}  // namespace holdfast
