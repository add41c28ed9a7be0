// Divides a quarter of the process's memory among its embedded stores that have a derived limit.
// Each store notices within a second that another has been opened or closed.
//
// EmbeddedParts owns it. Any thread may call it. Nothing here can fail.
#pragma once

#include <atomic>
#include <cstdint>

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
  // Gives the allocator's free pages back if the process has more than half of its memory.
  void ReturnFreedPages();

 private:
  void Count(bool counts);

  config::Config& config_;
  const config::ProcessMemory memory_;
  std::atomic<bool> is_counted_{false};
  std::atomic<uint64_t> least_resident_bytes_{0};  // It is measured since the last trimming.
};

}  // namespace holdfast
