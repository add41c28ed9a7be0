// The time that libraft sees, and the promises that keep a node out of elections.
//
// This time differs from the monotonic clock in two ways. It does not count stalls of the node
// itself, which say nothing about its peers. And it leaps to the election timeout when the leader's
// link has ended, because a process that dies closes its sockets long before it is missed.
//
// All arguments are milliseconds of the monotonic clock. The raft thread uses this class.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "holdfast/random.h"

namespace holdfast::cluster {

class ElectionClock {
 public:
  static constexpr int64_t kHeartbeatsPerTimeout = 10;

  // The node may have made a promise just before it restarted, so it begins with one.
  ElectionClock(int64_t election_timeout_ms, int64_t now_ms, uint64_t seed)
      : timeout_ms_(election_timeout_ms),
        seen_ms_(now_ms),
        promised_until_ms_(now_ms + election_timeout_ms),
        random_(seed) {}

  int64_t timeout_ms() const { return timeout_ms_; }
  int64_t heartbeat_ms() const { return timeout_ms_ / kHeartbeatsPerTimeout; }
  uint64_t raft_ms() const { return raft_ms_; }

  void Advance(int64_t now_ms) {
    raft_ms_ +=
        static_cast<uint64_t>(std::clamp<int64_t>(now_ms - seen_ms_, 0, 2 * heartbeat_ms()));
    seen_ms_ = now_ms;
  }

  // The node neither votes nor campaigns for one election timeout. A leader's lease rests on that.
  void Promise() { promised_until_ms_ = seen_ms_ + timeout_ms_; }
  bool Promised() const { return seen_ms_ < promised_until_ms_; }

  // The voters leap one after the other, in the order of `rank`, so that their votes do not split.
  void PlanLeap(int64_t rank) {
    constexpr int64_t kRankMs = 15;
    leap_at_ms_ = seen_ms_ + rank * kRankMs;
    retry_ms_ = 2 * kRankMs;
  }
  void CancelLeap() { leap_at_ms_.reset(); }
  std::optional<int64_t> leap_at_ms() const {
    return leap_at_ms_ ? std::optional(std::max(*leap_at_ms_, promised_until_ms_)) : std::nullopt;
  }
  // Moves on to `raft_timeout_ms` if a leap is due. An election that fails is repeated after random
  // pauses, which double until they reach the ordinary timeout.
  void LeapIfDue(uint64_t raft_timeout_ms) {
    if (!leap_at_ms_ || seen_ms_ < *leap_at_ms_ || Promised()) return;
    raft_ms_ = std::max(raft_ms_, raft_timeout_ms);
    const auto jitter_ms = static_cast<int64_t>(random_.Below(static_cast<uint64_t>(retry_ms_)));
    leap_at_ms_ = seen_ms_ + retry_ms_ + jitter_ms;
    retry_ms_ *= 2;
    if (retry_ms_ > timeout_ms_) CancelLeap();
  }

 private:
  const int64_t timeout_ms_;
  int64_t seen_ms_;
  uint64_t raft_ms_ = 1;
  int64_t promised_until_ms_;
  std::optional<int64_t> leap_at_ms_;
  int64_t retry_ms_ = 0;
  SeededRandom random_;
};

}  // namespace holdfast::cluster
