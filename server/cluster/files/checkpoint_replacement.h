// Replaces a node's checkpoint by one that has arrived from a peer, when the node's own checkpoint
// is damaged or its log does not reach it. The new checkpoint may be the older one.
//
// The holder of the node's lock calls this while the store and the log are closed. After an error
// or a crash, either the old or the new checkpoint is in force.
#pragma once

#include <cstdint>
#include <string>

#include "engine/core/core.h"
#include "holdfast/result.h"
#include "server/cluster/files/node_files.h"
#include "server/cluster/log/raft_log.h"

namespace holdfast::cluster {

struct CheckpointReplacement {
  NodeIdentity identity;
  LogPoint base;           // The verified checkpoint in IncomingDirectory ends here.
  uint64_t log_index = 0;  // The log can be opened at this index.
  std::string damage;      // It says what is wrong, and may name files of the old checkpoint.
};

// Every entry after `base` stays in the log, so it fails if the log begins later. The damaged files
// are set aside once the new checkpoint is in force. It returns where they are, or an empty text.
Result<std::string> ReplaceCheckpoint(const StoreParts& parts,
                                      const CheckpointReplacement& replacement);

}  // namespace holdfast::cluster
