// The thread that applies committed entries to one store, and carries out the changes of its role.
// The store and the role outlive it. Any thread may call the methods.
#pragma once

#include <atomic>
#include <functional>
#include <thread>

#include "aof/write/wakeup.h"
#include "engine/store.h"
#include "server/cluster/node/node.h"
#include "server/cluster/raft/store_role.h"

namespace holdfast::cluster {

class StoreThread {
 public:
  // The role notifies `wakeup`. `must_discard` says whether the store is no longer wanted. The
  // constructor throws if no thread can be started.
  StoreThread(Store& store, StoreRole& role, aof::Wakeup& wakeup, const NodeCallbacks& callbacks,
              std::function<bool()> must_discard);
  ~StoreThread();
  StoreThread(const StoreThread&) = delete;
  StoreThread& operator=(const StoreThread&) = delete;

 private:
  void Run();
  void ReportReopening() const;

  Store& store_;
  StoreRole& role_;
  aof::Wakeup& wakeup_;
  const NodeCallbacks& callbacks_;
  const std::function<bool()> must_discard_;
  std::atomic<bool> stopping_{false};
  std::thread thread_;
};

}  // namespace holdfast::cluster
