#include "server/monitor/collector.h"

#include <chrono>
#include <utility>

namespace holdfast::monitor {
namespace {

// This bounds how often HTTP clients can make the monitor take the shard locks.
constexpr std::chrono::milliseconds kPauseBetweenReadings{20};

}  // namespace

Collector::Collector(const StoreSlot& store, Deliver deliver)
    : store_(store), deliver_(std::move(deliver)) {
  thread_.Start({.name = "metrics",
                 .step = [this] { return Collect(); },
                 .first_pause = PeriodicThread::kUntilWoken});
}

uint64_t Collector::Request() {
  const uint64_t number = begun_.load() + 1;
  thread_.Wake();
  return number;
}

PeriodicThread::Duration Collector::Collect() {
  const uint64_t number = ++begun_;
  std::shared_ptr<const Reading> reading;
  store_.With([&](Store& store) { reading = std::make_shared<Reading>(TakeReading(store)); });
  deliver_(number, std::move(reading));
  thread_.Sleep(kPauseBetweenReadings);
  return PeriodicThread::kUntilWoken;
}

}  // namespace holdfast::monitor
