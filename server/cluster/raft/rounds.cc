#include "server/cluster/raft/rounds.h"

#include <algorithm>
#include <functional>
#include <vector>

#include "holdfast/check.h"

namespace holdfast::cluster {

uint64_t Rounds::Begin() {
  HF_CHECK(!IsOpen() && consensus_.leads());
  ++round_;
  begun_ms_ = consensus_.now_ms();
  // A leader refuses votes for as long as it leads, and its lease ends when it steps down.
  promised_ms_ = {{consensus_.id(), consensus_.clock().timeout_ms()}};
  SendProbes();
  Count();
  return round_;
}

void Rounds::SendProbes() {
  sent_ms_ = consensus_.now_ms();
  for (const Member& member : consensus_.members().members.list) {
    if (member.votes && !promised_ms_.contains(member.id) &&
        network_.QueuedBytes(member.id) < EntrySender::kFullLinkBytes)
      network_.Send(member.id, Probe{consensus_.term(), round_});
  }
}

void Rounds::Repeat() {
  if (!IsOpen() || consensus_.now_ms() - sent_ms_ < consensus_.clock().heartbeat_ms()) return;
  SendProbes();
  Count();  // The voters may have changed.
}

void Rounds::Receive(NodeId from, const ProbeResult& result) {
  if (result.term != consensus_.term() || result.round != round_) return;
  promised_ms_[from] = result.promised_ms;
  Count();
}

void Rounds::Count() {
  const Members& members = consensus_.members().members;
  std::vector<uint64_t> promises;
  for (const auto& [id, promised_ms] : promised_ms_) {
    const Member* member = members.Find(id);
    if (member != nullptr && member->votes) promises.push_back(promised_ms);
  }
  const size_t majority = members.CountVoters() / 2 + 1;
  if (promises.size() < majority) return;
  HF_CHECK(consensus_.leads());
  confirmed_ = round_;
  std::ranges::sort(promises, std::greater());
  const auto lease_ms = static_cast<int64_t>(promises[majority - 1] / 2);
  if (!leases_ended_) lease_end_ms_ = std::max(lease_end_ms_, begun_ms_ + lease_ms);
}

void Rounds::EndLeases() {
  leases_ended_ = true;
  lease_end_ms_ = INT64_MIN;
}

}  // namespace holdfast::cluster
