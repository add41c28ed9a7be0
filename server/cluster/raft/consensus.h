// Drives libraft for one node: it checks each event against the library's conditions, and carries
// out the result on the log, the vote file and the network. It knows nothing of stores.
//
// The raft thread uses it. After an error it must be destroyed, and can be opened again.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>

#include "holdfast/clock.h"
#include "holdfast/result.h"
#include "server/cluster/log/log_salvage.h"
#include "server/cluster/log/raft_log.h"
#include "server/cluster/log/vote_file.h"
#include "server/cluster/raft/election_clock.h"
#include "server/cluster/raft/entry_sender.h"
#include "server/cluster/raft/health.h"
#include "server/cluster/raft/libraft.h"
#include "server/cluster/raft/messages.h"

namespace holdfast::cluster {

// A leader sends a follower this much beyond what the follower has synced.
inline constexpr uint64_t kDefaultWindowBytes = uint64_t{16} << 20;

struct ConsensusOptions {
  NodeId id = 0;
  Clock* clock = nullptr;
  Network* network = nullptr;
  int64_t election_timeout_ms = 0;
  uint64_t seed = 0;
  uint64_t window_bytes = kDefaultWindowBytes;
  std::optional<EntryId> lost_end = std::nullopt;  // See ReadLostEnd.
};

class Consensus {
 public:
  // `snapshot_index` is the newest entry in the node's checkpoint, or 0. The log outlives this.
  static Result<std::unique_ptr<Consensus>> Open(const ConsensusOptions& options, RaftLog& log,
                                                 VoteFile votes, uint64_t snapshot_index);

  // ---- events
  // Reads the clock for the events that follow.
  void ReadClock();
  Status Receive(NodeId from, AppendEntries append);
  Status Receive(NodeId from, const AppendResult& result);
  Status Receive(NodeId from, RequestVote request);
  Status Receive(NodeId from, const VoteResult& result);
  Status Receive(NodeId from, const TimeoutNow& order);
  Status Receive(NodeId from, const CommitNotice& notice);
  // Tells libraft that the peer is alive, although it has not been able to say so itself.
  Status KeepAlive(NodeId peer);
  void NoteLinkEnded(NodeId peer);
  // Reports what the log has synced, and runs the timeouts that are due.
  Status Advance();
  // Passes the entries that are due to the network.
  Status SendEntries() { return sender_.Send(*core_, commit_index_); }
  // A checkpoint has the entries up to `index`. The log deletes the segments that lie before both
  // `index` and `keep_from`.
  Status NoteSnapshot(uint64_t index, uint64_t keep_from);
  // The same without a new checkpoint.
  Status DropLogBefore(uint64_t keep_from);
  // An impaired node starts an election only after healthier nodes have had the time to win one.
  void SetImpairment(Impairment impairment) { impairment_ = impairment; }
  // The node is about to stop, and starts no election any more.
  void Retire() { retired_ = true; }
  // The synced log has reached lost_end().
  void ForgetLostEnd() { lost_end_.reset(); }
  // Offers this leader's checkpoint to a follower.
  void OfferSnapshot(NodeId to);

  // ---- for a leader that is not transferring
  // The entry gets the index log().last_index().
  Status Submit(std::string payload);
  Status Transfer(NodeId to) { return CarryOut(core_->Transfer(to)); }

  // ---- state
  NodeId id() const { return options_.id; }
  int64_t now_ms() const { return now_ms_; }
  uint64_t term() const { return votes_.vote().term; }
  bool leads() const { return core_->state() == RaftState::kLeader; }
  NodeId leader() const { return leader_; }  // 0 if none is known
  bool IsLeader(NodeId id, uint64_t term) const { return id == leader_ && term == this->term(); }
  uint64_t commit_index() const { return commit_index_; }  // It never moves back.
  uint64_t snapshot_index() const { return snapshot_index_; }
  Impairment impairment() const { return impairment_; }
  // While this is set, the node does not campaign, and votes only for a log that reaches it (C11).
  const std::optional<EntryId>& lost_end() const { return lost_end_; }
  // Whether so many entries wait in memory for their sync that the node should take no more.
  bool HasSyncBacklog() const {
    return log_.BytesAfter(log_.synced_index()) >= 2 * options_.window_bytes;
  }
  // The newest members note of the log, which is in force even before it is committed.
  const MembersEntry& members() const { return members_; }
  const RaftCore& core() const { return *core_; }
  const RaftLog& log() const { return log_; }
  ElectionClock& clock() { return clock_; }
  const ElectionClock& clock() const { return clock_; }
  // The time at which Advance has to be called at the latest.
  int64_t NextAdvanceMs() const;

 private:
  Consensus(const ConsensusOptions& options, RaftLog& log, VoteFile votes,
            std::unique_ptr<RaftCore> core, uint64_t snapshot_index);

  Status Start();
  bool IsOnlyVoter() const;
  void SkipEntriesOfSnapshot(AppendEntries& append) const;
  Status ReceivePart(NodeId from, AppendEntries part);
  Status CarryOut(Result<CoreUpdate> update, std::span<const Entry> entries = {});
  void StoreEntries(const CoreUpdate& update, std::span<const Entry> entries);
  void SendMessages(CoreUpdate& update);
  Status Commit(uint64_t index);
  bool DefersToOthers() const;
  bool MayCampaign() const { return !lost_end_ && !DefersToOthers() && !clock_.Promised(); }

  const ConsensusOptions options_;
  RaftLog& log_;
  VoteFile votes_;
  const std::unique_ptr<RaftCore> core_;
  int64_t now_ms_;
  ElectionClock clock_;
  EntrySender sender_;
  MembersEntry members_;
  NodeId leader_ = 0;
  uint64_t snapshot_index_;
  uint64_t commit_index_;
  std::optional<EntryId> lost_end_ = options_.lost_end;
  bool retired_ = false;
  Impairment impairment_ = Impairment::kNone;
  uint64_t had_leader_ms_ = 0;  // The node has last known a leader at this time of libraft's clock.
};

}  // namespace holdfast::cluster
