// The thread that takes readings of the store. A reading waits for the shard locks, so the HTTP
// thread, which must keep answering health checks, leaves this work to another thread.
//
// The Site owns it, and any thread may call it.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>

#include "engine/support/periodic_thread.h"
#include "server/monitor/reading.h"
#include "server/monitor/store_slot.h"

namespace holdfast::monitor {

class Collector {
 public:
  // It runs on the collector's thread. The reading is null if there was no store.
  using Deliver = std::function<void(uint64_t number, std::shared_ptr<const Reading> reading)>;

  // It throws if no thread can be started.
  Collector(const StoreSlot& store, Deliver deliver);

  // Asks for a reading that begins after this call, and returns its number. Requests that arrive
  // together share one reading.
  uint64_t Request();

 private:
  PeriodicThread::Duration Collect();

  const StoreSlot& store_;
  const Deliver deliver_;
  std::atomic<uint64_t> begun_{0};
  PeriodicThread thread_;
};

}  // namespace holdfast::monitor
