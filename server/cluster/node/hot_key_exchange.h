// Shares the leader's knowledge of hot keys with the followers, which see only writes. A thread
// sends ranks while the store leads, and applies those that arrive (cluster-design.md, "Hot keys").
//
// The node owns this object, and its owner thread calls Start and Stop. Any thread may call the
// other methods, which do not block. Ranks are hints, so they are dropped whenever they do not fit.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <optional>
#include <thread>

#include "aof/write/wakeup.h"
#include "engine/execution/memory/hot_key_ranks.h"
#include "engine/support/mutex.h"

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
  struct Work {
    bool stops = false;
    bool leads = false;
    bool hands_over = false;
    std::optional<HotKeyRanks> received = std::nullopt;
  };

  Work TakeWork();
  void Run(Store& store, const Send& send);

  aof::Wakeup wakeup_;
  Mutex mutex_;
  bool running_ HF_GUARDED_BY(mutex_) = false;
  bool leading_ HF_GUARDED_BY(mutex_) = false;
  bool hands_over_ HF_GUARDED_BY(mutex_) = false;
  std::deque<HotKeyRanks> received_ HF_GUARDED_BY(mutex_);
  size_t received_bytes_ HF_GUARDED_BY(mutex_) = 0;
  std::thread thread_;
};

}  // namespace holdfast::cluster
