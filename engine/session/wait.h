// The executor records here why a command waits, and until when, whenever it suspends one. The
// caller, a connection or an embedded session, reads this to decide when to try again.
#pragma once

#include <cstdint>

namespace holdfast::commands {

enum class WaitReason : uint8_t {
  kNone,
  // These waits end with an event that is addressed to the session.
  kColdKeys,     // Keys are being read from the cold tier.
  kKeys,         // BLPOP or a similar command waits for data.
  kOtherThread,  // Another thread runs the command.
  kReplicas,     // WAIT or WAITAOF waits for replicas, or REPLICAOF for the link.
  kForwarded,    // The leader of the cluster runs the command.
  kReader,       // The client has to read a part of a long reply before it gets the next.
  // These waits end when a condition of the whole store changes.
  kLogSync,      // WAITAOF waits for a sync of the log.
  kLogBacklog,   // The log cannot take more data yet.
  kDiskSpace,    // The cold tier has reached `max-disk`, and space is being freed.
  kMemory,       // Eviction has not yet made room below `maxmemory`.
  kPause,        // CLIENT PAUSE or a shutdown holds the command back.
  kScript,       // A script holds the script lock, or a shard that the command needs.
  kLeader,       // The command needs the leader of the cluster, and this store is not leading.
  kSubscribers,  // Subscribers have not yet read what was published before.
};

struct WaitState {
  static constexpr int64_t kNoDeadline = INT64_MAX;

  WaitReason reason = WaitReason::kNone;
  // The command must be tried again at this time of the monotonic clock, even if nothing else has
  // happened. It is the end of the command's timeout or of the pause, whichever comes first.
  int64_t deadline_ns = kNoDeadline;
};

}  // namespace holdfast::commands
