#include "server/cluster/node/hot_key_exchange.h"

#include <chrono>
#include <cstdint>
#include <utility>

#include "engine/execution/memory/hot_key_loader.h"
#include "engine/execution/memory/hot_key_ranker.h"
#include "engine/execution/memory/hot_key_scan.h"
#include "engine/store.h"
#include "holdfast/check.h"
#include "holdfast/start_thread.h"
#include "holdfast/thread_name.h"

namespace holdfast::cluster {
namespace {

constexpr int64_t kHotKeyIntervalMs = 1000;
constexpr size_t kHotKeysPerInterval = 32'768;
constexpr size_t kMostWaitingRankBytes = size_t{1} << 20;

size_t BytesOfRanks(const HotKeyRanks& ranks) {
  return sizeof(ranks) + ranks.keys.size() * sizeof(uint64_t);
}

}  // namespace

void HotKeyExchange::Start(Store& store, Send send) {
  HF_CHECK(!thread_.joinable());
  {
    const MutexLock lock(mutex_);
    running_ = true;
  }
  thread_ = NewThread([this, &store, own_send = std::move(send)] { Run(store, own_send); });
}

void HotKeyExchange::Stop() {
  {
    const MutexLock lock(mutex_);
    running_ = leading_ = hands_over_ = false;
    received_.clear();
    received_bytes_ = 0;
  }
  wakeup_.Notify();
  if (thread_.joinable()) thread_.join();
}

void HotKeyExchange::SetLeading(bool leading) {
  {
    const MutexLock lock(mutex_);
    if (std::exchange(leading_, leading) == leading) return;
    hands_over_ = !leading;
  }
  wakeup_.Notify();
}

void HotKeyExchange::Receive(HotKeyRanks ranks) {
  {
    const MutexLock lock(mutex_);
    if (!running_ || received_bytes_ + BytesOfRanks(ranks) > kMostWaitingRankBytes) return;
    received_bytes_ += BytesOfRanks(ranks);
    received_.push_back(std::move(ranks));
  }
  wakeup_.Notify();
}

HotKeyExchange::Work HotKeyExchange::TakeWork() {
  const MutexLock lock(mutex_);
  Work work{.stops = !running_, .leads = leading_, .hands_over = std::exchange(hands_over_, false)};
  if (received_.empty()) return work;
  received_bytes_ -= BytesOfRanks(received_.front());
  work.received = std::move(received_.front());
  received_.pop_front();
  return work;
}

void HotKeyExchange::Run(Store& store, const Send& send) {
  NameThisThread("hot-keys");
  Core& core = store.core();
  HotKeyScan scan(core);
  HotKeyLoader loader(store.execution());
  int64_t due_ms = core.clock().MonotonicMs() + kHotKeyIntervalMs;
  for (Work work = TakeWork(); !work.stops; work = TakeWork()) {
    const int64_t now_ms = core.clock().MonotonicMs();
    const bool is_due = now_ms >= due_ms;
    if (is_due) due_ms = now_ms + kHotKeyIntervalMs;
    if (work.hands_over || (work.leads && is_due)) {
      for (HotKeyRanks& ranks : scan.Continue(kHotKeysPerInterval)) send(std::move(ranks));
    }
    if (work.received) {
      const bool evicts = work.leads || core.eviction_rules().Get().spills;
      loader.Load(AdoptRanks(core, *work.received, /*may_lower=*/!evicts));
    } else {
      wakeup_.Wait(std::chrono::milliseconds(due_ms - now_ms));
    }
  }
}

}  // namespace holdfast::cluster
