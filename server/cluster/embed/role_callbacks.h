// Calls the program's on_leader and on_follower in order, on a thread of their own. The node's Db
// owns it. Any thread may call Post, Finish and Cancel.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <thread>

#include "engine/support/mutex.h"
#include "holdfast/result.h"

namespace holdfast::cluster {

class RoleCallbacks {
 public:
  RoleCallbacks(std::function<void(uint64_t)> on_leader, std::function<void()> on_follower);
  // A callback may destroy this object. The remaining calls then follow when it has returned.
  ~RoleCallbacks();
  RoleCallbacks(const RoleCallbacks&) = delete;
  RoleCallbacks& operator=(const RoleCallbacks&) = delete;

  Status Start();
  // The node leads in this term, or with 0 it does not lead. This does not block.
  void Post(uint64_t term);
  // Ends a leadership, and waits for the remaining calls unless one of them is the caller.
  void Finish();
  // Drops the remaining calls and all later ones. This does not block.
  void Cancel();

 private:
  class Queue;

  const std::shared_ptr<Queue> queue_;  // The thread shares it.
  std::thread thread_;
};

}  // namespace holdfast::cluster
