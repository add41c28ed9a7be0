// Warns in the log when the cold tier's own memory leaves little of `maxmemory` for keys. A part of
// that memory grows with the data and cannot be paged (docs/eviction.md), so writes would
// eventually be refused. The Execution owns it, and one thread calls it.
#pragma once

#include <cstdint>
#include <optional>

namespace holdfast {

class Core;

class TierMemoryWarning {
 public:
  explicit TierMemoryWarning(Core& core) : core_(core) {}

  // Call it from time to time. It writes at most one line for each value of the limit.
  // `eviction_exhausted` says that eviction has found no more keys.
  void Look(uint64_t tier_bytes, bool eviction_exhausted);

 private:
  Core& core_;
  std::optional<int64_t> high_since_ns_;
  uint64_t warned_limit_ = 0;
};

}  // namespace holdfast
