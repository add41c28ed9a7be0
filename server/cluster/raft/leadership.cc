#include "server/cluster/raft/leadership.h"

#include <algorithm>
#include <string>
#include <utility>

#include "holdfast/check.h"
#include "server/cluster/raft/initial_voters.h"
#include "server/cluster/raft/member_changes.h"

namespace holdfast::cluster {
namespace {

// Under load, followers learn of a commit with the next entry. Otherwise they are told after this.
constexpr int64_t kNoticeDelayMs = 2;
// Nodes with the same `max-disk` reach it at slightly different times. So a leader that has reached
// it waits for this many election timeouts to see whether the others follow.
constexpr int64_t kDiskLimitPatience = 3;
// A node with this much room for data has not shortened its log to less than kLiveLagBytes.
constexpr uint64_t kAmpleRoomBytes = uint64_t{128} << 20;

}  // namespace

Leadership::Leadership(Consensus& consensus, Network& network, SettingsExchange& settings)
    : consensus_(consensus),
      network_(network),
      settings_(settings),
      term_(consensus.term()),
      elected_ms_(consensus.now_ms()),
      rounds_(consensus, network),
      roster_(consensus) {
  HF_CHECK(consensus.leads());
  roster_.Sample();
}

Status Leadership::Turn(StoreRole* store) {
  HF_CHECK(consensus_.leads() && consensus_.term() == term_);
  const RaftLog& log = consensus_.log();
  if (barrier_index_ == 0) {
    // libraft logs a barrier by itself only if the log has an uncommitted tail.
    if (log.TermOf(log.last_index()) != term_)
      HF_TRY_STATUS(consensus_.Submit(std::string(BarrierNote())));
    barrier_index_ = log.last_index();
    HF_CHECK(log.TermOf(barrier_index_) == term_);
  }
  roster_.Sample();
  rounds_.Repeat();
  collects_until_ms_.reset();
  if (store != nullptr && store->LeadsIn(term_)) {
    HF_TRY_STATUS(ServeStore(*store));
  } else if (const MembersEntry& note = consensus_.members(); IsForming(note.members)) {
    const auto has_stored = [&](NodeId id) {
      return id == consensus_.id() || consensus_.core().MatchIndex(id) >= note.index;
    };
    HF_TRY_STATUS(Change(PlanEndOfForming(note.members, has_stored)));
    elected_ms_ = consensus_.now_ms();  // The store could not have begun to lead before now.
  } else if (consensus_.now_ms() - elected_ms_ > consensus_.clock().timeout_ms()) {
    // The store is still loading, and another node may be able to serve at once.
    const NodeId successor = BestSuccessor();
    if (roster_.Of(successor).report.applied_index >= barrier_index_)
      BeginHandOver(successor, /*forced=*/false);
  }
  StepAsideIfImpaired();
  return ContinueHandOver(store);
}

// A leader that cannot serve steps aside. It does so only for a strictly healthier node, so the
// leadership comes to rest if all nodes have the same problem.
void Leadership::StepAsideIfImpaired() {
  const Impairment own = consensus_.impairment();
  const NodeId successor = own == Impairment::kNone ? 0 : BestSuccessor();
  if (successor == 0 || ImpairmentOf(successor) >= own) return successor_since_ms_.reset();
  HF_CHECK(successor != consensus_.id());
  if (!successor_since_ms_) successor_since_ms_ = consensus_.now_ms();
  const int64_t waited_ms = consensus_.now_ms() - *successor_since_ms_;
  const bool urgent = own > Impairment::kAtDiskLimit;
  int64_t patience_ms = kDiskLimitPatience * consensus_.clock().timeout_ms();
  // The successor may have made its room by dropping entries that another member still needs.
  if (roster_.Of(successor).condition.data_room < kAmpleRoomBytes &&
      consensus_.log().BytesAfter(roster_.LeastIndexOfLiveMembers()) > kLagBytes)
    patience_ms = std::max(patience_ms, kLagPatienceMs);
  if (urgent || waited_ms >= patience_ms) BeginHandOver(successor, /*forced=*/urgent);
}

// The next store must not lead before it has applied all that this one has submitted.
void Leadership::ForgetStore() {
  if (framer_) barrier_index_ = consensus_.log().last_index();
  framer_.reset();
}

Status Leadership::ServeStore(StoreRole& store) {
  HF_CHECK(consensus_.commit_index() >= barrier_index_);
  ReplicatedLog& log = store.log();
  if (!framer_) framer_.emplace(consensus_, rounds_, log).HoldFor(settings_);
  HF_TRY_STATUS(framer_->Turn());
  collects_until_ms_ = framer_->collects_until_ms();
  // Followers can commit without this node, whose unsynced entries would then pile up.
  log.UpdateAdmission(roster_.MajorityLags() || consensus_.HasSyncBacklog());
  if (!hands_over()) store.SetLeaseEnd(rounds_.lease_end_ms());
  store.SetFreshAt(consensus_.now_ms());
  if (const auto synced = framer_->PositionOf(consensus_.log().synced_index()))
    log.SetSynced(*synced);
  positions_.clear();
  for (const Member& member : consensus_.members().members.list) {
    if (member.id == consensus_.id() || !network_.Connected(member.id)) continue;
    if (const auto stored = framer_->PositionOf(consensus_.core().MatchIndex(member.id)))
      positions_.push_back(*stored);
  }
  store.SetReplicaPositions(positions_);
  return {};
}

// libraft stops pipelining to a follower that it has not heard since its previous timeout, which
// may have been a moment ago. The next write would then wait for a heartbeat.
Status Leadership::KeepFollowersAlive() {
  if (consensus_.clock().raft_ms() < consensus_.core().timeout_ms()) return {};
  for (const Member& member : consensus_.members().members.list) {
    if (member.id != consensus_.id() &&
        roster_.HeardWithin(member.id, 2 * consensus_.clock().heartbeat_ms()))
      HF_TRY_STATUS(consensus_.KeepAlive(member.id));
  }
  return {};
}

void Leadership::SendNotices() {
  const uint64_t commit_index = consensus_.commit_index();
  const int64_t since_ms = consensus_.now_ms() - noticed_ms_;
  const bool periodic = since_ms >= consensus_.clock().timeout_ms();
  if (!periodic && (commit_index == noticed_index_ || since_ms < kNoticeDelayMs)) return;
  // The next entry is already on its way, and another notice will follow its commit.
  if (!periodic && (commit_index < consensus_.log().last_index() || collects_until_ms_)) return;
  noticed_index_ = commit_index;
  noticed_ms_ = consensus_.now_ms();
  const CommitNotice notice{term_, commit_index, roster_.LeastStoredIndex()};
  for (const Member& member : consensus_.members().members.list) {
    if (member.id != consensus_.id() && network_.Connected(member.id) &&
        network_.QueuedBytes(member.id) < EntrySender::kFullLinkBytes)
      network_.Send(member.id, notice);
  }
}

int64_t Leadership::NextTurnMs() const {
  if (collects_until_ms_) return *collects_until_ms_;
  const bool needs_notice = consensus_.commit_index() != noticed_index_ &&
                            consensus_.commit_index() == consensus_.log().last_index();
  return needs_notice ? noticed_ms_ + kNoticeDelayMs : INT64_MAX;
}

// A change is safe only after an entry of the leader's own term has been committed.
bool Leadership::MayChangeMembers() const {
  const uint64_t needed = std::max(barrier_index_, consensus_.members().index);
  return barrier_index_ != 0 && consensus_.commit_index() >= needed && !hands_over() &&
         !consensus_.core().transferring();
}

Status Leadership::Change(const std::optional<Members>& members) {
  if (!members || !MayChangeMembers()) return {};
  HF_CHECK(members->CountVoters() > 0 && members->Find(consensus_.id()) != nullptr);
  return consensus_.Submit(FormatMembersNote(*members));
}

Status Leadership::Receive(const JoinRequest& request) {
  if (request.replaces == consensus_.id()) {
    const Member* member = consensus_.members().members.Find(request.id);
    if (member != nullptr && member->votes) Leave();
  }
  const Result<std::optional<Members>> planned = PlanJoin(consensus_, roster_, request);
  if (planned) return Change(*planned);
  network_.Send(request.id, Refusal{planned.error().message});
  return {};
}

Status Leadership::Receive(const RemoveRequest& request) {
  if (request.id == consensus_.id()) Leave();
  return Change(PlanRemoval(consensus_, roster_, request.id));
}

void Leadership::Receive(const TransferRequest& request, bool forced) {
  const NodeId to = request.id != 0 ? request.id : BestSuccessor();
  if (MayLead(to)) BeginHandOver(to, forced);
}

void Leadership::Leave() { BeginHandOver(BestSuccessor(), /*forced=*/false); }

void Leadership::BeginHandOver(NodeId to, bool forced) {
  const int64_t now_ms = consensus_.now_ms();
  if (hands_over() || now_ms < next_hand_over_ms_) return;
  const Member* member = consensus_.members().members.Find(to);
  if (member == nullptr || !member->votes || to == consensus_.id() || !network_.Connected(to) ||
      !roster_.HasCaughtUp(to) || ImpairmentOf(to) == Impairment::kStalled)
    return;
  const int64_t timeout_ms = consensus_.clock().timeout_ms();
  hand_over_ = {.to = to,
                .until_ms = now_ms + 2 * timeout_ms,
                .forced_from_ms = forced ? now_ms + timeout_ms : INT64_MAX};
}

NodeId Leadership::BestSuccessor() const {
  const auto merit = [this](NodeId id) {
    return std::pair(-static_cast<int>(ImpairmentOf(id)), roster_.Of(id).report.applied_index);
  };
  NodeId best = 0;
  for (const Member& member : consensus_.members().members.list) {
    if (!member.votes || member.id == consensus_.id() || !network_.Connected(member.id) ||
        !roster_.HasCaughtUp(member.id))
      continue;
    if (best == 0 || merit(member.id) > merit(best)) best = member.id;
  }
  return best;
}

// The store is paused first, and the transfer begins when everything is committed and the successor
// has all of it. So no command fails, and the store does not have to be reopened. If a forced
// transfer leaves commands behind, the StoreRole discards the store as after any lost election.
Status Leadership::ContinueHandOver(const StoreRole* store) {
  if (!hand_over_ || consensus_.core().transferring()) return {};
  if (hand_over_->ordered || consensus_.now_ms() >= hand_over_->until_ms) {
    hand_over_.reset();
    next_hand_over_ms_ = consensus_.now_ms() + consensus_.clock().timeout_ms();
    return {};
  }
  const uint64_t last_index = consensus_.log().last_index();
  const bool waits_for_store =
      store != nullptr && !store->IsQuiet() && consensus_.now_ms() < hand_over_->forced_from_ms;
  if (waits_for_store || consensus_.commit_index() < last_index ||
      consensus_.core().MatchIndex(hand_over_->to) < last_index)
    return {};
  HF_CHECK(hand_over_->to != consensus_.id());
  rounds_.EndLeases();
  hand_over_->ordered = true;
  return consensus_.Transfer(hand_over_->to);
}

}  // namespace holdfast::cluster
