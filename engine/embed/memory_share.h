// Divides a quarter of the process's memory among its embedded stores that have a derived limit.
// Each store notices within a second that another has been opened or closed.
//
// EmbeddedParts owns it. Any thread may call Follow. Nothing here can fail.
#pragma once

#include <atomic>

#include "engine/config/config.h"

namespace holdfast {

class MemoryShare {
 public:
  // The configuration has its settings, and outlives this object.
  explicit MemoryShare(config::Config& config);
  ~MemoryShare();
  MemoryShare(const MemoryShare&) = delete;
  MemoryShare& operator=(const MemoryShare&) = delete;

  void Follow();

 private:
  void Count(bool counts);

  config::Config& config_;
  const config::ProcessMemory memory_;
  std::atomic<bool> is_counted_{false};
};

}  // namespace holdfast
