// Tracks the command that a connection holds back because it cannot run yet, and whether its client
// still waits for it. A command that runs long after its client has left can do harm. The
// Connection owns this object, and its I/O thread uses it. Times come from the monotonic clock.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "engine/session/wait.h"

namespace holdfast::server {

class HeldCommand {
 public:
  static constexpr int64_t kSurpriseNs = 1'000'000'000;

  // Each time it could not run; the first one counts.
  void Hold(int64_t now_ns, bool writes) {
    if (!since_ns_) since_ns_ = now_ns;
    writes_ = writes;
  }
  bool holds() const { return since_ns_.has_value(); }
  void HasRun() {
    since_ns_.reset();
    has_begun = false;
    probed_for = commands::WaitReason::kNone;
  }

  void ClientEnded(int64_t now_ns) {
    if (!ended_ns_) ended_ns_ = now_ns;
  }
  // The command has waited only for its twin to open, and the leader would have run it before the
  // client ended. It is now given up only if it would come as a surprise.
  void ExcuseWait() {
    if (ended_ns_ && since_ns_) since_ns_ = std::max(*since_ns_, *ended_ns_);
  }
  bool client_ended() const { return ended_ns_.has_value(); }

  // Who ends his side right behind the requests has said all and still reads (nc -N): redis-server
  // would have run them by now. Who does so later has given up waiting, and so has everybody where
  // redis-server holds the command back as well. A full close looks the same: a write must not
  // come as a surprise even then, while to read for nobody does no harm.
  bool GivenUp(int64_t now_ns, bool held_in_redis) const {
    if (!ended_ns_ || !since_ns_) return false;
    return held_in_redis || *ended_ns_ - *since_ns_ >= kSaidAllNs ||
           (writes_ && now_ns - std::max(*ended_ns_, *since_ns_) >= kSurpriseNs);
  }

  // Cold keys were read for the command, or it was handed to another thread.
  bool has_begun = false;
  // The current attempt is a probe for this reason. See RetrySchedule::Due.
  commands::WaitReason probed_for = commands::WaitReason::kNone;

 private:
  static constexpr int64_t kSaidAllNs = 100'000'000;
  std::optional<int64_t> since_ns_;
  std::optional<int64_t> ended_ns_;
  bool writes_ = false;
};

}  // namespace holdfast::server
