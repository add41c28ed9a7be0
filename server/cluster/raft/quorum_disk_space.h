// Keeps the writes of a cluster within the disk space of its nodes. A deletion needs a majority
// that can store it, so the leader stops accepting data while such a majority still has space.
//
// A Leadership owns it, and the raft thread uses it. Nothing here fails.
#pragma once

#include <cstdint>
#include <optional>

#include "server/cluster/raft/consensus.h"
#include "server/cluster/raft/replicated_log.h"
#include "server/cluster/raft/roster.h"

namespace holdfast::cluster {

// A full log is freed by the next snapshot. Writers and entries wait for that for this long.
inline constexpr int64_t kFullLogPatienceMs = 10'000;
// Even on a full disk, this much log stays for members that are a little behind, because they may
// have no room for a snapshot. A leader keeps more for those that it knows to be catching up.
inline constexpr uint64_t kLagBytes = uint64_t{1} << 20;
inline constexpr uint64_t kLiveLagBytes = uint64_t{16} << 20;
// A member with a full disk cannot fetch a snapshot, so a short pause must not cost it its entries.
// But deletions may wait for the space of those entries, and must get it before they are refused.
inline constexpr int64_t kLagPatienceMs = kFullLogPatienceMs / 2;

class QuorumDiskSpace {
 public:
  QuorumDiskSpace(const Consensus& consensus, const Roster& roster)
      : consensus_(consensus), roster_(roster) {}

  // The leader's own log can take `log_room` more bytes.
  ReplicatedLog::SpaceVerdict Judge(uint64_t log_room);

 private:
  aof::AdmissionState ForData() const;

  const Consensus& consensus_;
  const Roster& roster_;
  std::optional<int64_t> log_full_since_ms_;
};

}  // namespace holdfast::cluster
