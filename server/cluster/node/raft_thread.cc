#include "server/cluster/node/raft_thread.h"

#include <fmt/core.h>

#include <algorithm>
#include <asio/post.hpp>
#include <chrono>
#include <future>
#include <utility>
#include <variant>

#include "aof/read/log_recovery.h"
#include "holdfast/check.h"
#include "holdfast/start_thread.h"
#include "holdfast/thread_name.h"
#include "server/cluster/files/checkpoint_replacement.h"
#include "server/cluster/node/node_settings.h"
#include "server/cluster/raft/entry_sender.h"
#include "server/cluster/raft/initial_voters.h"

namespace holdfast::cluster {
namespace {

constexpr int64_t kCheckIntervalMs = 500;
constexpr int64_t kPublishIntervalMs = 5;
// A node whose log could not be written comes back only with this much room, including the log's
// reserve, so that it does not fail again right after it has been elected.
constexpr uint64_t kLeastFreeBytes = uint64_t{256} << 10;

}  // namespace

RaftThread::RaftThread(RaftThreadOptions options)
    : options_(std::move(options)),
      turned_ms_(options_.parts.clock->MonotonicMs()),
      board_(options_.parts.logger) {}

Result<std::unique_ptr<RaftThread>> RaftThread::Start(RaftThreadOptions options) {
  std::unique_ptr<RaftThread> self(new RaftThread(std::move(options)));
  HF_TRY_STATUS(self->OpenParts());
  self->turned_ms_ = self->options_.parts.clock->MonotonicMs();
  self->Publish();
  self->Wake();
  HF_TRY_STATUS(StartThread(self->thread_, [&context = self->context_] {
    NameThisThread("raft");
    context.run();
  }));
  return self;
}

RaftThread::~RaftThread() {
  context_.stop();
  if (thread_.joinable()) thread_.join();
  transfer_.reset();
  CloseReplica();
}

Status RaftThread::OpenParts() {
  const config::Config& config = *options_.parts.config;
  address_ = HF_TRY(AnnouncedAddress(config, options_.identity.id));
  const uint16_t port = HF_TRY(PeerPort(config));
  const auto event = [this](void (Replica::*note)(NodeId)) {
    return [this, note](NodeId peer) {
      if (replica_ != nullptr) (*replica_.*note)(peer);
      Wake();
    };
  };
  mesh_ = HF_TRY(Mesh::Open(
      context_,
      {.bind = config.Words("bind"),
       .port = port,
       .tls = options_.tls,
       .logger = options_.parts.logger,
       .hello = [this] { return OwnHello(); },
       .on_message = [this](NodeId from, Message message) { OnMessage(from, std::move(message)); },
       .on_partial_message = event(&Replica::NotePartialMessage),
       .on_link_ended = event(&Replica::NoteLinkEnded),
       .on_writable = [this](NodeId) { Wake(); },
       .on_twin = options_.on_twin}));
  mesh_->SetSeeds(options_.identity.seeds);
  const auto send = [this](NodeId to, Message message) {
    asio::post(context_, [this, to, sent = std::move(message)] {
      mesh_->Send(to, sent);
      mesh_->Flush();
    });
  };
  const auto on_received = [this](const LogPoint& snapshot) {
    asio::post(context_, [this, snapshot] { OnSnapshot(snapshot); });
  };
  transfer_ = HF_TRY(SnapshotTransfer::Start(options_.parts, {send, on_received}));
  MakeRoom(/*disk_was_full=*/false);
  return OpenReplica();
}

RaftLogOptions RaftThread::LogOptions() const {
  const StoreParts& parts = options_.parts;
  return {.file_system = &options_.monitor->log_files(),
          .random = parts.random,
          .directory = RaftDirectory(*parts.config),
          .clock = parts.clock};
}

// The log before this index may be deleted, so a crash must not bring back an older manifest.
Result<uint64_t> RaftThread::DurableSnapshotIndex() const {
  const StoreParts& parts = options_.parts;
  const uint64_t index = HF_TRY(ReadSnapshotIndex(parts));
  HF_TRY_STATUS(parts.file_system->SyncDirectory(ManifestDirectory(*parts.config)));
  return index;
}

// The node keeps voting and storing entries if it cannot read its checkpoint's metadata.
Result<uint64_t> RaftThread::IndexToOpenLogAt() const {
  Result<uint64_t> index = DurableSnapshotIndex();
  return index || !MeansDamage(index.error()) ? index : FindLogBase(LogOptions());
}

// Deletes the log before the snapshot if space is short. Returns whether there is enough now.
bool RaftThread::MakeRoom(bool disk_was_full) {
  HF_CHECK(replica_ == nullptr);
  const RaftLogOptions log = LogOptions();
  const auto has_room = [&log] {
    return log.file_system->FreeBytes(log.directory).value_or(0) >= kLeastFreeBytes;
  };
  if (!disk_was_full && has_room()) return true;
  // Opening the replica reports these errors.
  if (const Result<uint64_t> index = DurableSnapshotIndex())
    static_cast<void>(RaftLog::RemoveBefore(log, *index));
  return has_room();
}

Status RaftThread::OpenReplica() {
  HF_CHECK(replica_ == nullptr);
  const StoreParts& parts = options_.parts;
  const uint64_t snapshot_index = HF_TRY(IndexToOpenLogAt());
  const SalvageOptions salvage{.damaged_directory = DamagedDirectory(*parts.config),
                               .id = options_.identity.id,
                               .has_joined = !options_.identity.seeds.empty(),
                               .known_end = damaged_log_end_};
  auto replica = HF_TRY(Replica::Open({.id = options_.identity.id,
                                       .config = parts.config,
                                       .clock = parts.clock,
                                       .network = mesh_.get(),
                                       .host = this,
                                       .log = LogOptions(),
                                       .salvage = salvage,
                                       .failures = parts.failures.get()},
                                      snapshot_index));
  HF_TRY_STATUS(WithThreads([&]() -> Status {
    flusher_.emplace(replica->log(), options_.monitor->disk_watch(), [this] { Wake(); });
    return {};
  }));
  replica_ = std::move(replica);
  replica_->SetStore(store_);
  if (retired_) replica_->Retire();
  problem_.reset();
  damaged_log_end_.reset();
  lacks_entries_ = replica_->consensus().lost_end().has_value();
  return {};
}

void RaftThread::NoteSalvagedLog(const Error& damage, const std::string& set_aside_in) {
  options_.monitor->repair().NoteRepairedLog();
  if (options_.parts.logger == nullptr) return;
  options_.parts.logger->Write(
      LogLevel::kWarning,
      fmt::format("This node's log is damaged ({}). It keeps the intact entries, and gets those "
                  "that it needs from the leader. The damaged files are in {}",
                  WithoutAdvice(damage.message), set_aside_in));
}

// The store is told first, because the flusher may be waiting for the disk.
void RaftThread::CloseReplica() {
  if (replica_ != nullptr) {
    log_index_ = replica_->consensus().snapshot_index();
    if (replica_->log()->damage()) damaged_log_end_ = SyncedEnd(*replica_->log());
  }
  replica_.reset();
  flusher_.reset();
}

void RaftThread::StepAside(const Error& error) {
  const bool salvages = replica_ != nullptr && replica_->log()->damage();
  CloseReplica();
  problem_ = salvages ? Error{ErrorCode::kUnavailable, WithoutAdvice(error.message)} : error;
  checked_ms_ = options_.parts.clock->MonotonicMs();
  if (problem_->code == ErrorCode::kCorruption) options_.on_failure(error);
}

void RaftThread::Wake() {
  if (turn_posted_.exchange(true, std::memory_order_acq_rel)) return;
  asio::post(context_, [this] {
    turn_posted_.exchange(false, std::memory_order_acq_rel);
    Turn();
  });
}

void RaftThread::Post(std::function<void(Replica&)> use) {
  asio::post(context_, [this, posted = std::move(use)] {
    if (replica_ != nullptr) posted(*replica_);
    Wake();
  });
}

void RaftThread::ShareHotKeys(HotKeyRanks ranks) {
  asio::post(context_, [this, message = Message(std::move(ranks))] {
    for (const Member& peer : peers_) {
      if (mesh_->Connected(peer.id) &&
          mesh_->NewestLevelOf(peer.id) >= commands::kSharedSettingsLevel &&
          mesh_->QueuedBytes(peer.id) < EntrySender::kFullLinkBytes / 2)
        mesh_->Send(peer.id, message);
    }
    mesh_->Flush();
  });
}

void RaftThread::RunAndWait(const std::function<void()>& work) {
  HF_CHECK(std::this_thread::get_id() != thread_.get_id());
  std::promise<void> done;
  std::future<void> finished = done.get_future();
  asio::post(context_, [this, &work, promise = std::move(done)]() mutable {
    work();
    Wake();
    promise.set_value();
  });
  finished.wait();
}

void RaftThread::SetStore(std::shared_ptr<StoreRole> store) {
  RunAndWait([&] {
    FollowLevel();
    store_ = std::move(store);
    FollowLevel();
    if (replica_ != nullptr) replica_->SetStore(store_);
  });
}

void RaftThread::Retire() {
  RunAndWait([this] {
    retired_ = true;
    if (replica_ != nullptr) replica_->Retire();
  });
}

void RaftThread::OnSnapshot(const LogPoint& snapshot) {
  // The node may have caught up from the log meanwhile, or may have deleted the log that follows.
  if (replica_ != nullptr && (options_.monitor->repair().WantsSnapshot()
                                  ? replica_->log()->base_index() > snapshot.index
                                  : replica_->consensus().commit_index() >= snapshot.index)) {
    static_cast<void>(aof::RemoveCheckpointDirectory(*options_.parts.file_system,
                                                     IncomingDirectory(*options_.parts.config)));
    return transfer_->Resume();
  }
  arrived_ = snapshot;
  has_snapshot_.store(true);
  options_.on_snapshot();
}

// If the installation fails, the owner has to try again to open the store.
Status RaftThread::InstallSnapshot() {
  Status installed;
  RunAndWait([&] {
    HF_CHECK(store_ == nullptr);
    if (!arrived_) return;
    CloseReplica();
    const LogPoint snapshot = *std::exchange(arrived_, std::nullopt);
    if (ReplacesOwnCheckpoint(snapshot)) {
      ReplaceOwnCheckpoint(snapshot);
    } else {
      installed = InstallCheckpoint(options_.parts, snapshot);
      if (installed) ++snapshots_installed_;
    }
    has_snapshot_.store(false);
    transfer_->Resume();
    if (const Status opened = OpenReplica(); !opened) StepAside(opened.error());
  });
  return installed;
}

// A node whose log has lost entries may need a snapshot that is older than its own.
bool RaftThread::ReplacesOwnCheckpoint(const LogPoint& snapshot) const {
  const Result<uint64_t> own_index = DurableSnapshotIndex();
  return !options_.monitor->repair().Damage().empty() ||
         (own_index ? lacks_entries_ && *own_index > snapshot.index
                    : MeansDamage(own_index.error()));
}

// After an error the node goes on with the files that it has, and asks for a snapshot again.
void RaftThread::ReplaceOwnCheckpoint(const LogPoint& snapshot) {
  SelfRepair& repair = options_.monitor->repair();
  const auto set_aside_in = ReplaceCheckpoint(options_.parts, {.identity = options_.identity,
                                                               .base = snapshot,
                                                               .log_index = log_index_,
                                                               .damage = repair.Damage()});
  if (set_aside_in) {
    ++snapshots_installed_;
    repair.NoteReplacedCheckpoint(*set_aside_in);
    health_.wants_snapshot = false;
  } else if (options_.parts.logger != nullptr) {
    options_.parts.logger->Write(LogLevel::kWarning,
                                 "The snapshot that has arrived could not be installed: " +
                                     WithoutAdvice(set_aside_in.error().message));
  }
}

void RaftThread::OnMessage(NodeId from, Message message) {
  if (auto* request = std::get_if<ChunkRequest>(&message)) {
    OnChunkRequest(from, std::move(*request));
  } else if (auto* chunk = std::get_if<Chunk>(&message)) {
    transfer_->OnChunk(from, std::move(*chunk));
  } else if (auto* ranks = std::get_if<HotKeyRanks>(&message)) {
    if (std::ranges::find(peers_, from, &Member::id) != peers_.end())
      options_.on_hot_keys(std::move(*ranks));
  } else if (replica_ != nullptr) {
    replica_->Receive(from, std::move(message));
    // The leader waits for this sync, so it begins before the store is told what to apply.
    flusher_->WakeIfNeeded();
    Wake();
  }
}

void RaftThread::OnChunkRequest(NodeId from, ChunkRequest request) {
  if (std::ranges::find(peers_, from, &Member::id) == peers_.end()) return;
  CheckpointCheck& check = options_.monitor->checkpoint_check();
  if (check.damage().empty()) {
    if (!NeedsUpgrade(from)) check.NoteRequest(from, request);
    return transfer_->OnRequest(from, std::move(request));
  }
  // A chunk without a checkpoint ends the transfer, so that the peer takes the next leader's offer.
  mesh_->Send(from, Chunk{.snapshot_index = request.snapshot_index,
                          .file = std::move(request.file),
                          .offset = request.offset});
  mesh_->Send(from, Refusal{"the leader's snapshot is damaged; see the leader's status"});
  Wake();
}

// Such a follower reads the snapshot's metadata, logs why it refuses it, and asks again after some
// seconds. It never asks for the other files.
bool RaftThread::NeedsUpgrade(NodeId peer) const {
  if (replica_ == nullptr) return false;
  const std::optional<CheckpointGeneration> requested = transfer_->RequestedGeneration(peer);
  return requested && replica_->CannotRead(peer, *requested);
}

void RaftThread::FetchSnapshot(NodeId from, const LogPoint& snapshot) {
  transfer_->OnOffer(from, snapshot);
}

void RaftThread::FillReport(FollowerReport& report) const {
  const TransferProgress progress = transfer_->Progress();
  report.snapshot_done_bytes = progress.done_bytes;
  report.snapshot_total_bytes = progress.total_bytes;
}

std::optional<uint64_t> RaftThread::OldestSentIndex() const { return transfer_->OldestSentIndex(); }

std::optional<uint64_t> RaftThread::OldestCheckpointIndex() const {
  return store_ != nullptr ? store_->oldest_checkpoint_index() : 0;
}

// The monitor's figure is too old to go by once the disk is nearly full.
uint64_t RaftThread::LogRoom() const {
  constexpr uint64_t kPlentyOfBytes = uint64_t{128} << 20;
  constexpr uint64_t kKeptForElectionsBytes = uint64_t{256} << 10;
  if (health_.free_bytes >= kPlentyOfBytes) return UINT64_MAX;
  const Result<uint64_t> free_bytes =
      options_.monitor->log_files().FreeBytes(RaftDirectory(*options_.parts.config));
  if (!free_bytes || *free_bytes >= kPlentyOfBytes) return UINT64_MAX;
  return *free_bytes - std::min(*free_bytes, kKeptForElectionsBytes);
}

JoinRequest RaftThread::OwnJoinRequest() const {
  return {options_.identity.id, address_, options_.identity.replaces};
}

void RaftThread::Turn() {
  const int64_t now_ms = options_.parts.clock->MonotonicMs();
  turned_ms_.store(now_ms, std::memory_order_relaxed);
  FollowLevel();
  if (now_ms - assessed_ms_ >= HealthMonitor::kIntervalMs) {
    assessed_ms_ = now_ms;
    if (replica_ != nullptr) lacks_entries_ = replica_->consensus().lost_end().has_value();
    health_ = options_.monitor->Assess(lacks_entries_);
  }
  if (now_ms - checked_ms_ >= kCheckIntervalMs) RunPeriodicChecks();
  if (replica_ != nullptr) {
    Status status = flusher_->status();
    if (status) status = replica_->Turn();
    if (status) {
      flusher_->WakeIfNeeded();
    } else {
      StepAside(status.error());
    }
  }
  mesh_->Flush();
  const NodeId leader = replica_ != nullptr ? replica_->consensus().leader() : 0;
  const bool publishes =
      leader != published_leader_ || now_ms - published_ms_ >= kPublishIntervalMs;
  if (publishes) {
    published_leader_ = leader;
    published_ms_ = now_ms;
    Publish();
  } else if (replica_ != nullptr && replica_->consensus().leads()) {
    // A client that has a reply to its write expects `master_repl_offset` to include that write.
    const RaftLog& log = replica_->consensus().log();
    board_.PublishLogEnd(log.last_index(), log.TermOf(log.last_index()));
  }
  const int64_t next_ms =
      publishes ? checked_ms_ + kCheckIntervalMs : published_ms_ + kPublishIntervalMs;
  ArmTimer(replica_ != nullptr ? std::min(next_ms, replica_->NextTurnMs()) : next_ms);
}

void RaftThread::RunPeriodicChecks() {
  const StoreParts& parts = options_.parts;
  checked_ms_ = parts.clock->MonotonicMs();
  options_.periodic();
  if (Result<NodeAddress> address = AnnouncedAddress(*parts.config, options_.identity.id))
    address_ = *std::move(address);
  if (!problem_ || problem_->code == ErrorCode::kCorruption) return;
  if (problem_->code == ErrorCode::kNoSpace && !MakeRoom(/*disk_was_full=*/true)) return;
  if (const Status opened = OpenReplica(); !opened) StepAside(opened.error());
}

Hello RaftThread::OwnHello() const {
  Hello hello = MakeHello(*options_.parts.config, options_.identity, address_);
  hello.level_in_force = static_cast<uint16_t>(level_);
  return hello;
}

// A store whose checkpoint is older than the upgrade must not serve with the users of its files.
void RaftThread::FollowLevel() {
  level_ = std::max(level_, mesh_->LevelOfPeers());
  if (store_ == nullptr) return;
  store_->settings().NoteCommitted({.level = level_});
  level_ = store_->settings().committed().level;
}

void RaftThread::Publish() {
  commands::ClusterView view;
  if (replica_ != nullptr) {
    replica_->Describe(view);
    for (commands::MemberView& member : view.members)
      member.needs_upgrade = NeedsUpgrade(member.id);
    UpdatePeers(replica_->consensus().members().members);
    if (view.problem.empty() && view.leader_id == 0) view.problem = mesh_->LastRefusal();
  } else {
    view = board_.View();
    view.leader_id = 0;
    view.problem = problem_ ? problem_->message : std::string();
  }
  view.cluster_id = options_.identity.cluster_id;
  view.group_id = options_.identity.group_id;
  view.self_id = options_.identity.id;
  view.self_address = address_;
  view.level = std::max(view.level, level_);
  view.snapshots_installed = snapshots_installed_;
  const TransferProgress progress = transfer_->Progress();
  view.snapshot_done_bytes = progress.done_bytes;
  view.snapshot_total_bytes = progress.total_bytes;
  if (board_.Publish(std::move(view)) && store_ != nullptr) store_->log().NotifyWaiters();
}

void RaftThread::UpdatePeers(const Members& members) {
  // A member that this node replaces may have had its address. The node would dial itself there.
  std::vector<Member> peers = members.list;
  std::erase_if(peers, [this](const Member& member) {
    const NodeIdentity& own = options_.identity;
    const bool is_former = member.id == own.replaces || HaveSameName(member.id, own.id);
    return member.id == own.id || (is_former && member.address.host == address_.host &&
                                   member.address.peer_port == address_.peer_port);
  });
  if (peers != peers_) {
    peers_ = std::move(peers);
    mesh_->SetPeers(peers_);
  }
  // The seeds may be gone by now, and their addresses may belong to others.
  if (members.Find(options_.identity.id) != nullptr && !mesh_->SeedIds().empty())
    mesh_->SetSeeds({});
}

// Setting the timer costs a system call, so one that fires too early is left alone.
void RaftThread::ArmTimer(int64_t at_ms) {
  if (at_ms >= timer_ms_) return;
  timer_ms_ = at_ms;
  timer_.expires_after(
      std::chrono::milliseconds(std::max<int64_t>(at_ms - options_.parts.clock->MonotonicMs(), 1)));
  timer_.async_wait([this](asio::error_code cancelled) {
    if (cancelled) return;
    timer_ms_ = INT64_MAX;
    Wake();
  });
}

}  // namespace holdfast::cluster
