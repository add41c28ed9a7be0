#include "server/monitor/collector.h"

#include <chrono>
#include <utility>

#include "holdfast/start_thread.h"
#include "holdfast/thread_name.h"

namespace holdfast::monitor {
namespace {

// This bounds how often HTTP clients can make the monitor take the shard locks.
constexpr std::chrono::milliseconds kPauseBetweenReadings{20};

}  // namespace

Collector::Collector(const StoreSlot& store, Deliver deliver)
    : store_(store), deliver_(std::move(deliver)), thread_(NewThread([this] { Run(); })) {}

Collector::~Collector() {
  {
    const MutexLock lock(mutex_);
    stopping_ = true;
    changed_.NotifyOne();
  }
  thread_.join();
}

uint64_t Collector::Request() {
  const MutexLock lock(mutex_);
  requested_ = true;
  changed_.NotifyOne();
  return begun_ + 1;
}

uint64_t Collector::AwaitRequest() {
  const MutexLock lock(mutex_);
  while (!requested_ && !stopping_) changed_.Wait(mutex_);
  requested_ = false;
  return stopping_ ? 0 : ++begun_;
}

void Collector::Run() {
  NameThisThread("metrics");
  while (const uint64_t number = AwaitRequest()) {
    std::shared_ptr<const Reading> reading;
    store_.With([&](Store& store) { reading = std::make_shared<Reading>(TakeReading(store)); });
    deliver_(number, std::move(reading));
    std::this_thread::sleep_for(kPauseBetweenReadings);
  }
}

}  // namespace holdfast::monitor
