#include "server/cluster/node/hot_key_exchange.h"

#include <chrono>
#include <cstdint>
#include <utility>

#include "engine/execution/memory/hot_key_loader.h"
#include "engine/execution/memory/hot_key_ranker.h"
#include "engine/execution/memory/hot_key_scan.h"
#include "engine/store.h"
#include "holdfast/check.h"

namespace holdfast::cluster {
namespace {

constexpr int64_t kHotKeyIntervalMs = 1000;
constexpr size_t kHotKeysPerInterval = 32'768;
constexpr size_t kMostWaitingRankBytes = size_t{1} << 20;

size_t BytesOfRanks(const HotKeyRanks& ranks) {
  return sizeof(ranks) + ranks.keys.size() * sizeof(uint64_t);
}

}  // namespace

// The thread creates this state in its first step, and destroys it when it ends.
struct HotKeyExchange::Worker {
  explicit Worker(Store& store) : core(store.core()), loader(store.execution()) {}

  Core& core;
  HotKeyScan scan{core};
  HotKeyLoader loader;
  int64_t due_ms = core.clock().MonotonicMs() + kHotKeyIntervalMs;
};

void HotKeyExchange::Start(Store& store, Send send) {
  HF_CHECK(!thread_.has_value());
  {
    const MutexLock lock(mutex_);
    running_ = true;
  }
  auto step = [this, &store, own_send = std::move(send),
               worker = std::shared_ptr<Worker>()]() mutable {
    if (worker == nullptr) worker = std::make_shared<Worker>(store);
    return Step(*worker, own_send);
  };
  thread_.emplace(wakeup_).Start({.name = "hot-keys", .step = std::move(step)});
}

void HotKeyExchange::Stop() {
  {
    const MutexLock lock(mutex_);
    running_ = leading_ = hands_over_ = false;
    received_.clear();
    received_bytes_ = 0;
  }
  thread_.reset();
}

void HotKeyExchange::SetLeading(bool leading) {
  {
    const MutexLock lock(mutex_);
    if (std::exchange(leading_, leading) == leading) return;
    hands_over_ = !leading;
  }
  wakeup_->Notify();
}

void HotKeyExchange::Receive(HotKeyRanks ranks) {
  {
    const MutexLock lock(mutex_);
    if (!running_ || received_bytes_ + BytesOfRanks(ranks) > kMostWaitingRankBytes) return;
    received_bytes_ += BytesOfRanks(ranks);
    received_.push_back(std::move(ranks));
  }
  wakeup_->Notify();
}

HotKeyExchange::Work HotKeyExchange::TakeWork() {
  const MutexLock lock(mutex_);
  Work work{.leads = leading_, .hands_over = std::exchange(hands_over_, false)};
  if (received_.empty()) return work;
  received_bytes_ -= BytesOfRanks(received_.front());
  work.received = std::move(received_.front());
  received_.pop_front();
  return work;
}

PeriodicThread::Duration HotKeyExchange::Step(Worker& worker, const Send& send) {
  const Work work = TakeWork();
  const int64_t now_ms = worker.core.clock().MonotonicMs();
  const bool is_due = now_ms >= worker.due_ms;
  if (is_due) worker.due_ms = now_ms + kHotKeyIntervalMs;
  if (work.hands_over || (work.leads && is_due)) {
    for (HotKeyRanks& ranks : worker.scan.Continue(kHotKeysPerInterval)) send(std::move(ranks));
  }
  if (!work.received) return std::chrono::milliseconds(worker.due_ms - now_ms);
  const bool evicts = work.leads || worker.core.eviction_rules().Get().spills;
  worker.loader.Load(AdoptRanks(worker.core, *work.received, /*may_lower=*/!evicts));
  return PeriodicThread::kNoPause;
}

}  // namespace holdfast::cluster
