// Tells the followers which keys are hot on the leader, because they see only writes. A thread
// sends the ranks of keys while the store leads, and applies the ranks that arrive
// (cluster-design.md, "Hot keys").
//
// The node owns this object. One thread calls Start and Stop, once for each store. Any thread may
// call the other methods, which do not block. Ranks are hints, so a full queue drops them.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <optional>

#include "engine/execution/memory/hot_key_ranks.h"
#include "engine/support/mutex.h"
#include "engine/support/periodic_thread.h"

namespace holdfast {
class Store;
}

namespace holdfast::cluster {

class HotKeyExchange {
 public:
  using Send = std::function<void(HotKeyRanks)>;

  HotKeyExchange() = default;
  ~HotKeyExchange() { Stop(); }
  HotKeyExchange(const HotKeyExchange&) = delete;
  HotKeyExchange& operator=(const HotKeyExchange&) = delete;

  // The store must exist until Stop. This throws if no thread can be started.
  void Start(Store& store, Send send);
  void Stop();

  // A store that stops leading, as it does when a hand-over begins, sends its ranks once more.
  void SetLeading(bool leading);
  void Receive(HotKeyRanks ranks);

 private:
  struct Worker;
  struct Work {
    bool leads = false;
    bool hands_over = false;
    std::optional<HotKeyRanks> received = std::nullopt;
  };

  Work TakeWork();
  PeriodicThread::Duration Step(Worker& worker, const Send& send);

  const std::shared_ptr<PeriodicThread::Wakeup> wakeup_ =
      std::make_shared<PeriodicThread::Wakeup>();
  Mutex mutex_;
  bool running_ HF_GUARDED_BY(mutex_) = false;
  bool leading_ HF_GUARDED_BY(mutex_) = false;
  bool hands_over_ HF_GUARDED_BY(mutex_) = false;
  std::deque<HotKeyRanks> received_ HF_GUARDED_BY(mutex_);
  size_t received_bytes_ HF_GUARDED_BY(mutex_) = 0;
  std::optional<PeriodicThread> thread_;
};

}  // namespace holdfast::cluster
