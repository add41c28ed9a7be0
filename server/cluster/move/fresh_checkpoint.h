// Makes the store take a snapshot, and pins a checkpoint whose snapshot point follows the first
// call of Poll. Other requests share that snapshot, and it delays neither backups nor replicas.
//
// One thread at a time uses it, and no call waits for the snapshot. The store outlives it.
#pragma once

#include <optional>
#include <string>

#include "engine/persistence/save/save_scheduler.h"
#include "holdfast/result.h"

namespace holdfast {
class StorePersistence;
}

namespace holdfast::cluster {

class FreshCheckpoint {
 public:
  explicit FreshCheckpoint(StorePersistence& persistence) : persistence_(persistence) {}
  ~FreshCheckpoint() { Unpin(); }
  FreshCheckpoint(const FreshCheckpoint&) = delete;
  FreshCheckpoint& operator=(const FreshCheckpoint&) = delete;

  // Returns the checkpoint's path once it is pinned. It must not be called again after that.
  Result<std::optional<std::string>> Poll();
  void Unpin();

 private:
  StorePersistence& persistence_;
  std::optional<SaveScheduler::Mark> requested_at_;
  std::string pinned_;
};

}  // namespace holdfast::cluster
