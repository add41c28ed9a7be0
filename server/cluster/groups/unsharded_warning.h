// Warns if a sharded cluster looks for one of its groups at a leader that serves all slots itself.
// That happens when a root is restored from a backup that predates the sharding. It only warns,
// because the nodes that ask may as well be left over from a cluster that no longer exists.
//
// The StoreSharding owns it, and any thread may call it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/support/mutex.h"

namespace holdfast {
class Core;
}

namespace holdfast::cluster {

class UnshardedWarning {
 public:
  explicit UnshardedWarning(Core& core) : core_(core) {}

  // The store leads and is not sharded, and a node has expected this group at its address.
  void Note(std::string_view group) HF_EXCLUDES(mutex_);
  // Returns the warning, or an empty text if no node has asked recently.
  std::string Text() const HF_EXCLUDES(mutex_);

 private:
  Core& core_;
  mutable Mutex mutex_;
  std::string text_ HF_GUARDED_BY(mutex_);
  int64_t noted_ms_ HF_GUARDED_BY(mutex_) = 0;
  std::optional<int64_t> logged_ms_ HF_GUARDED_BY(mutex_);
};

}  // namespace holdfast::cluster
