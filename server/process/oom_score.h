// oom-score-adj: tells the kernel how soon this process is to be ended when the machine has no
// memory left. Owned by ProcessSettings; used by its start, then inside CONFIG SET, which takes
// turns.
#pragma once

#include <optional>

#include "engine/config/config.h"
#include "holdfast/result.h"

namespace holdfast::server {

class OomScore {
 public:
  // An error if the kernel does not take it: a lower score than now is for privileged processes.
  Status Follow(const config::Config& config);

 private:
  std::optional<int64_t> original_;  // once it was changed
};

}  // namespace holdfast::server
