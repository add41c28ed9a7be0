// The thread that runs a node's Replica, with its links, its timer, and the threads that write its
// log and transfer snapshots.
//
// If the log cannot be written, the replica is closed, so that the node acknowledges nothing and
// stops leading. It is reopened from the disk once there is free space, and the log before the
// snapshot is deleted to free some. A damaged log is salvaged when the replica is opened.
//
// Any thread may call the public methods, but the callbacks must not.
#pragma once

#include <asio/executor_work_guard.hpp>
#include <asio/io_context.hpp>
#include <asio/steady_timer.hpp>
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "engine/core/core.h"
#include "server/cluster/files/node_directory.h"
#include "server/cluster/files/snapshot_transfer.h"
#include "server/cluster/node/health_monitor.h"
#include "server/cluster/node/log_flusher.h"
#include "server/cluster/node/status_board.h"
#include "server/cluster/peers/mesh.h"
#include "server/cluster/raft/replica.h"

namespace holdfast::cluster {

struct RaftThreadOptions {
  StoreParts parts;
  NodeIdentity identity;
  PeerTls tls;
  HealthMonitor* monitor = nullptr;  // It outlives the thread.
  std::function<void()> periodic;    // It is called twice a second.
  std::function<void(char mark, int fd, std::string peer_address)> on_twin;
  // A snapshot has arrived. The owner closes its store and calls InstallSnapshot.
  std::function<void()> on_snapshot;
  std::function<void(const Error&)> on_failure;
  std::function<void(HotKeyRanks)> on_hot_keys;
};

class RaftThread final : private ReplicaHost {
 public:
  static Result<std::unique_ptr<RaftThread>> Start(RaftThreadOptions options);
  ~RaftThread() override;
  RaftThread(const RaftThread&) = delete;
  RaftThread& operator=(const RaftThread&) = delete;

  // Makes the thread run a turn soon.
  void Wake();
  // Runs `use` on the thread later, unless the replica is closed then.
  void Post(std::function<void(Replica&)> use);
  // Sends the ranks to the members that understand them, unless their links are busy.
  void ShareHotKeys(HotKeyRanks ranks);
  // The next three wait for the thread.
  void SetStore(std::shared_ptr<StoreRole> store);
  void Retire();
  // It does nothing unless a snapshot has arrived. No store may be open.
  Status InstallSnapshot();
  bool HasSnapshot() const { return has_snapshot_.load(); }
  // Whether the log has lost entries to damage, and has not received them again yet.
  bool LacksEntries() const { return lacks_entries_.load(); }
  const StatusBoard& board() const { return board_; }
  // The thread has last begun a turn at this time. It runs one at least twice a second.
  int64_t turned_ms() const { return turned_ms_.load(std::memory_order_relaxed); }

 private:
  explicit RaftThread(RaftThreadOptions options);

  void FetchSnapshot(NodeId from, const LogPoint& snapshot) override;
  void FillReport(FollowerReport& report) const override;
  std::optional<uint64_t> OldestSentIndex() const override;
  std::optional<uint64_t> OldestCheckpointIndex() const override;
  JoinRequest OwnJoinRequest() const override;
  std::vector<NodeId> SeedIds() const override { return mesh_->SeedIds(); }
  const Health& health() const override { return health_; }
  uint64_t LogRoom() const override;
  void RequestSnapshot() override { options_.monitor->RequestSnapshot(); }
  void NoteSalvagedLog(const Error& damage, const std::string& set_aside_in) override;

  Status OpenParts();
  RaftLogOptions LogOptions() const;
  Result<uint64_t> DurableSnapshotIndex() const;
  Result<uint64_t> IndexToOpenLogAt() const;
  bool MakeRoom(bool disk_was_full);
  Status OpenReplica();
  void CloseReplica();
  void StepAside(const Error& error);
  void RunAndWait(const std::function<void()>& work);
  void OnMessage(NodeId from, Message message);
  void OnChunkRequest(NodeId from, ChunkRequest request);
  bool NeedsUpgrade(NodeId peer) const;
  void OnSnapshot(const LogPoint& snapshot);
  bool ReplacesOwnCheckpoint(const LogPoint& snapshot) const;
  void ReplaceOwnCheckpoint(const LogPoint& snapshot);
  void Turn();
  void RunPeriodicChecks();
  Hello OwnHello() const;
  void FollowLevel();
  void Publish();
  void UpdatePeers(const Members& members);
  void ArmTimer(int64_t at_ms);

  const RaftThreadOptions options_;
  asio::io_context context_{1};
  asio::executor_work_guard<asio::io_context::executor_type> work_{context_.get_executor()};
  asio::steady_timer timer_{context_};
  std::atomic<bool> turn_posted_{false};
  std::atomic<bool> has_snapshot_{false};
  std::atomic<bool> lacks_entries_{false};
  std::atomic<int64_t> turned_ms_;
  StatusBoard board_;

  // Only the thread uses the members from here on, once it runs.
  NodeAddress address_;
  std::unique_ptr<Mesh> mesh_;
  std::unique_ptr<SnapshotTransfer> transfer_;
  std::shared_ptr<StoreRole> store_;
  std::unique_ptr<Replica> replica_;  // It is null while the node stands aside.
  std::optional<LogFlusher> flusher_;
  std::optional<Error> problem_;  // This is why the node stands aside.
  std::optional<LogPoint> arrived_;
  std::optional<EntryId> damaged_log_end_;  // The log ended here when damage was found in it.
  uint64_t log_index_ = 0;                  // The closed log can be opened at this index.
  std::vector<Member> peers_;
  Health health_;
  int64_t assessed_ms_ = 0;
  bool retired_ = false;
  uint32_t level_ = commands::kFirstLevel;  // The cluster is known to have committed this level.
  uint64_t snapshots_installed_ = 0;
  int64_t timer_ms_ = INT64_MAX;
  int64_t checked_ms_ = 0;
  int64_t published_ms_ = 0;
  NodeId published_leader_ = 0;
  std::thread thread_;
};

}  // namespace holdfast::cluster
