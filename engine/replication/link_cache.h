// The idle connections of MIGRATE. Without them, moving keys one by one would use up the machine's
// ports. Any thread may call this class.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>

#include "engine/commands/network.h"
#include "engine/support/mutex.h"

namespace holdfast {

class LinkCache {
 public:
  // Returns null if there is no connection to the endpoint that is still open.
  std::unique_ptr<commands::Link> Take(const commands::Endpoint& endpoint) HF_EXCLUDES(mutex_);
  void Keep(const commands::Endpoint& endpoint, std::unique_ptr<commands::Link> link,
            int64_t now_ms) HF_EXCLUDES(mutex_);
  void CloseIdle(int64_t now_ms) HF_EXCLUDES(mutex_);
  size_t size() const HF_EXCLUDES(mutex_);

 private:
  struct Kept {
    commands::Endpoint endpoint;
    std::unique_ptr<commands::Link> link;
    int64_t since_ms = 0;
  };

  mutable Mutex mutex_;
  std::list<Kept> kept_ HF_GUARDED_BY(mutex_);  // The oldest one comes first.
};

}  // namespace holdfast
