// The role that a store has in a cluster, as its executing threads see it. The cluster's library
// implements it for each store that a node opens. Any thread may call it, and no call blocks.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "engine/core/catch_up_tickets.h"
#include "engine/core/settings_progress.h"

namespace holdfast {

namespace aof {
class LogFront;
}

namespace commands {
class ClusterNode;
}

class ClusterRole {
 public:
  // A thread may change the store only while it holds a permit. The store does not stop leading
  // until all permits have been dropped, so no change can reach a follower unnoticed.
  using Permit = std::shared_ptr<const void>;

  virtual ~ClusterRole() = default;
  virtual aof::LogFront& log() = 0;
  virtual commands::ClusterNode& node() = 0;

  // Returns null unless the store is the leader's and is open for commands.
  virtual Permit TryPermit() = 0;
  // Whether the store is a follower's and is recent enough for reads that may be stale.
  virtual bool ServesStaleReads() const = 0;
  // Whether no other node can have become the leader by now.
  virtual bool HoldsLease() const = 0;
  // Asks the log to cover `position`, which is one more than its tail was after a read. The log
  // does so only after a majority has confirmed that this node still led after that read.
  virtual void RequestConfirmation(uint64_t position) = 0;

  // These two name a checkpoint by its `cut_frame`.
  // Returns the size of the Raft log between two checkpoints, or nothing if its beginning is gone.
  virtual std::optional<uint64_t> LogBytesBetween(uint64_t older, uint64_t newer) const = 0;
  // A restore needs the log after this checkpoint. The node still deletes it if space is short.
  virtual void KeepLogAfter(uint64_t oldest) = 0;

  CatchUpTickets& catch_up() { return catch_up_; }
  SettingsProgress& settings() { return settings_; }

 private:
  CatchUpTickets catch_up_;
  SettingsProgress settings_;
};

}  // namespace holdfast
