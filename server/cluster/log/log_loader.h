// Recovers the raft log from its directory, as RaftLog::Open describes it.
//
// One thread calls it while the log is not open. It reports damage before it changes any file, and
// it may be called again after any error or crash.
#pragma once

#include <cstdint>
#include <memory>

#include "server/cluster/log/log_index.h"

namespace holdfast::cluster {

struct LoadedLog {
  LogIndex index;
  // The newest segment, which ends with its last entry. It is null if the log is empty.
  std::unique_ptr<File> newest_file;
};

Result<LoadedLog> LoadRaftLog(const RaftLogOptions& options, uint64_t snapshot_index);

}  // namespace holdfast::cluster
