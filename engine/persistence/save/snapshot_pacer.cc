#include "engine/persistence/save/snapshot_pacer.h"

#include <algorithm>

namespace holdfast {

bool SnapshotPacer::Allows(const Reading& now) const {
  int64_t cost_ns = end_.thread_cpu_ns - start_.thread_cpu_ns;
  if (end_.landed_bytes > start_.landed_bytes) {
    const double share = static_cast<double>(end_.landed_bytes - start_.landed_bytes) /
                         static_cast<double>(now.landed_bytes - start_.landed_bytes);
    cost_ns +=
        static_cast<int64_t>(share * static_cast<double>(now.tier_cpu_ns - start_.tier_cpu_ns));
  }
  return cost_ns == 0 || now.now_ns - start_.now_ns >= kTimePerCpuTime * cost_ns;
}

bool SnapshotPacer::SpillsPayForSnapshot(const Reading& now, uint64_t memory_bytes,
                                         int64_t replay_limit_ns) const {
  return now.landed_bytes - end_.landed_bytes > memory_bytes / 2 &&
         (now.now_ns - start_.now_ns) / 2 >= replay_limit_ns;
}

bool SnapshotPacer::DeletionsPayForSnapshot(const Reading& now, int64_t replay_limit_ns) const {
  constexpr uint64_t kLeastBytes = uint64_t{48} << 20;
  const uint64_t wanted_bytes =
      std::max(kLeastBytes, (end_.landed_bytes - start_.landed_bytes) / 4);
  return now.dropped_bytes - start_.dropped_bytes >= wanted_bytes &&
         (now.now_ns - start_.now_ns) / 2 >= replay_limit_ns;
}

}  // namespace holdfast
