#include "server/cluster/raft/consensus.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>
#include <variant>

#include "holdfast/check.h"

namespace holdfast::cluster {

Consensus::Consensus(const ConsensusOptions& options, RaftLog& log, VoteFile votes,
                     std::unique_ptr<RaftCore> core, uint64_t snapshot_index)
    : options_(options),
      log_(log),
      votes_(std::move(votes)),
      core_(std::move(core)),
      now_ms_(options.clock->MonotonicMs()),
      clock_(options.election_timeout_ms, now_ms_, options.seed),
      sender_(log, *options.network, options.window_bytes),
      snapshot_index_(snapshot_index),
      commit_index_(snapshot_index) {}

Result<std::unique_ptr<Consensus>> Consensus::Open(const ConsensusOptions& options, RaftLog& log,
                                                   VoteFile votes, uint64_t snapshot_index) {
  const auto timeout_ms = static_cast<uint32_t>(options.election_timeout_ms);
  auto core = HF_TRY(RaftCore::Create(
      {.id = options.id,
       .seed = static_cast<uint32_t>(options.seed),
       .election_timeout_ms = timeout_ms,
       .heartbeat_ms = timeout_ms / static_cast<uint32_t>(ElectionClock::kHeartbeatsPerTimeout)}));
  std::unique_ptr<Consensus> consensus(
      new Consensus(options, log, std::move(votes), std::move(core), snapshot_index));
  HF_TRY_STATUS(consensus->Start());
  return consensus;
}

Status Consensus::Start() {
  HF_CHECK(log_.synced_index() == log_.last_index());
  if (snapshot_index_ != 0) members_ = log_.MembersAt(log_.last_index());
  Vote vote = votes_.vote();
  // An installed snapshot may be of a term that the node has not heard of otherwise.
  if (const uint64_t newest = log_.TermOf(log_.last_index()); newest > vote.term)
    vote = {newest, 0};
  // libraft makes a single voter the leader without a new term. It could then give other contents
  // to entries that it had sent to a joining node but had not synced before it crashed.
  if (IsOnlyVoter()) vote = {vote.term + 1, id()};
  // Only an entry of a later term is beyond such an end, so this makes the leader begin one.
  if (lost_end_ && lost_end_->index == EntryId::kAnyIndex && vote.term <= lost_end_->term)
    vote = {lost_end_->term + 1, 0};
  core_->SetTime(clock_.raft_ms());
  return CarryOut(core_->Start(vote, log_, snapshot_index_, /*may_lead=*/!lost_end_));
}

bool Consensus::IsOnlyVoter() const {
  if (lost_end_) return false;  // The lost entries may have added voters.
  const Member* self = members_.members.Find(id());
  return self != nullptr && self->votes && members_.members.CountVoters() == 1;
}

void Consensus::ReadClock() {
  now_ms_ = options_.clock->MonotonicMs();
  clock_.Advance(now_ms_);
  core_->SetTime(clock_.raft_ms());
}

Status Consensus::Receive(NodeId from, AppendEntries append) {
  // libraft's own answer to an old term has an uninitialized index. This one only tells the term.
  if (append.term < term()) {
    options_.network->Send(from, AppendResult{.term = term()});
    return {};
  }
  if (append.term == term() && leads())
    return MakeError(ErrorCode::kCorruption, "another node claims to lead in this node's term");
  SkipEntriesOfSnapshot(append);
  // A leader of an older version does not limit the bytes in flight. It sends these entries again.
  if (HasSyncBacklog()) append.entries.clear();
  // libraft handles a members note correctly only as the first entry of a message.
  const auto is_note = [](const Entry& entry) {
    return KindOf(entry.payload) == EntryKind::kMembers;
  };
  while (append.entries.size() > 1) {
    const auto note = std::find_if(append.entries.begin() + 1, append.entries.end(), is_note);
    if (note == append.entries.end()) break;
    AppendEntries part{append.term,
                       append.previous_index,
                       append.previous_term,
                       append.commit_index,
                       {append.entries.begin(), note}};
    append.previous_index += part.entries.size();
    append.previous_term = part.entries.back().term;
    append.entries.erase(append.entries.begin(), note);
    HF_TRY_STATUS(ReceivePart(from, std::move(part)));
  }
  return ReceivePart(from, std::move(append));
}

// libraft rejects a message that begins before its snapshot. Those entries are committed, so the
// leader has the same ones, and the message can be read as if it began at the snapshot.
void Consensus::SkipEntriesOfSnapshot(AppendEntries& append) const {
  const bool only_keeps_alive = append.previous_index == 0 && append.entries.empty();
  if (append.previous_index >= snapshot_index_ || only_keeps_alive) return;
  const uint64_t known = std::min(snapshot_index_ - append.previous_index, append.entries.size());
  append.entries.erase(append.entries.begin(),
                       append.entries.begin() + static_cast<std::ptrdiff_t>(known));
  append.previous_index = snapshot_index_;
  append.previous_term = log_.TermOf(snapshot_index_);
}

Status Consensus::ReceivePart(NodeId from, AppendEntries part) {
  // A cluster begins with a checkpoint, so a node needs a snapshot before it can take entries.
  if (snapshot_index_ == 0) part.entries.clear();
  // A leader logs a members note only after the previous one is committed. libraft has to know
  // that, or it would go back too far if the new note were truncated.
  const uint64_t pending = core_->uncommitted_members_index();
  if (!part.entries.empty() && KindOf(part.entries[0].payload) == EntryKind::kMembers &&
      pending != 0 && pending <= part.previous_index &&
      log_.TermOf(part.previous_index) == part.previous_term)
    HF_TRY_STATUS(Commit(pending));
  const Message message(std::move(part));
  HF_TRY_STATUS(CarryOut(core_->Receive(from, message), std::get<AppendEntries>(message).entries));
  leader_ = from;
  clock_.CancelLeap();
  return {};
}

Status Consensus::Receive(NodeId from, const AppendResult& result) {
  if (!leads()) return {};
  // libraft never sends confirmed entries again in the same term, so this one has to end.
  if (result.term == term() && result.rejected_index != 0 &&
      result.last_index < core_->MatchIndex(from)) {
    return MakeError(ErrorCode::kUnavailable,
                     fmt::format("the member {:016x} has lost entries that it had confirmed; its "
                                 "log was damaged, or its directory is a copy or an older state",
                                 from));
  }
  return CarryOut(core_->Receive(from, result));
}

Status Consensus::Receive(NodeId from, RequestVote request) {
  // A request that disrupts the leader comes from a transfer, which has ended the leader's lease.
  if (clock_.Promised() && !request.disrupts_leader) return {};
  if (lost_end_ && EntryId{request.last_term, request.last_index} < *lost_end_) return {};
  // libraft would keep refusing votes until it misses the leader itself.
  if (leader_ == 0) request.disrupts_leader = true;
  const Vote before = votes_.vote();
  HF_TRY_STATUS(CarryOut(core_->Receive(from, request)));
  if (votes_.vote() != before && votes_.vote().voted_for == from) clock_.CancelLeap();
  return {};
}

// libraft reads a candidate's state here, whatever the node is.
Status Consensus::Receive(NodeId from, const VoteResult& result) {
  if (core_->state() != RaftState::kCandidate) return {};
  return CarryOut(core_->Receive(from, result));
}

Status Consensus::Receive(NodeId from, const TimeoutNow& order) {
  if (retired_ || lost_end_ || impairment_ == Impairment::kStalled || !IsLeader(from, order.term))
    return {};
  return CarryOut(core_->Receive(from, order));
}

Status Consensus::Receive(NodeId from, const CommitNotice& notice) {
  if (!IsLeader(from, notice.term)) return {};
  return Commit(std::min(notice.commit_index, core_->leader_match_index()));
}

// Messages without an index change nothing but libraft's timers. A follower's answer to its own
// such message keeps the leader's timer running in turn.
Status Consensus::KeepAlive(NodeId peer) {
  if (leads()) return CarryOut(core_->Receive(peer, AppendResult{.term = term()}));
  return peer == leader_ ? ReceivePart(peer, {.term = term()}) : Status{};
}

void Consensus::NoteLinkEnded(NodeId peer) {
  if (peer != leader_ || leads()) return;
  leader_ = 0;
  clock_.PlanLeap(std::ranges::count_if(members_.members.list, [&](const Member& member) {
    return member.votes && member.id < id() && member.id != peer;
  }));
}

Status Consensus::Advance() {
  if (const uint64_t synced = log_.synced_index(); synced > core_->persisted_index())
    HF_TRY_STATUS(CarryOut(core_->Persisted(synced)));
  if (!leads() && IsOnlyVoter())
    return MakeError(ErrorCode::kUnavailable, "the only voter has to begin a new term");
  // libraft never misses the leader of a node that does not know yet that it is a voter.
  if (!leads() && clock_.raft_ms() >= core_->timeout_ms()) leader_ = 0;
  if (leader_ != 0) had_leader_ms_ = clock_.raft_ms();
  if (!leads() && !MayCampaign()) return {};
  // A follower cannot campaign before it has synced its log.
  if (!leads() && core_->persisted_index() == log_.last_index()) {
    clock_.LeapIfDue(core_->timeout_ms());
    core_->SetTime(clock_.raft_ms());
  }
  return clock_.raft_ms() >= core_->timeout_ms() ? CarryOut(core_->Timeout()) : Status{};
}

// An impaired node must campaign in the end, because it may be the only one with all entries, and
// because all nodes may be impaired. Each level waits out the random timeouts of the one below.
bool Consensus::DefersToOthers() const {
  if (retired_ || impairment_ == Impairment::kNone) return retired_;
  const uint64_t timeouts = 2 * static_cast<uint64_t>(impairment_) - 1;
  return clock_.raft_ms() - had_leader_ms_ < timeouts * static_cast<uint64_t>(clock_.timeout_ms());
}

int64_t Consensus::NextAdvanceMs() const {
  int64_t wait_ms = clock_.heartbeat_ms();
  if (core_->timeout_ms() > clock_.raft_ms())
    wait_ms = std::min(wait_ms, static_cast<int64_t>(core_->timeout_ms() - clock_.raft_ms()));
  if (const auto leap_at_ms = clock_.leap_at_ms(); leap_at_ms && !lost_end_ && !DefersToOthers())
    wait_ms = std::clamp<int64_t>(*leap_at_ms - now_ms_, 1, wait_ms);
  return now_ms_ + wait_ms;
}

Status Consensus::NoteSnapshot(uint64_t index, uint64_t keep_from) {
  if (index <= snapshot_index_) return {};
  HF_CHECK(index <= commit_index_ && index <= log_.synced_index());
  snapshot_index_ = index;
  log_.DropBefore(std::min(index, keep_from));
  return CarryOut(core_->Snapshot(index, log_));
}

Status Consensus::DropLogBefore(uint64_t keep_from) {
  const uint64_t base_index = log_.base_index();
  HF_CHECK(base_index <= snapshot_index_ && snapshot_index_ <= commit_index_);
  log_.DropBefore(std::min(snapshot_index_, keep_from));
  return log_.base_index() == base_index ? Status{}
                                         : CarryOut(core_->Snapshot(snapshot_index_, log_));
}

Status Consensus::Submit(std::string payload) {
  const UnixMs now_ms = std::max<UnixMs>(options_.clock->NowMs(), 0);
  const Entry entry = MakeEntry(term(), now_ms, std::move(payload));
  return CarryOut(core_->Submit(entry), {&entry, 1});
}

Status Consensus::CarryOut(Result<CoreUpdate> update, std::span<const Entry> entries) {
  if (!update) return std::unexpected(std::move(update).error());
  const Vote vote = core_->vote();
  HF_CHECK(vote.term >= term());
  if (vote.term != term() || (core_->state() != RaftState::kFollower) || leader_ == id())
    leader_ = leads() ? id() : 0;
  HF_CHECK(!leads() || !lost_end_);  // C11
  if (leads()) clock_.CancelLeap();
  if (vote != votes_.vote()) HF_TRY_STATUS(votes_.Store(vote));
  StoreEntries(*update, entries);
  SendMessages(*update);
  return Commit(core_->commit_index());
}

void Consensus::StoreEntries(const CoreUpdate& update, std::span<const Entry> entries) {
  if (update.first_index == 0) return;
  HF_CHECK(update.first_index > commit_index_ && update.first_index <= log_.last_index() + 1);
  HF_CHECK(update.entry_count <= entries.size());
  bool members_change = update.first_index <= members_.index;
  if (update.first_index <= log_.last_index()) log_.TruncateFrom(update.first_index);
  if (update.adds_barrier) {
    log_.Append(MakeEntry(term(), std::max<UnixMs>(options_.clock->NowMs(), 0),
                          std::string(BarrierNote())));
  }
  for (const Entry& entry : entries.last(update.entry_count)) {
    members_change = members_change || KindOf(entry.payload) == EntryKind::kMembers;
    log_.Append(entry);
  }
  HF_CHECK(log_.TermOf(log_.last_index()) <= term());
  if (members_change) members_ = log_.MembersAt(log_.last_index());
}

void Consensus::SendMessages(CoreUpdate& update) {
  for (auto& [to, content] : update.messages) {
    if (const auto* range = std::get_if<EntryRange>(&content)) {
      sender_.Add(to, *range);
    } else if (const auto* message = std::get_if<Message>(&content)) {
      options_.network->Send(to, *message);
    } else {
      OfferSnapshot(to);
    }
  }
  // A range of one term must not be sent in a later one, when the log may have other entries.
  if (!leads()) static_cast<void>(SendEntries());
}

void Consensus::OfferSnapshot(NodeId to) {
  HF_CHECK(log_.base_index() <= snapshot_index_);
  const LogPoint snapshot{snapshot_index_, log_.TermOf(snapshot_index_),
                          log_.MembersAt(snapshot_index_).members};
  options_.network->Send(to, SnapshotOffer{term(), LastIndexWithoutTerm(log_), snapshot});
}

Status Consensus::Commit(uint64_t index) {
  HF_CHECK(index <= log_.last_index());
  commit_index_ = std::max(commit_index_, index);
  const uint64_t pending = core_->uncommitted_members_index();
  if (pending == 0 || pending > commit_index_) return {};
  HF_CHECK(pending == members_.index);
  return CarryOut(core_->CommitMembers(members_.members));
}

}  // namespace holdfast::cluster
