// The thread that takes readings of the store. A reading waits for the shard locks, so the HTTP
// thread, which must keep answering health checks, leaves this work to another thread.
//
// The Site owns it, and any thread may call it.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <thread>

#include "engine/support/mutex.h"
#include "server/monitor/reading.h"
#include "server/monitor/store_slot.h"

namespace holdfast::monitor {

class Collector {
 public:
  // It runs on the collector's thread. The reading is null if there was no store.
  using Deliver = std::function<void(uint64_t number, std::shared_ptr<const Reading> reading)>;

  // It throws if no thread can be started.
  Collector(const StoreSlot& store, Deliver deliver);
  ~Collector();
  Collector(const Collector&) = delete;
  Collector& operator=(const Collector&) = delete;

  // Asks for a reading that begins after this call, and returns its number. Requests that arrive
  // together share one reading.
  uint64_t Request();

 private:
  void Run();
  // Returns the number of the reading to take, or 0 if the thread is to end.
  uint64_t AwaitRequest();

  const StoreSlot& store_;
  const Deliver deliver_;
  Mutex mutex_;
  CondVar changed_;
  uint64_t begun_ HF_GUARDED_BY(mutex_) = 0;
  bool requested_ HF_GUARDED_BY(mutex_) = false;
  bool stopping_ HF_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace holdfast::monitor
