#include "server/cluster/files/node_directory.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "aof/check/node_history.h"
#include "aof/format/manifest.h"
#include "aof/format/request_parser.h"
#include "aof/read/log_recovery.h"
#include "engine/config/value_text.h"
#include "engine/core/live_settings.h"
#include "engine/core/map_keeper.h"
#include "engine/core/primary_position.h"
#include "engine/core/settings_keeper.h"
#include "engine/execution/stages/reply_sinks.h"
#include "engine/persistence/directory/data_directory.h"
#include "engine/persistence/directory/log_catalog.h"
#include "engine/persistence/store_persistence.h"
#include "engine/scratch/position_tracker.h"
#include "engine/store.h"
#include "holdfast/check.h"
#include "server/cluster/files/node_files.h"
#include "server/cluster/files/pinned_checkpoint.h"
#include "server/cluster/files/settled_users.h"
#include "server/cluster/log/log_salvage.h"
#include "server/cluster/log/vote_file.h"
#include "snapshot/checkpoint/checkpoint.h"
#include "snapshot/checkpoint/spare_file.h"

namespace holdfast::cluster {
namespace {

constexpr char kNodeLockName[] = "raft.lock";
constexpr size_t kMostSeedsOfNode = 256;

std::unexpected<Error> WithReplaceAdvice(Error error) {
  if (error.code == ErrorCode::kNotFound) error.code = ErrorCode::kCorruption;
  if (error.code == ErrorCode::kCorruption) {
    error.message +=
        "; run 'cluster replace' on an empty directory to replace this node, or restore a backup "
        "if no other node is left";
  }
  return std::unexpected(std::move(error));
}

Result<std::unique_ptr<FileLock>> LockInDataDirectory(const StoreParts& parts,
                                                      std::string_view name) {
  constexpr auto kRetryInterval = std::chrono::milliseconds(10);
  if (parts.in_memory)
    return MakeError(ErrorCode::kInvalidArgument, "a node of a cluster needs a data directory");
  FileSystem& files = *parts.file_system;
  const std::string directory = parts.config->Text("dir");
  if (!HF_TRY(files.Exists(directory))) {
    HF_TRY_STATUS(files.CreateDirectory(directory));
    std::string_view path = directory;
    while (path.size() > 1 && path.ends_with('/')) path.remove_suffix(1);
    HF_TRY_STATUS(files.SyncDirectory(aof::DirectoryOf(path)));
  }
  for (auto left = parts.lock_patience;; left -= kRetryInterval) {
    auto lock = files.Lock(aof::JoinPath(directory, name));
    if (lock || lock.error().code != ErrorCode::kBusy) return lock;
    if (left < kRetryInterval) return MakeError(ErrorCode::kBusy, lock.error().message);
    std::this_thread::sleep_for(kRetryInterval);
  }
}

// Keeps a standalone server out, which does not know the node's lock.
Result<std::unique_ptr<FileLock>> LockOutStores(const StoreParts& parts) {
  return LockInDataDirectory(parts, DataDirectory::kLockName);
}

uint64_t DrawClusterId(RandomSource& random, uint64_t previous_id) {
  uint64_t id = 0;
  while (id == 0 || id == previous_id) id = random.NextRandom();
  return id;
}

Status CheckHostOf(const NodeAddress& address) {
  if (IsValidHost(address.host)) return {};
  return MakeError(ErrorCode::kInvalidArgument,
                   "the host of a node must be an IP address or a host name");
}

Status CheckSoleMember(NodeId id, const NodeAddress& address) {
  HF_TRY_STATUS(CheckHostOf(address));
  Members members;
  members.Put({.id = id, .votes = true, .address = address});
  const Result<Members> parsed = ParseMembersNote(FormatMembersNote(members));
  if (parsed) return {};
  return MakeError(ErrorCode::kInvalidArgument, parsed.error().message);
}

Status RefuseExistingNode(const StoreParts& parts) {
  const auto identity = HF_TRY(ReadNodeIdentity(parts));
  if (!identity) return {};
  return MakeError(ErrorCode::kInvalidArgument,
                   fmt::format("{} already belongs to node {:016x} of cluster {:016x}: start that "
                               "node, or use an empty directory",
                               parts.config->Text("dir"), identity->id, identity->cluster_id));
}

// Reads raft.node, and accepts it also if a recovery is unfinished.
Result<NodeFile> ReadNodeFileOf(FileSystem& files, const std::string& manifest_path,
                                const aof::ClusterMark& mark) {
  const std::string path = NodeFileBeside(manifest_path);
  auto node = ReadNodeFile(files, path);
  if (!node) return WithReplaceAdvice(std::move(node).error());
  const bool same_cluster =
      mark.cluster_id == node->identity.cluster_id || mark.cluster_id == node->recovered_from;
  if (same_cluster && mark.group_id == node->identity.group_id) return node;
  return WithReplaceAdvice(
      {ErrorCode::kCorruption,
       fmt::format("{} and {} belong to different clusters", manifest_path, path)});
}

// Returns nothing if the directory is empty or a standalone store's.
Result<std::optional<aof::Manifest>> ReadManifestOfNode(FileSystem& files,
                                                        const config::Config& config) {
  auto manifest = aof::ReadManifest(files, ManifestPath(config));
  if (manifest && manifest->cluster) return *std::move(manifest);
  // A standalone store reports what is wrong with its own manifest, and gives its own advice.
  if (manifest || !files.Exists(NodeFilePath(config)).value_or(false)) return std::nullopt;
  return WithReplaceAdvice(std::move(manifest).error());
}

Result<aof::Manifest> RequireManifestOfNode(const StoreParts& parts) {
  auto manifest = HF_TRY(ReadManifestOfNode(*parts.file_system, *parts.config));
  if (manifest) return *std::move(manifest);
  return MakeError(ErrorCode::kInvalidArgument,
                   fmt::format("{} does not belong to a node of a cluster: use 'cluster init' to "
                               "make it the first node of a new one",
                               parts.config->Text("dir")));
}

// Gives a parameter other words until the end of the scope.
class OverriddenParameter {
 public:
  OverriddenParameter(config::Config& config, std::string_view name,
                      const std::vector<std::string>& words)
      : config_(config),
        name_(name),
        previous_(config::ListWords(config.Get({&name, 1}).at(0).second)) {
    HF_CHECK(config_.SetAtStart(name_, words).has_value());
  }
  ~OverriddenParameter() { HF_CHECK(config_.SetAtStart(name_, previous_).has_value()); }
  OverriddenParameter(const OverriddenParameter&) = delete;
  OverriddenParameter& operator=(const OverriddenParameter&) = delete;

 private:
  config::Config& config_;
  const std::string_view name_;
  const std::vector<std::string> previous_;
};

void ChooseSharedSettings(Core& core, uint32_t level,
                          std::map<std::string, std::string> parameters) {
  SettingsRecord configured = CaptureUsers(core.users());
  configured.mark = {.level = level, .version = 1};
  configured.parameters = std::move(parameters);
  if (core.settings().KeepsSettings()) {
    core.Report(LogLevel::kWarning,
                "The data comes from a cluster with shared users and parameters. The new cluster "
                "has those, and not the ones of this configuration.");
  } else if (level >= commands::kSharedSettingsLevel) {
    core.settings().KeepForNewCluster(std::move(configured));
  }
}

void PlantGroupSeed(Core& core, GroupSeed seed, std::map<std::string, std::string> parameters) {
  if (!seed.settings) {
    seed.settings = CaptureUsers(core.users());
    seed.settings->parameters = std::move(parameters);
    seed.settings->parameters["cluster-cross-slot"] = "refuse";
  }
  seed.settings->mark = {.level = commands::kSharedSettingsLevel, .version = 1};
  core.settings().KeepForNewCluster(*std::move(seed.settings));
  core.map().KeepForNewCluster(std::move(seed.map), std::move(seed.name));
}

Status PlantFunctions(Store& store, std::string_view dump) {
  if (dump.empty()) return {};
  const std::string_view command[] = {"FUNCTION", "RESTORE", dump};
  ErrorSink reply;
  store.services().apply({.now_ms = store.clock().NowMs(), .seed = 0}, command, reply);
  if (reply.text().empty()) return {};
  return MakeError(ErrorCode::kCorruption,
                   "the cluster's functions cannot be loaded: " + reply.text());
}

// A save is refused only while another runs, and the store starts one by itself only rarely.
Status SaveWhenIdle(StorePersistence& persistence) {
  Status saved = persistence.TakeSnapshot();
  while (!saved && saved.error().code == ErrorCode::kBusy) {
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
    saved = persistence.TakeSnapshot();
  }
  return saved;
}

struct FoundingSnapshot {
  aof::Manifest manifest;
  // These users of the configuration have become the cluster's.
  std::optional<SettingsRecord> users;
};

// Puts the whole data set into one checkpoint, and returns the manifest that lists it. No log
// follows that checkpoint, so any later write of a standalone store changes the manifest.
Result<FoundingSnapshot> SnapshotStandaloneStore(StoreParts parts, uint32_t level,
                                                 std::optional<GroupSeed> seed) {
  parts.role = nullptr;
  parts.keeps_shared_settings = true;
  auto parameters = CaptureConfiguredParameters(*parts.config);
  const OverriddenParameter spills(*parts.config, "eviction-action", {"spill"});
  const OverriddenParameter keeps_all_keys(*parts.config, "max-disk", {"0"});
  // A primary that is named in the configuration must not replace the data meanwhile.
  std::optional<OverriddenParameter> has_no_primary;
  if (!parts.config->Text("replicaof").empty())
    has_no_primary.emplace(*parts.config, "replicaof", std::vector<std::string>{"no", "one"});
  const std::unique_ptr<Store> store = HF_TRY(Store::Open(parts));
  StorePersistence& persistence = store->log();
  HF_CHECK(persistence.directory().has_tier());
  persistence.SkipFinalSave();
  if (store->core().position().Get().position.incomplete) {
    return MakeError(ErrorCode::kInvalidArgument,
                     fmt::format("{} holds only a part of a full synchronization with a primary: "
                                 "start it as a standalone server and let it complete the data, "
                                 "or use another directory",
                                 parts.config->Text("dir")));
  }
  store->core().position().Set({});  // The new cluster follows no primary until it is told to.
  std::optional<SettingsRecord> users;
  if (seed) {
    HF_TRY_STATUS(PlantFunctions(*store, seed->functions));
    PlantGroupSeed(store->core(), *std::move(seed), std::move(parameters));
  } else {
    if (!store->core().settings().KeepsSettings()) users = CaptureUsers(store->core().users());
    ChooseSharedSettings(store->core(), level, std::move(parameters));
  }
  HF_TRY_STATUS(persistence.SetLogEnabled(false));
  HF_TRY_STATUS(SaveWhenIdle(persistence));
  HF_TRY_STATUS(store->Close());
  return FoundingSnapshot{.manifest = persistence.directory().catalog()->manifest(),
                          .users = std::move(users)};
}

// The manifest is still a standalone store's, so any raft files are leftovers of an earlier
// attempt.
Status CreateRaftDirectory(const StoreParts& parts, const Vote& vote) {
  FileSystem& files = *parts.file_system;
  const std::string directory = RaftDirectory(*parts.config);
  HF_TRY_STATUS(aof::RemoveCheckpointDirectory(files, IncomingDirectory(*parts.config)));
  HF_TRY_STATUS(PinnedCheckpoint::RemoveLeftovers(files, *parts.config));
  HF_TRY_STATUS(aof::RemoveCheckpointDirectory(files, directory));
  HF_TRY_STATUS(files.CreateDirectory(directory));
  HF_TRY_STATUS(files.SyncDirectory(ManifestDirectory(*parts.config)));
  return VoteFile::Create(files, directory, vote);
}

// Writes a manifest that lists only `checkpoint`, and removes what `previous` listed besides.
Status SwitchToSingleCheckpoint(const StoreParts& parts, const aof::Manifest& previous,
                                const aof::ClusterMark& mark, const aof::HashKey& hash_key,
                                const aof::CheckpointEntry& checkpoint) {
  HF_CHECK(!checkpoint.log_sequence);
  FileSystem& files = *parts.file_system;
  aof::Manifest manifest;
  manifest.cluster = mark;
  manifest.hash_key = hash_key;
  manifest.checkpoints.push_back(checkpoint);
  HF_TRY_STATUS(aof::WriteManifest(files, ManifestPath(*parts.config), manifest));
  manifest.history = previous.history;
  // The switch has succeeded, and the next store removes whatever is left.
  static_cast<void>(aof::RemoveSupersededFiles(files, ManifestDirectory(*parts.config),
                                               parts.config->Text("appendfilename"), manifest));
  return {};
}

Status RefuseDirectoryWithData(const StoreParts& parts) {
  if (!HF_TRY(DirectoryHasData(parts))) return {};
  return MakeError(ErrorCode::kInvalidArgument,
                   fmt::format("{} holds a data set, but a node that joins gets its data from the "
                               "cluster: use an empty directory",
                               parts.config->Text("dir")));
}

// Returns the seed with the root's ID. A store adopts the hash key of a manifest without files.
Result<GroupSeed> PrepareForGroupSeed(const StoreParts& parts, GroupSeed seed,
                                      uint64_t cluster_id) {
  FileSystem& files = *parts.file_system;
  const config::Config& config = *parts.config;
  if (!config.Text("import").empty()) {
    return MakeError(ErrorCode::kInvalidArgument,
                     "a group of a sharded cluster begins empty, so 'import' must not be set. "
                     "Import the data into a single group, and then add the others");
  }
  HF_TRY_STATUS(commands::CheckSlotMap(seed.map));
  if (seed.map.root().cluster_id == 0) seed.map.groups.front().cluster_id = cluster_id;
  const auto store_lock = HF_TRY(LockOutStores(parts));
  HF_TRY_STATUS(RefuseDirectoryWithData(parts));
  if (!seed.hash_key) return seed;
  HF_TRY_STATUS(files.CreateDirectory(ManifestDirectory(config)));
  HF_TRY_STATUS(files.SyncDirectory(config.Text("dir")));
  aof::Manifest manifest;
  manifest.hash_key = seed.hash_key;
  HF_TRY_STATUS(aof::WriteManifest(files, ManifestPath(config), manifest));
  return seed;
}

Result<std::unique_ptr<RaftLog>> OpenLogForRecovery(const StoreParts& parts, uint64_t index) {
  auto log = RaftLog::Open(LogOptionsOfDirectory(parts), index);
  if (!log && log.error().code == ErrorCode::kCorruption) {
    log.error().message += fmt::format(
        "; if no cluster is left, recover another node, or run 'cluster init' on an empty "
        "directory with --import and "
        "the newest checkpoint in {}, which lacks the latest writes",
        ManifestDirectory(*parts.config));
  }
  return log;
}

// Returns the replication position that the node has once it has applied its whole log.
Result<PrimaryPosition> ReadFinalPosition(const StoreParts& parts, const aof::Manifest& manifest,
                                          const RaftLog& log, uint64_t snapshot_index) {
  constexpr uint64_t kBytesPerRead = uint64_t{1} << 20;
  PositionTracker tracker(*parts.file_system);
  Status started = tracker.StartFrom(
      aof::JoinPath(ManifestDirectory(*parts.config), manifest.checkpoints.back().name));
  if (!started) return WithReplaceAdvice(std::move(started).error());
  const std::string directory = RaftDirectory(*parts.config);
  aof::LogBatch batch;
  for (uint64_t next = snapshot_index + 1; next <= log.last_index();) {
    const std::vector<Entry> entries = HF_TRY(log.Read(next, log.last_index(), kBytesPerRead));
    batch.Clear();
    for (const Entry& entry : entries) {
      HF_TRY_STATUS(
          aof::AppendEntryToBatch({.index = next++, .payload = entry.payload}, directory, batch));
    }
    tracker.Observe(batch);
  }
  return tracker.position();
}

// The lost nodes may have ended the replication, and the primary may have other data by now. So the
// new cluster must not connect to it. Data that is incomplete stays marked as such.
std::string NoteWithoutPrimary(const PrimaryPosition& position) {
  PrimaryPosition detached = position.incomplete ? position : PrimaryPosition{};
  detached.primary.reset();
  const std::string note = FormatNote(detached);
  const std::string_view command[] = {kNoteCommand, note};
  std::string payload;
  aof::AppendRequest(payload, command);
  return payload;
}

void WarnOfFormerPrimary(const StoreParts& parts, const PrimaryPosition& position) {
  if (parts.logger == nullptr) return;
  if (position.primary) {
    parts.logger->Write(LogLevel::kWarning,
                        fmt::format("The old cluster was a replica of {}. The new cluster follows "
                                    "no primary until it receives REPLICAOF.",
                                    position.primary->Text()));
  }
  if (position.incomplete) {
    parts.logger->Write(LogLevel::kWarning,
                        "This node has only a part of a full synchronization, so commands get "
                        "LOADING. Use REPLICAOF HOST PORT to synchronize it again, or REPLICAOF NO "
                        "ONE to give up that part.");
  }
}

// Raises the term, and appends notes in that term. They make `self` the only member, and end the
// replication if `position` has a primary.
Status AppendRecoveryNotes(const StoreParts& parts, RaftLog& log, const Member& self,
                           const PrimaryPosition& position) {
  FileSystem& files = *parts.file_system;
  const std::string directory = RaftDirectory(*parts.config);
  uint64_t term = log.TermOf(log.last_index());
  // A lost vote does no harm, because no node of the old cluster talks to the new one.
  if (const auto votes = VoteFile::Open(files, directory))
    term = std::max(term, votes->vote().term);
  // The notes are then higher than any lost entry, so the node may lead again.
  if (const auto lost = HF_TRY(ReadLostEnd(LogOptionsOfDirectory(parts)))) {
    term = std::max(term, lost->term);
    if (parts.logger != nullptr) {
      parts.logger->Write(LogLevel::kWarning,
                          fmt::format("This node's log was damaged after entry {}. The new cluster "
                                      "lacks the later writes.",
                                      log.last_index()));
    }
  }
  ++term;
  HF_TRY_STATUS(VoteFile::Create(files, directory, {.term = term, .voted_for = self.id}));
  Members members = log.MembersAt(log.last_index()).members;
  members.list = {self};
  members.removed.clear();
  if (position.primary)
    log.Append(MakeEntry(term, parts.clock->NowMs(), NoteWithoutPrimary(position)));
  log.Append(MakeEntry(term, parts.clock->NowMs(), FormatMembersNote(members)));
  while (log.NeedsFlush()) HF_TRY_STATUS(log.Flush());
  HF_CHECK(log.synced_index() == log.last_index());
  return {};
}

// Makes sure that the log can be opened at the newer of the two snapshots. It is opened at the
// directory's own, because opening removes the segments that do not belong to the given index.
Status PrepareLogForSnapshot(const StoreParts& parts, uint64_t own_index, const LogPoint& base) {
  const RaftLogOptions options = LogOptionsOfDirectory(parts);
  {
    auto log = RaftLog::Open(options, own_index);
    if (log && (own_index >= base.index || (*log)->TermOf(base.index) == base.term)) return {};
    if (!log && (log.error().code != ErrorCode::kCorruption || own_index > base.index))
      return std::unexpected(std::move(log).error());
  }
  return RaftLog::Reset(options, base);
}

}  // namespace

Result<std::optional<NodeIdentity>> ReadNodeIdentity(FileSystem& files,
                                                     const config::Config& config) {
  const auto manifest = HF_TRY(ReadManifestOfNode(files, config));
  if (!manifest) return std::nullopt;
  HF_CHECK(manifest->cluster.has_value());
  return HF_TRY(ReadIdentityBeside(files, ManifestPath(config), *manifest->cluster));
}

Result<std::optional<NodeIdentity>> ReadNodeIdentity(const StoreParts& parts) {
  return parts.failures->Note(ReadNodeIdentity(*parts.file_system, *parts.config),
                              FailureCause::kDamageWithAdvice);
}

Result<uint64_t> ReadSnapshotIndex(const StoreParts& parts) {
  return parts.failures->Note(ReadSnapshotIndex(*parts.file_system, *parts.config),
                              FailureCause::kDamageWithAdvice);
}

Result<NodeIdentity> ReadIdentityBeside(FileSystem& files, const std::string& manifest_path,
                                        const aof::ClusterMark& mark) {
  NodeFile node = HF_TRY(ReadNodeFileOf(files, manifest_path, mark));
  if (mark.cluster_id != node.identity.cluster_id) {
    return MakeError(ErrorCode::kInvalidArgument,
                     fmt::format("the recovery of the node in {} was interrupted: run 'cluster "
                                 "recover --force-single' again",
                                 aof::DirectoryOf(manifest_path)));
  }
  const std::string vote_path = aof::JoinPath(RaftDirectoryBeside(manifest_path), "raft.vote");
  if (!HF_TRY(files.Exists(vote_path)))
    return WithReplaceAdvice({ErrorCode::kCorruption, vote_path + " is missing"});
  return std::move(node.identity);
}

Result<std::unique_ptr<FileLock>> LockNode(const StoreParts& parts) {
  return LockInDataDirectory(parts, kNodeLockName);
}

Result<uint64_t> ReadSnapshotIndex(FileSystem& files, const config::Config& config) {
  const aof::Manifest manifest = HF_TRY(aof::ReadManifest(files, ManifestPath(config)));
  // An interrupted change may have renamed the manifest without syncing its directory. Opening the
  // log then removes the segments of the previous checkpoint, to which a power failure could
  // return.
  HF_TRY_STATUS(files.SyncDirectory(ManifestDirectory(config)));
  auto newest = ReadNewestCheckpoint(files, config, manifest);
  if (!newest) {  // The store would restore the metadata, but it is opened later.
    const std::string path =
        aof::JoinPath(ManifestDirectory(config), manifest.checkpoints.back().name);
    const snapshot::Restoration plan = snapshot::PlanRestoration(files, path);
    if (!plan.files.empty() && plan.files.front().name == aof::kCheckpointFile) {
      HF_TRY_STATUS(snapshot::RestoreFiles(files, path, {plan.files.data(), 1}));
      newest = ReadNewestCheckpoint(files, config, manifest);
    }
  }
  if (!newest) return WithReplaceAdvice(std::move(newest).error());
  return *newest ? IndexOfCut((*newest)->metadata.cut_frame) : 0;
}

RaftLogOptions LogOptionsOfDirectory(const StoreParts& parts) {
  return {.file_system = parts.file_system,
          .random = parts.random,
          .directory = RaftDirectory(*parts.config)};
}

Result<bool> DirectoryHasData(const StoreParts& parts) {
  FileSystem& files = *parts.file_system;
  const config::Config& config = *parts.config;
  const std::string directory = config.Text("dir");
  const aof::LogLocation location = HF_TRY(aof::LocateLog(
      files, directory, config.Text("appenddirname"), config.Text("appendfilename")));
  bool has_data = location.checkpoint || !location.sources.empty();
  for (const std::string& name : {config.Text("dbfilename"), std::string(aof::kCheckpointFile)})
    has_data |= !name.empty() && HF_TRY(files.Exists(aof::JoinPath(directory, name)));
  return has_data;
}

Result<NodeIdentity> InitCluster(const StoreParts& parts, NodeId id, const NodeAddress& address,
                                 uint32_t level, const GroupSeed* seed) {
  HF_TRY_STATUS(CheckSoleMember(id, address));
  FileSystem& files = *parts.file_system;
  const config::Config& config = *parts.config;
  const auto node_lock = HF_TRY(LockNode(parts));
  HF_TRY_STATUS(RefuseExistingNode(parts));
  NodeIdentity identity{.cluster_id = DrawClusterId(*parts.random, 0), .id = id};
  std::optional<GroupSeed> planted;
  if (seed != nullptr) planted = HF_TRY(PrepareForGroupSeed(parts, *seed, identity.cluster_id));
  const FoundingSnapshot founding =
      HF_TRY(SnapshotStandaloneStore(parts, level, std::move(planted)));
  const aof::Manifest& saved = founding.manifest;
  const auto store_lock = HF_TRY(LockOutStores(parts));
  if (HF_TRY(aof::ReadManifest(files, ManifestPath(config))) != saved) {
    return MakeError(ErrorCode::kBusy,
                     fmt::format("another process has used {} meanwhile: run 'cluster init' again",
                                 config.Text("dir")));
  }
  HF_CHECK(saved.hash_key && !saved.checkpoints.empty());
  HF_CHECK(seed == nullptr || !seed->hash_key || seed->hash_key == saved.hash_key);
  LogPoint base{
      .index = HF_TRY(ReadSnapshotIndex(files, config)), .term = kTermOfNewCluster, .members = {}};
  base.members.Put({.id = id, .votes = true, .address = address});
  HF_TRY_STATUS(CreateRaftDirectory(parts, {.term = kTermOfNewCluster}));
  HF_TRY_STATUS(RaftLog::Reset(LogOptionsOfDirectory(parts), base));
  if (founding.users) HF_TRY_STATUS(WriteSettledUsers(files, config, *founding.users));
  HF_TRY_STATUS(WriteNodeFile(files, config, {.identity = identity}));
  HF_TRY_STATUS(SwitchToSingleCheckpoint(parts, saved, {identity.cluster_id, identity.group_id},
                                         *saved.hash_key, saved.checkpoints.back()));
  return identity;
}

Status PrepareJoin(const StoreParts& parts, const NodeIdentity& identity) {
  if (identity.cluster_id == 0 || identity.id == 0)
    return MakeError(ErrorCode::kInvalidArgument, "the ids of a cluster and a node cannot be 0");
  if (identity.seeds.size() > kMostSeedsOfNode) {
    return MakeError(ErrorCode::kInvalidArgument,
                     fmt::format("a node can have at most {} seeds", kMostSeedsOfNode));
  }
  for (const NodeAddress& seed : identity.seeds) HF_TRY_STATUS(CheckHostOf(seed));
  FileSystem& files = *parts.file_system;
  const config::Config& config = *parts.config;
  const auto node_lock = HF_TRY(LockNode(parts));
  const auto store_lock = HF_TRY(LockOutStores(parts));
  HF_TRY_STATUS(RefuseExistingNode(parts));
  HF_TRY_STATUS(RefuseDirectoryWithData(parts));
  HF_TRY_STATUS(files.CreateDirectory(ManifestDirectory(config)));
  HF_TRY_STATUS(files.SyncDirectory(config.Text("dir")));
  aof::Manifest manifest;
  for (uint8_t& byte : manifest.hash_key.emplace())
    byte = static_cast<uint8_t>(parts.random->NextRandom());
  // An empty standalone manifest comes first, so raft.node without a manifest is always damage.
  HF_TRY_STATUS(aof::WriteManifest(files, ManifestPath(config), manifest));
  HF_TRY_STATUS(CreateRaftDirectory(parts, {}));
  HF_TRY_STATUS(WriteNodeFile(files, config, {.identity = identity}));
  manifest.cluster = {.cluster_id = identity.cluster_id, .group_id = identity.group_id};
  return aof::WriteManifest(files, ManifestPath(config), manifest);
}

// raft.node changes first and the manifest last, and the node does not start in between. Otherwise
// it could bring the new list of members to the nodes of the old cluster.
Result<NodeIdentity> RecoverAsSingleNode(const StoreParts& parts, const NodeAddress& address) {
  FileSystem& files = *parts.file_system;
  const config::Config& config = *parts.config;
  HF_TRY_STATUS(RequireManifestOfNode(parts));  // No lock file is left in an unrelated directory.
  const auto node_lock = HF_TRY(LockNode(parts));
  aof::Manifest manifest = HF_TRY(RequireManifestOfNode(parts));
  HF_CHECK(manifest.cluster.has_value());
  aof::ClusterMark& mark = *manifest.cluster;
  const NodeId id = HF_TRY(ReadNodeFileOf(files, ManifestPath(config), mark)).identity.id;
  HF_TRY_STATUS(CheckSoleMember(id, address));
  const uint64_t snapshot_index = HF_TRY(ReadSnapshotIndex(files, config));
  if (snapshot_index == 0) {
    return MakeError(ErrorCode::kInvalidArgument,
                     fmt::format("the node in {} has not received any data from its cluster: "
                                 "recover another node, or restore a backup",
                                 config.Text("dir")));
  }
  const auto log = HF_TRY(OpenLogForRecovery(parts, snapshot_index));
  const PrimaryPosition position = HF_TRY(ReadFinalPosition(parts, manifest, *log, snapshot_index));
  NodeIdentity identity{.cluster_id = DrawClusterId(*parts.random, mark.cluster_id),
                        .group_id = mark.group_id,
                        .id = id};
  HF_TRY_STATUS(
      WriteNodeFile(files, config, {.identity = identity, .recovered_from = mark.cluster_id}));
  HF_TRY_STATUS(
      AppendRecoveryNotes(parts, *log, {.id = id, .votes = true, .address = address}, position));
  mark.cluster_id = identity.cluster_id;
  HF_TRY_STATUS(aof::WriteManifest(files, ManifestPath(config), manifest));
  WarnOfFormerPrimary(parts, position);
  return identity;
}

Status InstallCheckpoint(const StoreParts& parts, const LogPoint& base) {
  HF_CHECK(base.index >= kLeastBaseIndex && base.term != 0);
  FileSystem& files = *parts.file_system;
  const config::Config& config = *parts.config;
  const std::string incoming = IncomingDirectory(config);
  const aof::Manifest manifest = HF_TRY(RequireManifestOfNode(parts));
  HF_CHECK(manifest.cluster.has_value());
  const uint64_t own_index = HF_TRY(ReadSnapshotIndex(files, config));
  if (own_index >= base.index) {
    HF_TRY_STATUS(PrepareLogForSnapshot(parts, own_index, base));
    return aof::RemoveCheckpointDirectory(files, incoming);
  }
  const snapshot::CheckpointMetadata metadata = HF_TRY(snapshot::ReadCheckpoint(files, incoming));
  if (IndexOfCut(metadata.cut_frame) != base.index) {
    return MakeError(ErrorCode::kCorruption,
                     fmt::format("checkpoint {} ends at entry {} instead of {}", incoming,
                                 IndexOfCut(metadata.cut_frame), base.index));
  }
  HF_TRY_STATUS(PrepareLogForSnapshot(parts, own_index, base));
  const int64_t sequence =
      manifest.checkpoints.empty() ? 1 : manifest.checkpoints.back().sequence + 1;
  const aof::CheckpointEntry entry{
      .name = aof::CheckpointName(config.Text("appendfilename"), sequence),
      .sequence = sequence,
      .id = metadata.id};
  const std::string path = aof::JoinPath(ManifestDirectory(config), entry.name);
  HF_TRY_STATUS(aof::RemoveCheckpointDirectory(files, path));
  HF_TRY_STATUS(files.Rename(incoming, path));
  HF_TRY_STATUS(files.SyncDirectory(ManifestDirectory(config)));
  // The sender's hot list says more than the use record of a node that has fallen behind.
  const std::string record = aof::JoinPath(config.Text("dir"), DataDirectory::kUseRecordName);
  if (files.Exists(record).value_or(false)) static_cast<void>(files.Unlink(record));
  return SwitchToSingleCheckpoint(parts, manifest, *manifest.cluster, metadata.hash_key, entry);
}

}  // namespace holdfast::cluster
