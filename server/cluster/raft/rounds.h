// Confirms that a leader still leads, without writing to the log.
//
// A round is one probe to all voters. It is confirmed once a majority has answered it in the same
// term. If that majority also promises not to elect another leader, the node holds a lease for half
// of the promised time, counted from when it sent the probe. The raft thread uses one object for
// one term.
#pragma once

#include <cstdint>
#include <map>

#include "server/cluster/raft/consensus.h"
#include "server/cluster/raft/messages.h"

namespace holdfast::cluster {

class Rounds {
 public:
  Rounds(const Consensus& consensus, Network& network) : consensus_(consensus), network_(network) {}

  // Only one round is open at a time. Returns its number.
  uint64_t Begin();
  bool IsOpen() const { return confirmed_ < round_; }
  uint64_t confirmed() const { return confirmed_; }
  void Receive(NodeId from, const ProbeResult& result);
  // Sends the probe of the open round again to those who have not answered for a heartbeat.
  void Repeat();

  int64_t lease_end_ms() const { return lease_end_ms_; }
  // A transfer lets another node be elected in spite of the promises. Its message may arrive at any
  // later time, so there is no lease for the rest of the term.
  void EndLeases();

 private:
  void SendProbes();
  void Count();

  const Consensus& consensus_;
  Network& network_;
  uint64_t round_ = 0;
  uint64_t confirmed_ = 0;
  int64_t begun_ms_ = 0;
  int64_t sent_ms_ = 0;
  std::map<NodeId, uint64_t> promised_ms_;  // It has those who have answered the newest round.
  int64_t lease_end_ms_ = INT64_MIN;
  bool leases_ended_ = false;
};

}  // namespace holdfast::cluster
