// The monitor reaches the store through this slot. There is none at the start, and a cluster node
// has none while it replaces its store. The Monitor owns the slot, and any thread may use it.
#pragma once

#include <atomic>
#include <functional>
#include <utility>

#include "holdfast/check.h"

namespace holdfast {
class Store;
}

namespace holdfast::monitor {

using StoreUse = std::function<void(Store&)>;
// Calls its argument with the store, which stays open meanwhile. If there is no store, it returns
// at once without calling it.
using StoreLender = std::function<void(const StoreUse&)>;

class StoreSlot {
 public:
  // It is called at most once.
  void Attach(StoreLender lender) {
    HF_CHECK(!attached_.load(std::memory_order_relaxed));
    lender_ = std::move(lender);
    attached_.store(true, std::memory_order_release);
  }

  // Does nothing if there is no store.
  void With(const StoreUse& use) const {
    if (attached_.load(std::memory_order_acquire)) lender_(use);
  }

 private:
  StoreLender lender_;
  std::atomic<bool> attached_{false};
};

}  // namespace holdfast::monitor
