#include "server/cluster/raft/catch_up.h"

#include <algorithm>
#include <variant>

#include "holdfast/check.h"

namespace holdfast::cluster {

void CatchUp::Observe(NodeId from, const Message& message) {
  if (!round_) return;
  Round& round = *round_;
  // Only the leader of a term sends commit indexes in it.
  const auto note_commit = [&](uint64_t term, uint64_t commit_index) {
    if (term == round.probe.term && commit_index != 0 && round.answered.contains(from) &&
        !round.leader_commit_index)
      round.leader_commit_index = commit_index;
  };
  if (const auto* append = std::get_if<AppendEntries>(&message)) {
    note_commit(append->term, append->commit_index);
  } else if (const auto* notice = std::get_if<CommitNotice>(&message)) {
    note_commit(notice->term, notice->commit_index);
  } else if (const auto* answer = std::get_if<ProbeResult>(&message)) {
    if (answer->term == round.probe.term && answer->round == round.probe.round)
      round.answered.insert(from);
  }
}

void CatchUp::Turn(StoreRole* store) {
  if (store == nullptr) return;
  CatchUpTickets& tickets = store->catch_up();
  const uint64_t newest = tickets.newest();
  if (tickets.IsGranted(newest)) return;
  const uint64_t applied_index = AppliedIndexOf(*store);
  if (!round_ || round_->probe.term != consensus_.term()) {
    // The number differs from those of the leader's rounds, which count from 1, and from those that
    // this node used before a restart. Peers accept only numbers below 2 to the power of 62.
    constexpr uint64_t kHighBit = uint64_t{1} << 61;
    round_ = Round{.ticket = newest,
                   .probe = {consensus_.term(), kHighBit | (random_.NextRandom() % kHighBit)},
                   .answered = {consensus_.id()},
                   .known_commit_index = consensus_.commit_index(),
                   .applied_index = applied_index};
  }
  Round& round = *round_;
  HF_CHECK(round.ticket <= newest && !tickets.IsGranted(round.ticket));
  if (consensus_.leads() && !round.leader_commit_index)
    round.leader_commit_index = consensus_.commit_index();
  const uint64_t needed = std::max(round.known_commit_index, round.leader_commit_index.value_or(0));
  if (round.applied_index < std::min(applied_index, needed))
    tickets.NoteProgress(consensus_.now_ms());
  round.applied_index = applied_index;
  if (!IsComplete(round)) return SendProbes(round);
  HF_CHECK(applied_index <= consensus_.commit_index());
  tickets.Grant(round.ticket);
  round_.reset();
  store->log().NotifyWaiters();
  Turn(store);  // The tickets that were taken meanwhile need a round of their own.
}

void CatchUp::SendProbes(Round& round) {
  HF_CHECK(round.probe.term == consensus_.term());
  const int64_t now_ms = consensus_.now_ms();
  if (round.sent_ms && now_ms - *round.sent_ms < consensus_.clock().heartbeat_ms()) return;
  round.sent_ms = now_ms;
  for (const Member& member : consensus_.members().members.list) {
    if (member.votes && !round.answered.contains(member.id) &&
        network_.QueuedBytes(member.id) < EntrySender::kFullLinkBytes)
      network_.Send(member.id, round.probe);
  }
}

// The answers are counted last, because a node that is behind may not know the present voters.
bool CatchUp::IsComplete(const Round& round) const {
  if (!round.leader_commit_index || round.applied_index < *round.leader_commit_index ||
      consensus_.log().TermOf(round.applied_index) != round.probe.term)
    return false;
  const Members& members = consensus_.members().members;
  const auto answers = std::ranges::count_if(members.list, [&round](const Member& member) {
    return member.votes && round.answered.contains(member.id);
  });
  return static_cast<size_t>(answers) > members.CountVoters() / 2;
}

// The store of a former leader may have reached indexes to which another leader gave other entries.
uint64_t CatchUp::AppliedIndexOf(StoreRole& store) const {
  if (consensus_.leads() && store.LeadsIn(consensus_.term())) return consensus_.commit_index();
  if (store.phase() != StoreRole::Phase::kFollowing) return 0;
  return std::min(store.log().reached_index(), consensus_.commit_index());
}

}  // namespace holdfast::cluster
