// This class does the work that only the leader does, for one term: it logs a barrier, frames its
// store's records, changes the members, and hands the leadership over.
//
// The raft thread creates it after an election, and destroys it as soon as that term's leadership
// has ended. So no round or entry of one term can release a reply in another.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "holdfast/result.h"
#include "server/cluster/raft/consensus.h"
#include "server/cluster/raft/framer.h"
#include "server/cluster/raft/messages.h"
#include "server/cluster/raft/quorum_disk_space.h"
#include "server/cluster/raft/roster.h"
#include "server/cluster/raft/rounds.h"
#include "server/cluster/raft/store_role.h"

namespace holdfast::cluster {

class Leadership {
 public:
  Leadership(Consensus& consensus, Network& network, SettingsExchange& settings);

  // `store` is null while the node has none. It must be the same store until ForgetStore.
  Status Turn(StoreRole* store);
  void ForgetStore();
  // It runs before libraft's timeouts.
  Status KeepFollowersAlive();
  // It runs after the entries have been sent, which carry the commit index too.
  void SendNotices();
  int64_t NextTurnMs() const;

  Status Receive(const JoinRequest& request);
  Status Receive(const RemoveRequest& request);
  // A forced transfer does not wait long for commands, so the store may have to be discarded.
  void Receive(const TransferRequest& request, bool forced);
  // This node is about to stop or to be removed, so even a less healthy one may succeed it.
  void Leave();
  // Whether that member is at least as healthy as this node.
  bool MayLead(NodeId id) const { return ImpairmentOf(id) <= consensus_.impairment(); }
  Rounds& rounds() { return rounds_; }
  QuorumDiskSpace& disk_space() { return disk_space_; }
  Roster& roster() { return roster_; }
  const Roster& roster() const { return roster_; }

  uint64_t term() const { return term_; }
  uint64_t barrier_index() const { return barrier_index_; }
  bool hands_over() const { return hand_over_.has_value(); }

 private:
  struct HandOver {
    NodeId to = 0;
    int64_t until_ms = 0;
    int64_t forced_from_ms = 0;  // From then on, the transfer does not wait for the store.
    bool ordered = false;        // libraft has been told to transfer.
  };

  bool MayChangeMembers() const;
  Status Change(const std::optional<Members>& members);
  Impairment ImpairmentOf(NodeId id) const { return roster_.Of(id).condition.impairment; }
  NodeId BestSuccessor() const;
  void StepAsideIfImpaired();
  void BeginHandOver(NodeId to, bool forced);
  Status ContinueHandOver(const StoreRole* store);
  Status ServeStore(StoreRole& store);

  Consensus& consensus_;
  Network& network_;
  SettingsExchange& settings_;
  const uint64_t term_;
  int64_t elected_ms_;
  uint64_t barrier_index_ = 0;
  Rounds rounds_;
  Roster roster_;
  QuorumDiskSpace disk_space_{consensus_, roster_};
  std::optional<Framer> framer_;
  std::optional<int64_t> collects_until_ms_;  // Another entry is about to begin.
  std::optional<HandOver> hand_over_;
  int64_t next_hand_over_ms_ = INT64_MIN;
  std::optional<int64_t> successor_since_ms_;  // A healthier node has been available since then.
  uint64_t noticed_index_ = 0;
  int64_t noticed_ms_ = 0;
  std::vector<LogPosition> positions_;
};

}  // namespace holdfast::cluster
