// A Roster records when a leader last heard from its followers, and how far they have applied the
// log. The raft thread uses one object for one term.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>

#include "server/cluster/raft/consensus.h"
#include "server/cluster/raft/health.h"
#include "server/cluster/raft/messages.h"

namespace holdfast::cluster {

class Roster {
 public:
  struct Follower {
    int64_t heard_ms = INT64_MIN;
    int64_t progressed_ms = INT64_MIN;  // Its applied index has last grown at this time.
    FollowerReport report;
    FollowerCondition condition;
    // It has fetched the snapshot at this index, or is fetching it, and has not caught up yet.
    std::optional<uint64_t> snapshot_index;
    int64_t fetched_ms = INT64_MIN;  // It has last reported that transfer at this time.
  };

  explicit Roster(const Consensus& consensus) : consensus_(consensus) {}

  void NoteHeard(NodeId id) { followers_[id].heard_ms = consensus_.now_ms(); }
  void Receive(NodeId from, const FollowerReport& report);
  // Call it after Receive. The node is sending no snapshot that is older than `oldest_index`.
  void NoteSentSnapshot(NodeId to, uint64_t oldest_index);
  // It is called in each turn, to remember how the commit index has grown.
  void Sample();

  Follower Of(NodeId id) const;
  bool HeardWithin(NodeId id, int64_t period_ms) const;
  // The leader itself always is responsive.
  bool IsResponsive(NodeId id) const;
  // Whether it has applied what was committed a second ago.
  bool HasCaughtUp(NodeId id) const;
  // Whether followers fall behind in applying, so that no majority is current. Writers then have
  // to wait, because that delay would be added to a failover.
  bool MajorityLags() const;
  uint64_t LeastStoredIndex() const;
  // The same for the members that have answered recently, are not stalled, and need no snapshot.
  uint64_t LeastIndexOfLiveMembers() const;
  // The members that are catching up from a snapshot need the log after this entry.
  uint64_t LeastIndexAfterTransfers() const;

 private:
  struct CommitSample {
    int64_t time_ms = 0;
    uint64_t index = 0;
  };

  const Consensus& consensus_;
  std::map<NodeId, Follower> followers_;
  std::deque<CommitSample> commits_;  // It covers the last second.
};

}  // namespace holdfast::cluster
