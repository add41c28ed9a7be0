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
