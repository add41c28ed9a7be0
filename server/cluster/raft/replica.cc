#include "server/cluster/raft/replica.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "holdfast/check.h"
#include "server/cluster/raft/initial_voters.h"

namespace holdfast::cluster {
namespace {

// No log from before the snapshot is kept unless twice this much would be free without it.
constexpr uint64_t kSpaceReserveBytes = uint64_t{32} << 20;
// A log that has less room than this is freed by a snapshot.
constexpr uint64_t kLowLogRoomBytes = uint64_t{2} << 20;

// Returns the first entry that fits into `most_bytes` of log before `index`.
uint64_t FirstRetained(const RaftLog& log, uint64_t index, uint64_t most_bytes) {
  uint64_t low = log.base_index();
  uint64_t high = index;
  while (low < high) {
    const uint64_t middle = low + (high - low) / 2;
    if (log.BytesBetween(middle, index) > most_bytes) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return low;
}

// It lowers `snapshot_index` if the salvaged log does not reach that entry.
Result<std::unique_ptr<RaftLog>> OpenOrSalvageLog(const ReplicaOptions& options,
                                                  uint64_t& snapshot_index) {
  if (!options.salvage || snapshot_index == 0) return RaftLog::Open(options.log, snapshot_index);
  // Opening the log would take damage at its very end for an interrupted write.
  Error damage{ErrorCode::kCorruption,
               "an entry in " + options.log.directory +
                   " cannot be read; replace this node with `holdfast-server cluster replace`"};
  if (!options.salvage->known_end) {
    auto log = RaftLog::Open(options.log, snapshot_index);
    if (log || log.error().code != ErrorCode::kCorruption) return log;
    damage = std::move(log).error();
  }
  const auto salvaged = HF_TRY(SalvageRaftLog(options.log, snapshot_index, *options.salvage));
  if (!salvaged) {
    damage.message += "; if there is no other node, run `aof-check` on this node's directory";
    return std::unexpected(std::move(damage));
  }
  if (!salvaged->set_aside_in.empty())
    options.host->NoteSalvagedLog(damage, salvaged->set_aside_in);
  HF_CHECK(salvaged->snapshot_index <= snapshot_index);
  snapshot_index = salvaged->snapshot_index;
  return RaftLog::Open(options.log, snapshot_index);
}

}  // namespace

Replica::Replica(ReplicaOptions options, std::shared_ptr<RaftLog> log,
                 std::unique_ptr<Consensus> consensus)
    : options_(std::move(options)),
      log_(std::move(log)),
      consensus_(std::move(consensus)),
      requests_(*consensus_) {
  FollowLeadership();
}

Replica::~Replica() {
  if (store_ == nullptr) return;
  store_->log().SetDurableIndex(0, log_->sync_times());
  store_->Publish({});
  store_->log().SetSpaceVerdict({});
}

Result<std::unique_ptr<Replica>> Replica::Open(const ReplicaOptions& options,
                                               uint64_t snapshot_index) {
  // The errors of the vote file and of the log say how to replace the node.
  const auto noted = [&options](auto result) {
    if (!result && options.failures != nullptr)
      options.failures->Note(result.error(), FailureCause::kDamageWithAdvice);
    return result;
  };
  VoteFile votes = HF_TRY(noted(VoteFile::Open(*options.log.file_system, options.log.directory)));
  std::shared_ptr<RaftLog> log = HF_TRY(noted(OpenOrSalvageLog(options, snapshot_index)));
  const std::optional<EntryId> lost_end = HF_TRY(ReadLostEnd(options.log));
  auto consensus = HF_TRY(Consensus::Open(
      {.id = options.id,
       .clock = options.clock,
       .network = options.network,
       .election_timeout_ms = options.config->Integer("cluster-election-timeout-ms"),
       .seed = options.log.random->NextRandom(),
       .window_bytes = options.window_bytes,
       .lost_end = lost_end},
      *log, std::move(votes), snapshot_index));
  return std::unique_ptr<Replica>(new Replica(options, std::move(log), std::move(consensus)));
}

void Replica::SetStore(std::shared_ptr<StoreRole> store) {
  // The old store's last snapshot must be known before the log can be offered to anyone.
  Handle([this] { return NoteSnapshot(); });
  if (leadership_) leadership_->ForgetStore();
  catch_up_.ForgetStore();
  store_ = std::move(store);
  settings_.SetStore(store_ != nullptr ? &store_->settings() : nullptr);
}

void Replica::Handle(const std::function<Status()>& event) {
  if (!failure_) return;
  consensus_->ReadClock();
  consensus_->SetImpairment(options_.host->health().impairment);
  requests_.DropFinished();
  failure_ = event();
  FollowLeadership();
}

void Replica::FollowLeadership() {
  const bool leads = failure_ && consensus_->leads();
  if (leadership_ && (!leads || leadership_->term() != consensus_->term())) {
    leadership_.reset();
    InformStore();
  }
  if (leads && !leadership_) leadership_.emplace(*consensus_, *options_.network, settings_);
}

void Replica::Receive(NodeId from, Message message) {
  Handle([&]() -> Status {
    if (from == options_.id || RefuseIfRemoved(from) || RefuseIfOutdated(from)) return {};
    catch_up_.Observe(from, message);
    settings_.Observe(from, message);
    return Dispatch(from, std::move(message));
  });
}

// The leader sends nothing to a node once it is removed, so this is how that node finds out.
bool Replica::RefuseIfRemoved(NodeId from) {
  const MembersEntry& note = consensus_->members();
  if (!note.members.WasRemoved(from) || note.index > consensus_->commit_index()) return false;
  options_.network->Send(from, Refusal{"this node has been removed from the cluster"});
  return true;
}

// The link of a node that was about to join may be older than the upgrade.
bool Replica::RefuseIfOutdated(NodeId from) {
  const uint32_t level = settings_.committed().level;
  if (level == commands::kFirstLevel) return false;
  const uint32_t supported = options_.network->NewestLevelOf(from);
  if (supported == 0 || supported >= level) return false;
  options_.network->Send(from, Refusal{"the cluster has a higher level: upgrade this node"});
  return true;
}

Status Replica::Dispatch(NodeId from, Message message) {
  const auto note_contact = [&](uint64_t term, uint64_t commit_index) {
    if (!awaited_ && consensus_->IsLeader(from, term) && commit_index != 0)
      awaited_ = {consensus_->now_ms(), commit_index};
  };
  if (auto* append = std::get_if<AppendEntries>(&message)) {
    const uint64_t term = append->term;
    const uint64_t commit_index = append->commit_index;
    DropEntriesWithoutRoom(*append);
    PaceEntries(*append);
    HF_TRY_STATUS(consensus_->Receive(from, std::move(*append)));
    note_contact(term, commit_index);
  } else if (const auto* result = std::get_if<AppendResult>(&message)) {
    if (leadership_ && result->term == leadership_->term()) {
      // A follower whose disk hangs still answers. That must not keep a leader in office that can
      // commit nothing.
      const uint64_t matched = consensus_->core().MatchIndex(from);
      if (leadership_->roster().Of(from).condition.impairment == Impairment::kStalled &&
          result->rejected_index == 0 && result->last_index <= matched &&
          matched < log_->last_index())
        return {};
      leadership_->roster().NoteHeard(from);
    }
    return consensus_->Receive(from, *result);
  } else if (const auto* notice = std::get_if<CommitNotice>(&message)) {
    if (consensus_->IsLeader(from, notice->term)) least_stored_index_ = notice->least_stored_index;
    return consensus_->Receive(from, *notice);
  } else if (const auto* request = std::get_if<RequestVote>(&message)) {
    return consensus_->Receive(from, *request);
  } else if (const auto* vote = std::get_if<VoteResult>(&message)) {
    return consensus_->Receive(from, *vote);
  } else if (const auto* order = std::get_if<TimeoutNow>(&message)) {
    return consensus_->Receive(from, *order);
  } else if (const auto* probe = std::get_if<Probe>(&message)) {
    Answer(from, *probe);
  } else if (const auto* answer = std::get_if<ProbeResult>(&message)) {
    if (leadership_) leadership_->rounds().Receive(from, *answer);
  } else if (const auto* report = std::get_if<FollowerReport>(&message)) {
    Answer(from, *report);
  } else if (const auto* offer = std::get_if<SnapshotOffer>(&message)) {
    return Answer(from, *offer);
  } else if (auto* refusal = std::get_if<Refusal>(&message)) {
    refusal_ = std::move(refusal->reason);
    refused_by_ = from;
    refused_ms_ = consensus_->now_ms();
  } else if (auto* summary = std::get_if<SettingsSummary>(&message)) {
    comparison_.Receive(from, std::move(*summary));
  } else if (!std::holds_alternative<SettingsNotice>(message) &&
             !std::holds_alternative<SettingsReceipt>(message)) {
    return PassToLeader(from, message);
  }
  return {};
}

// A write that fails would close the log, and the store could then take no snapshot to free it. The
// leader sends the dropped entries again.
void Replica::DropEntriesWithoutRoom(AppendEntries& append) {
  constexpr uint64_t kFrameHeaderBytes = 100;
  if (append.entries.empty()) return;
  const uint64_t room = options_.host->LogRoom();
  if (room == UINT64_MAX) return log_full_since_ms_.reset();
  uint64_t bytes = log_->BytesAfter(log_->synced_index());
  size_t taken = 0;
  for (const Entry& entry : append.entries) {
    if (log_->TermOf(append.previous_index + taken + 1) != entry.term)
      bytes += entry.payload.size() + kFrameHeaderBytes;
    if (bytes > room) break;
    ++taken;
  }
  const bool all_fit = taken == append.entries.size();
  if (all_fit || append.previous_index + taken > log_->last_index()) {
    // An entry that does not follow the log will be rejected, so it shows nothing.
    if (append.previous_index <= log_->last_index()) log_full_since_ms_.reset();
  } else if (!log_full_since_ms_) {
    log_full_since_ms_ = consensus_->now_ms();
  }
  append.entries.resize(taken);
}

void Replica::PaceEntries(AppendEntries& append) {
  if (pacer_.Limit(append, options_.host->health().entry_room,
                   {.now_ms = consensus_->now_ms(),
                    .snapshot_index = consensus_->snapshot_index(),
                    .applied_index = AppliedIndex(),
                    .commit_index = consensus_->commit_index()}))
    options_.host->RequestSnapshot();
}

bool Replica::LogStaysFull() const {
  return log_full_since_ms_ && consensus_->now_ms() - *log_full_since_ms_ >= kFullLogPatienceMs;
}

// A node that is still in the leader's term has not voted for a successor.
void Replica::Answer(NodeId from, const Probe& probe) {
  if (probe.term != consensus_->term()) return;
  ElectionClock& clock = consensus_->clock();
  // A promise delays a failover, so a node makes one only if leases are wanted.
  const bool promises = consensus_->leader() == from &&
                        options_.config->Enum<config::ReadConsistency>("read-consistency") ==
                            config::ReadConsistency::kLease;
  if (promises) clock.Promise();
  const auto promised_ms = static_cast<uint64_t>(promises ? clock.timeout_ms() : 0);
  options_.network->Send(from, ProbeResult{probe.term, probe.round, promised_ms});
}

// Every leader has the committed entries, so the follower can say how far their logs are equal.
// That is also how a leader learns that a snapshot has been installed.
Status Replica::Answer(NodeId from, const SnapshotOffer& offer) {
  if (!consensus_->IsLeader(from, offer.term)) return {};
  const uint64_t stored = std::min(consensus_->commit_index(), log_->synced_index());
  options_.network->Send(from, AppendResult{.term = offer.term, .last_index = stored});
  const bool repairs = options_.host->health().wants_snapshot;
  if (repairs) offered_index_ = offer.snapshot.index;
  if (stored > offer.log_base_index || stored >= offer.snapshot.index) {
    // The node keeps its log, so that it forgets no entry that it has acknowledged.
    if (repairs && offer.snapshot.index >= log_->base_index())
      options_.host->FetchSnapshot(from, offer.snapshot);
    return {};
  }
  options_.host->FetchSnapshot(from, offer.snapshot);
  // The snapshot needs space, and the old log of a node that is this far behind helps nobody.
  return consensus_->DropLogBefore(consensus_->snapshot_index());
}

// A leader whose own checkpoint is damaged has nothing to offer.
void Replica::Answer(NodeId from, const FollowerReport& report) {
  if (!leadership_) return;
  leadership_->roster().Receive(from, report);
  if (const std::optional<uint64_t> sent = options_.host->OldestSentIndex())
    leadership_->roster().NoteSentSnapshot(from, *sent);
  const FollowerCondition condition = leadership_->roster().Of(from).condition;
  if (!condition.wants_snapshot || options_.host->health().wants_snapshot) return;
  consensus_->OfferSnapshot(from);
  if (condition.wants_newer_snapshot) options_.host->RequestSnapshot();
}

// A request travels at most two hops: from a joining node to a member, and from there on.
Status Replica::PassToLeader(NodeId from, const Message& request) {
  const auto* join = std::get_if<JoinRequest>(&request);
  if (!leadership_) {
    const bool first_hop = from == options_.id || (join != nullptr && join->id == from);
    if (first_hop && consensus_->leader() != 0)
      options_.network->Send(consensus_->leader(), request);
    return {};
  }
  if (join != nullptr) return leadership_->Receive(*join);
  if (const auto* removal = std::get_if<RemoveRequest>(&request))
    return leadership_->Receive(*removal);
  if (const auto* transfer = std::get_if<TransferRequest>(&request)) {
    leadership_->Receive(*transfer, from == options_.id
                                        ? requests_.forces_transfer()
                                        : leadership_->roster().Of(from).condition.forces_transfer);
  }
  return {};
}

void Replica::NotePartialMessage(NodeId from) {
  Handle([&] { return consensus_->KeepAlive(from); });
}

void Replica::NoteLinkEnded(NodeId from) {
  Handle([&]() -> Status {
    consensus_->NoteLinkEnded(from);
    return {};
  });
}

void Replica::Retire() {
  retired_ = true;
  consensus_->Retire();
}

Status Replica::Turn() {
  Handle([this] { return RunTurn(); });
  InformStore();
  return failure_;
}

Status Replica::RunTurn() {
  if (std::optional<Error> damage = log_->damage()) return std::unexpected(*std::move(damage));
  HF_TRY_STATUS(EndLossIfRegained());
  // A follower that returns must hear of new settings before it learns who leads.
  settings_.Advance();
  comparison_.Advance(store_ != nullptr ? &store_->settings() : nullptr,
                      settings_.committed().level);
  if (leadership_) HF_TRY_STATUS(leadership_->KeepFollowersAlive());
  HF_TRY_STATUS(consensus_->Advance());
  FollowLeadership();
  HF_TRY_STATUS(NoteSnapshot());
  HF_TRY_STATUS(TrimLog());
  HF_TRY_STATUS(TalkToLeader());
  catch_up_.Turn(store_.get());
  if (!leadership_) return {};
  if (retired_) leadership_->Leave();
  InformStore();  // A hand-over has to pause the store before it looks whether that is quiet.
  HF_TRY_STATUS(leadership_->Turn(store_.get()));
  if (store_ != nullptr)
    store_->log().SetSpaceVerdict(leadership_->disk_space().Judge(options_.host->LogRoom()));
  HF_TRY_STATUS(consensus_->SendEntries());
  leadership_->SendNotices();
  return {};
}

// A log that is at least as high as the lost one has all of its committed entries.
Status Replica::EndLossIfRegained() {
  const std::optional<EntryId>& lost_end = consensus_->lost_end();
  if (!lost_end || SyncedEnd(*log_) < *lost_end) return {};
  HF_TRY_STATUS(ForgetLostEnd(options_.log));
  consensus_->ForgetLostEnd();
  return {};
}

// Once in a heartbeat, a node reports its progress and repeats what it wants of the leader.
Status Replica::TalkToLeader() {
  const int64_t now_ms = consensus_->now_ms();
  if (reported_ms_ > now_ms - consensus_->clock().heartbeat_ms() && !requests_.due()) return {};
  reported_ms_ = now_ms;
  const NodeId leader = consensus_->leader();
  const Health& health = options_.host->health();
  const bool wants_snapshot = health.wants_snapshot;
  if (!wants_snapshot || leadership_) offered_index_.reset();
  if (leadership_) log_full_since_ms_.reset();
  if (leader != 0 && !leadership_) {
    FollowerReport report{.term = consensus_->term(),
                          .applied_index = retired_ ? 0 : AppliedIndex()};
    options_.host->FillReport(report);
    AddCondition(report,
                 {.impairment = LogStaysFull() ? Impairment::kStalled : consensus_->impairment(),
                  .forces_transfer = requests_.forces_transfer(),
                  .wants_snapshot = wants_snapshot,
                  .wants_newer_snapshot = offered_index_.value_or(UINT64_MAX) < log_->base_index(),
                  .data_room = health.data_room,
                  .disk_is_full = health.disk_is_full || LogStaysFull()});
    options_.network->Send(leader, report);
  }
  for (const Message& request : requests_.Take()) HF_TRY_STATUS(PassToLeader(options_.id, request));
  const JoinRequest join = options_.host->OwnJoinRequest();
  const Members& members = consensus_->members().members;
  const Member* self = members.Find(options_.id);
  if (self != nullptr && self->votes && self->address == join.address &&
      members.Find(join.replaces) == nullptr)
    return {};
  if (leader != 0) return PassToLeader(options_.id, join);
  for (const NodeId seed : options_.host->SeedIds()) options_.network->Send(seed, join);
  for (const Member& member : members.list) {
    if (member.id != options_.id) options_.network->Send(member.id, join);
  }
  return {};
}

Status Replica::NoteSnapshot() {
  const uint64_t index = store_ != nullptr ? store_->log().snapshot_index() : 0;
  // After this replica was opened again, it first has to learn that the entry is committed.
  if (index <= consensus_->snapshot_index() ||
      index > std::min(consensus_->commit_index(), log_->synced_index()))
    return {};
  const uint64_t needed =
      std::min(LeastStoredIndex(), options_.host->OldestCheckpointIndex().value_or(index));
  return consensus_->NoteSnapshot(index, FirstKeptIndex(index, needed));
}

// The free space, the configuration and the oldest checkpoint also change between snapshots.
Status Replica::TrimLog() {
  if (trimmed_ms_ > consensus_->now_ms() - consensus_->clock().heartbeat_ms()) return {};
  trimmed_ms_ = consensus_->now_ms();
  // Only whole segments are freed, so they get smaller as the disk fills.
  constexpr uint64_t kLeastSegmentBytes = uint64_t{256} << 10;
  constexpr uint64_t kSegmentsInFreeSpace = 8;
  log_->LimitSegments(
      std::max(options_.host->health().free_bytes / kSegmentsInFreeSpace, kLeastSegmentBytes));
  if ((log_full_since_ms_ || options_.host->LogRoom() < kLowLogRoomBytes) &&
      AppliedIndex() > consensus_->snapshot_index())
    options_.host->RequestSnapshot();
  const uint64_t needed =
      std::min(options_.host->OldestCheckpointIndex().value_or(0), LeastStoredIndex());
  return consensus_->DropLogBefore(FirstKeptIndex(consensus_->snapshot_index(), needed));
}

// The log before a snapshot stays for restores and for members that are behind, up to a limit. It
// stays beyond that limit from the time a member begins to fetch an older snapshot until it has
// caught up, which it would otherwise never do, and while this node is fetching one. But it never
// takes more space than it leaves free.
uint64_t Replica::FirstKeptIndex(uint64_t snapshot_index, uint64_t needed) const {
  const auto most_bytes = static_cast<uint64_t>(options_.config->Integer("cluster-log-retention"));
  const uint64_t retained = std::max(needed, FirstRetained(*log_, snapshot_index, most_bytes));
  const uint64_t wanted =
      std::min({retained, options_.host->OldestSentIndex().value_or(retained),
                leadership_ ? leadership_->roster().LeastIndexAfterTransfers() : retained,
                offered_index_.value_or(retained)});
  const uint64_t old_bytes = log_->BytesBetween(0, snapshot_index);
  const uint64_t half = options_.host->health().free_bytes / 2 + old_bytes / 2;
  const uint64_t room = half - std::min(half, kSpaceReserveBytes);
  uint64_t for_lag = std::max(LeastStoredIndex(), FirstRetained(*log_, snapshot_index, kLagBytes));
  if (leadership_) {
    for_lag = std::min(for_lag, std::max(leadership_->roster().LeastIndexOfLiveMembers(),
                                         FirstRetained(*log_, snapshot_index, kLiveLagBytes)));
  }
  return std::max(wanted, std::min(for_lag, FirstRetained(*log_, snapshot_index, room)));
}

uint64_t Replica::LeastStoredIndex() const {
  return leadership_ ? leadership_->roster().LeastStoredIndex() : least_stored_index_;
}

uint64_t Replica::AppliedIndex() const {
  if (store_ == nullptr || store_->phase() == StoreRole::Phase::kDiscarded) return 0;
  if (leadership_ && store_->LeadsIn(leadership_->term())) return consensus_->commit_index();
  return store_->log().reached_index();
}

void Replica::InformStore() {
  if (store_ == nullptr) return;
  const uint64_t commit_index = consensus_->commit_index();
  RaftStatus status{.log = log_, .commit_index = commit_index};
  const bool is_forming = IsForming(consensus_->members().members);
  if (leadership_ && leadership_->barrier_index() != 0 && !is_forming) {
    status.leader_term = leadership_->term();
    status.barrier_index = leadership_->barrier_index();
    status.hands_over = leadership_->hands_over();
  }
  store_->Publish(status);
  store_->log().SetDurableIndex(std::min(commit_index, log_->synced_index()), log_->sync_times());
  if (!leadership_) {
    store_->log().WakeFrom(0);
    store_->log().UpdateAdmission(/*throttled=*/false);
    store_->log().SetSpaceVerdict({});
  }
  if (is_forming) awaited_.reset();
  if (awaited_ && store_->log().reached_index() >= awaited_->index)
    store_->SetFreshAt(std::exchange(awaited_, std::nullopt)->time_ms);
}

int64_t Replica::NextTurnMs() const {
  const int64_t next_ms = consensus_->NextAdvanceMs();
  return leadership_ ? std::min(next_ms, leadership_->NextTurnMs()) : next_ms;
}

bool Replica::CannotRead(NodeId follower, CheckpointGeneration generation) const {
  return leadership_ &&
         leadership_->roster().Of(follower).condition.checkpoint_generation < generation;
}

void Replica::Describe(commands::ClusterView& view) const {
  const Members& members = consensus_->members().members;
  view.first_slot = members.first_slot;
  view.last_slot = members.last_slot;
  view.leader_id = consensus_->leader();
  view.term = consensus_->term();
  view.first_index = log_->base_index();
  view.last_index = log_->last_index();
  view.last_term = log_->TermOf(view.last_index);
  view.commit_index = consensus_->commit_index();
  view.applied_index = AppliedIndex();
  view.log_bytes = log_->BytesAfter(0);
  const bool refused = refused_ms_ > consensus_->now_ms() - 4 * consensus_->clock().timeout_ms();
  const bool matters = view.leader_id == 0 || view.leader_id == refused_by_;
  view.problem = refused && matters ? refusal_ : std::string();
  if (view.problem.empty() && CountMissingVoters(members) != 0)
    view.problem = kMissingVotersProblem;
  if (LogStaysFull()) view.problem = "its log has no room: No space left on device";
  view.members.clear();
  for (const Member& member : members.list) {
    commands::MemberView& described = view.members.emplace_back();
    described.id = member.id;
    described.address = member.address;
    described.votes = member.votes;
    described.connected = member.id == options_.id || options_.network->Connected(member.id);
    described.newest_level = member.id == options_.id ? commands::kNewestLevel
                                                      : options_.network->NewestLevelOf(member.id);
    if (member.id == options_.id) described.stored_index = log_->synced_index();
    if (!leadership_ || member.id == options_.id) continue;
    const Roster::Follower follower = leadership_->roster().Of(member.id);
    described.has_problem = follower.condition.impairment != Impairment::kNone;
    described.identifies_sender = follower.condition.identifies_sender;
    described.may_lead = leadership_->MayLead(member.id);
    described.connected = described.connected && leadership_->roster().IsResponsive(member.id);
    described.stored_index = consensus_->core().MatchIndex(member.id);
    described.snapshot_done_bytes = follower.report.snapshot_done_bytes;
    described.snapshot_total_bytes = follower.report.snapshot_total_bytes;
  }
  view.level = settings_.committed().level;
  comparison_.Describe(view);
}

}  // namespace holdfast::cluster
