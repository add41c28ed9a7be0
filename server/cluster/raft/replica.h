// One node's part in the cluster, without threads or sockets: it passes messages to the consensus
// and the leadership, and keeps the store's role informed. A Node runs it on its raft thread, and
// the simulation runs several on one thread.
//
// The owner delivers events, and then calls Turn, which also reports the failure of an event. After
// a failure the owner destroys the replica and opens it again from the disk.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "engine/commands/cluster_node.h"
#include "engine/config/config.h"
#include "engine/core/failure_causes.h"
#include "holdfast/clock.h"
#include "holdfast/result.h"
#include "server/cluster/raft/catch_up.h"
#include "server/cluster/raft/consensus.h"
#include "server/cluster/raft/entry_pacer.h"
#include "server/cluster/raft/health.h"
#include "server/cluster/raft/leadership.h"
#include "server/cluster/raft/messages.h"
#include "server/cluster/raft/requests.h"
#include "server/cluster/raft/settings_comparison.h"
#include "server/cluster/raft/settings_exchange.h"
#include "server/cluster/raft/store_role.h"

namespace holdfast::cluster {

// The owner of a replica implements this interface.
class ReplicaHost {
 public:
  virtual ~ReplicaHost() = default;
  virtual void FetchSnapshot(NodeId from, const LogPoint& snapshot) = 0;
  // Adds the progress of that transfer.
  virtual void FillReport(FollowerReport& report) const = 0;
  // A peer that is fetching a snapshot needs the log after this entry.
  virtual std::optional<uint64_t> OldestSentIndex() const = 0;
  // An export of an earlier time needs the log after this entry, which ends the oldest checkpoint.
  virtual std::optional<uint64_t> OldestCheckpointIndex() const { return std::nullopt; }
  virtual JoinRequest OwnJoinRequest() const = 0;
  virtual std::vector<NodeId> SeedIds() const = 0;
  virtual const Health& health() const = 0;
  // The log can take this many more bytes. It is UINT64_MAX unless the disk is nearly full.
  virtual uint64_t LogRoom() const { return UINT64_MAX; }
  // A new snapshot is needed, for a follower or to free the log. The call is repeated meanwhile.
  virtual void RequestSnapshot() {}
  // Replica::Open has found this damage in the log, and has moved files to that directory.
  virtual void NoteSalvagedLog(const Error& /*damage*/, const std::string& /*set_aside_in*/) {}
};

struct ReplicaOptions {
  NodeId id = 0;
  const config::Config* config = nullptr;
  Clock* clock = nullptr;
  Network* network = nullptr;
  ReplicaHost* host = nullptr;
  RaftLogOptions log;
  uint64_t window_bytes = kDefaultWindowBytes;
  std::optional<SalvageOptions> salvage = std::nullopt;  // Without it, a damaged log is an error.
  FailureCauses* failures = nullptr;                     // It may be null.
};

class Replica {
 public:
  // `snapshot_index` is the newest entry in the node's checkpoint, or 0 if it has none. If the log
  // has been salvaged, the consensus may begin with a lower one.
  static Result<std::unique_ptr<Replica>> Open(const ReplicaOptions& options,
                                               uint64_t snapshot_index);
  // It tells the store that the node takes no part in the cluster any more.
  ~Replica();
  Replica(const Replica&) = delete;
  Replica& operator=(const Replica&) = delete;

  // `store` may be null.
  void SetStore(std::shared_ptr<StoreRole> store);
  void Receive(NodeId from, Message message);
  void NotePartialMessage(NodeId from);
  void NoteLinkEnded(NodeId from);
  // The node hands the leadership over, and never seeks it again.
  void Retire();
  // It also returns the error of an earlier event.
  Status Turn();
  int64_t NextTurnMs() const;

  // The owner calls Flush on the log whenever it needs that, and then Turn.
  const std::shared_ptr<RaftLog>& log() const { return log_; }
  const Consensus& consensus() const { return *consensus_; }
  Requests& requests() { return requests_; }
  // Fills in what the replica knows.
  void Describe(commands::ClusterView& view) const;
  // Returns true if this node leads and the follower cannot read checkpoints of that generation.
  bool CannotRead(NodeId follower, CheckpointGeneration generation) const;

 private:
  Replica(ReplicaOptions options, std::shared_ptr<RaftLog> log,
          std::unique_ptr<Consensus> consensus);

  // Runs one event, unless an earlier one has failed.
  void Handle(const std::function<Status()>& event);
  void FollowLeadership();
  bool RefuseIfRemoved(NodeId from);
  bool RefuseIfOutdated(NodeId from);
  Status Dispatch(NodeId from, Message message);
  void Answer(NodeId from, const Probe& probe);
  Status Answer(NodeId from, const SnapshotOffer& offer);
  void Answer(NodeId from, const FollowerReport& report);
  Status PassToLeader(NodeId from, const Message& request);
  Status RunTurn();
  void DropEntriesWithoutRoom(AppendEntries& append);
  void PaceEntries(AppendEntries& append);
  bool LogStaysFull() const;
  Status EndLossIfRegained();
  Status TalkToLeader();
  Status NoteSnapshot();
  Status TrimLog();
  uint64_t FirstKeptIndex(uint64_t snapshot_index, uint64_t needed) const;
  void InformStore();
  uint64_t LeastStoredIndex() const;
  uint64_t AppliedIndex() const;

  const ReplicaOptions options_;
  const std::shared_ptr<RaftLog> log_;
  const std::unique_ptr<Consensus> consensus_;
  SettingsExchange settings_{*consensus_, *options_.network};
  SettingsComparison comparison_{*consensus_, *options_.network};
  std::optional<Leadership> leadership_;
  std::shared_ptr<StoreRole> store_;
  Requests requests_;
  CatchUp catch_up_{*consensus_, *options_.network, *options_.log.random};
  EntryPacer pacer_{*log_};
  Status failure_;
  bool retired_ = false;
  int64_t reported_ms_ = INT64_MIN;
  int64_t trimmed_ms_ = INT64_MIN;
  uint64_t least_stored_index_ = 0;  // The leader has reported that all members have this index.
  std::optional<int64_t>
      log_full_since_ms_;  // The follower has had no room for entries since then.
  // While the node wants a snapshot, this is the index of the last one that it was offered.
  std::optional<uint64_t> offered_index_;
  // The leader had committed this much at that time. The store is as fresh once it has applied it.
  struct Freshness {
    int64_t time_ms = 0;
    uint64_t index = 0;
  };
  std::optional<Freshness> awaited_;
  std::string refusal_;  // A peer has last refused this node for this reason.
  NodeId refused_by_ = 0;
  int64_t refused_ms_ = INT64_MIN;
};

}  // namespace holdfast::cluster
