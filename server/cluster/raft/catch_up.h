// Grants the store's CatchUpTickets, on the leader and on followers alike.
//
// The node probes the voters, as a leader does for a read. If a majority answers in the node's
// term, no later term had committed anything when the ticket was taken. Links keep their order, so
// a commit index that the leader sends after its own answer covers all that it had acknowledged by
// then. The ticket is granted once the store has applied that index and an entry of this term.
// Every version of a node answers a probe from any peer, so this needs no message of its own.
//
// The Replica owns this object, and the raft thread uses it. No call fails.
#pragma once

#include <cstdint>
#include <optional>
#include <set>

#include "holdfast/random.h"
#include "server/cluster/raft/consensus.h"
#include "server/cluster/raft/messages.h"
#include "server/cluster/raft/store_role.h"

namespace holdfast::cluster {

class CatchUp {
 public:
  CatchUp(const Consensus& consensus, Network& network, RandomSource& random)
      : consensus_(consensus), network_(network), random_(random) {}

  // It must see the messages in the order of their arrival.
  void Observe(NodeId from, const Message& message);
  // `store` is null while the node has none. It must be the same store until ForgetStore.
  void Turn(StoreRole* store);
  void ForgetStore() { round_.reset(); }

 private:
  // A round serves the tickets that were taken before it began.
  struct Round {
    uint64_t ticket = 0;
    Probe probe;
    std::set<NodeId> answered;
    uint64_t known_commit_index = 0;  // This node knew of it when the round began.
    uint64_t applied_index = 0;
    std::optional<uint64_t> leader_commit_index = std::nullopt;
    std::optional<int64_t> sent_ms = std::nullopt;
  };

  void SendProbes(Round& round);
  bool IsComplete(const Round& round) const;
  uint64_t AppliedIndexOf(StoreRole& store) const;

  const Consensus& consensus_;
  Network& network_;
  RandomSource& random_;
  std::optional<Round> round_;
};

}  // namespace holdfast::cluster
