// Applies `oom-score-adj`, which tells the kernel how readily to kill this process when the machine
// runs out of memory. ProcessSettings owns it, and uses it at the start and then in CONFIG SET,
// whose calls are serialized.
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
