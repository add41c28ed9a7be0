// Implements holdfast/cluster.h: the Db of a node, which outlives the node's stores.
#include <chrono>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "aof/posix_file_system.h"
#include "engine/config/loss_report.h"
#include "engine/embed/embedded_parts.h"
#include "engine/embed/exit_registration.h"
#include "engine/execution/added_commands.h"
#include "engine/execution/execution.h"
#include "engine/store.h"
#include "holdfast/check.h"
#include "holdfast/cluster.h"
#include "server/cluster/bootstrap/group_node.h"
#include "server/cluster/embed/kept_commands.h"
#include "server/cluster/embed/node_access.h"
#include "server/cluster/embed/node_admission.h"
#include "server/cluster/embed/node_session.h"
#include "server/cluster/embed/role_callbacks.h"
#include "server/cluster/node/node_settings.h"
#include "server/cluster/node/node_setup.h"
#include "server/cluster/node/served_node.h"
#include "server/cluster/raft/libraft.h"
#include "server/embed/embedded_server.h"
#include "server/tls/certificate_maker.h"

namespace holdfast {
namespace cluster {
namespace {

Status CheckNodeOptions(const Options& options, const ClusterOptions& cluster) {
  const auto invalid = [](const char* message) {
    return MakeError(ErrorCode::kInvalidArgument, message);
  };
  if (options.directory.empty()) return invalid("a node of a cluster needs a directory");
  if (cluster.address.empty()) return invalid("a node of a cluster needs an address");
  if (cluster.peer_port == 0) return invalid("a node of a cluster needs a peer_port");
  if (cluster.peer_port == cluster.client_port)
    return invalid("peer_port and client_port must differ");
  // A longer time could overflow the clock's nanoseconds.
  for (const auto timeout : {cluster.join_timeout, cluster.store_timeout}) {
    if (timeout.count() < 0 || timeout > std::chrono::years(1))
      return invalid("join_timeout and store_timeout must be between 0 and a year");
  }
  return {};
}

// The node reads these files again when they change, and the program may change its directory.
std::string AbsoluteCertificatePath(const std::string& path) {
  std::error_code failed;
  const std::filesystem::path absolute = std::filesystem::absolute(path, failed);
  return failed || path.empty() ? path : absolute.string();
}

Status PrepareNodeParts(EmbeddedParts& parts, const Options& options,
                        const ClusterOptions& cluster) {
  HF_TRY_STATUS(parts.Prepare(options));
  const std::pair<const char*, std::string> settings[] = {
      {"bind", cluster.address},
      {"port", std::to_string(cluster.client_port)},
      {"cluster-port", std::to_string(cluster.peer_port)},
      {"cluster-tls-cert-file", AbsoluteCertificatePath(cluster.certificate_file)},
      {"cluster-tls-key-file", AbsoluteCertificatePath(cluster.key_file)},
      {"cluster-tls-ca-cert-file", AbsoluteCertificatePath(cluster.ca_file)}};
  for (const auto& [name, value] : settings) {
    if (!value.empty()) HF_TRY_STATUS(parts.Set(name, value));
  }
  return {};
}

// A running node with all that it needs.
class EmbeddedNode final : private server::HostProgram {
 public:
  explicit EmbeddedNode(const ClusterOptions& options)
      : callbacks_(options.on_leader, options.on_follower),
        access_(std::make_shared<NodeAccess>(options.store_timeout)) {}
  ~EmbeddedNode() override { static_cast<void>(Close()); }
  EmbeddedNode(const EmbeddedNode&) = delete;
  EmbeddedNode& operator=(const EmbeddedNode&) = delete;

  Status Start(const Options& options, const ClusterOptions& cluster) {
    const auto deadline = std::chrono::steady_clock::now() + cluster.join_timeout;
    HF_TRY_STATUS(PrepareNodeParts(parts_, options, cluster));
    access_->Attach(HF_TRY(StartNode(cluster, deadline)));
    if (const StoreParts& parts = parts_.parts(); parts.logger != nullptr) {
      config::ReportLossesAtStart(*parts.config, {.has_cold_tier = true, .is_cluster_node = true},
                                  *parts.logger);
    }
    // The node saves its state while it stops, and the Raft log has its acknowledged writes.
    HF_TRY_STATUS(exit_.Register({.stop_clients = [this] { StopAtExit(); }, .save = [] {}}));
    return cluster.on_leader || cluster.on_follower ? callbacks_.Start() : Status();
  }
  // The node stops first, because a callback may be waiting in a blocking command.
  Status Close() {
    const Status stopped = access_->Close();
    callbacks_.Finish();
    return stopped;
  }

  const std::shared_ptr<NodeAccess>& access() const { return access_; }
  KeptCommands& commands() { return commands_; }

 private:
  // A client may not stop the program's node.
  bool RequestShutdown() override { return false; }

  Result<std::unique_ptr<ServedNode>> StartNode(const ClusterOptions& cluster,
                                                std::chrono::steady_clock::time_point deadline) {
    const StoreParts& parts = parts_.parts();
    if (HasInitialGroup(*parts.config))
      return StartListedNode(parts, cluster, ServingOptions(), deadline);
    std::optional<NodeIdentity> identity = HF_TRY(ReadNodeIdentity(parts));
    // An earlier attempt may have prepared the directory without being admitted.
    // The start reports any error of the files, once it has locked the directory.
    const bool is_new = !identity || ReadSnapshotIndex(*parts.file_system, *parts.config) == 0U;
    if (!identity) identity = HF_TRY(FoundOrJoin(parts, cluster, deadline));
    auto node = HF_TRY(ServedNode::Start(parts, *std::move(identity), ServingOptions()));
    if (is_new) HF_TRY_STATUS(AwaitFirstVote(*node, deadline));
    return node;
  }
  void StopAtExit() {
    callbacks_.Cancel();
    parts_.SilenceLogger();
    static_cast<void>(access_->Close());
  }
  ServedNodeOptions ServingOptions() {
    const config::Config& config = *parts_.parts().config;
    ServedNodeOptions options;
    options.server.is_spare_file = server::IsReservedFile;
    options.server.host = this;
    options.server.tcp = config.Integer("port") != 0 || config.Integer("tls-port") != 0;
    options.prepare = [this](Store& store) { return commands_.AddAllTo(store); };
    options.on_leadership = [this](uint64_t term) { callbacks_.Post(term); };
    options.on_failure = [this](const Error& error) {
      access_->Fail(error);
      callbacks_.Post(0);
      if (Logger* logger = parts_.parts().logger)
        logger->Write(LogLevel::kWarning, "The node has failed: " + error.message);
    };
    return options;
  }

  EmbeddedParts parts_;
  KeptCommands commands_;
  RoleCallbacks callbacks_;
  const std::shared_ptr<NodeAccess> access_;  // The sessions have it too.
  ExitRegistration exit_;
};

class ClusterDb final : public Db {
 public:
  explicit ClusterDb(std::unique_ptr<EmbeddedNode> node) : node_(std::move(node)) {}
  ~ClusterDb() override {
    // The threads do not exist in a child, and the files are the parent's.
    if (access().InForkedChild()) {
      static_cast<void>(node_.release());  // NOLINT(bugprone-unused-return-value)
    } else {
      static_cast<void>(node_->Close());  // The last callbacks may still use this object.
    }
  }
  ClusterDb(const ClusterDb&) = delete;
  ClusterDb& operator=(const ClusterDb&) = delete;

  std::unique_ptr<DbSession> NewSession() override {
    return std::make_unique<NodeSession>(node_->access());
  }
  Status Close() override { return access().InForkedChild() ? Status() : node_->Close(); }
  Status AddCommand(CommandDeclaration declaration, CommandHandler handler) override {
    return WithStore([&](Store& present) {
      return node_->commands().Add(present, std::move(declaration), std::move(handler));
    });
  }
  Status RemoveCommand(std::string_view name) override {
    return WithStore([&](Store& present) { return node_->commands().Remove(present, name); });
  }
  // The node itself loads the modules of one store into the next.
  Status LoadModule(const std::string& path, std::span<const std::string> args) override {
    return WithStore([&](Store& present) -> Status {
      const auto turn = HF_TRY(present.execution().added_commands().TakeTurn());
      return present.modules().Load({.path = path, .args = {args.begin(), args.end()}}, false);
    });
  }
  Status UnloadModule(std::string_view name) override {
    return WithStore([&](Store& present) -> Status {
      const auto turn = HF_TRY(present.execution().added_commands().TakeTurn());
      return present.modules().Unload(name);
    });
  }
  Store& store() override {
    Store* found = nullptr;
    const Status reached = WithStore([&found](Store& present) {
      found = &present;
      return Status();
    });
    HF_CHECK(reached.has_value());
    return *found;
  }
  Result<int> Connect() { return access().Connect(access().store_timeout(), false); }

 private:
  NodeAccess& access() { return *node_->access(); }
  Status WithStore(const std::function<Status(Store&)>& use) {
    return access().WithStore(access().store_timeout(), use);
  }

  std::unique_ptr<EmbeddedNode> node_;
};

class NodeSetup final : public ClusterSetup {
 public:
  explicit NodeSetup(ClusterOptions cluster) : cluster_(std::move(cluster)) {}

  Result<std::unique_ptr<Db>> Open(const Options& options) const override {
    HF_TRY_STATUS(CheckNodeOptions(options, cluster_));
    auto node = std::make_unique<EmbeddedNode>(cluster_);
    HF_TRY_STATUS(node->Start(options, cluster_));
    return std::make_unique<ClusterDb>(std::move(node));
  }

  Status Recover(const Options& options) const {
    HF_TRY_STATUS(ExitRegistration::CheckNotExiting());
    HF_TRY_STATUS(CheckNodeOptions(options, cluster_));
    HF_TRY_STATUS(CheckLibraft());
    EmbeddedParts parts;
    HF_TRY_STATUS(PrepareNodeParts(parts, options, cluster_));
    HF_TRY(RecoverNode(parts.parts()));
    return {};
  }

 private:
  const ClusterOptions cluster_;
};

// Returns the text of the reply. The program's own session has all permissions.
Result<std::string> AskOwnNode(Db& db, std::initializer_list<std::string_view> command) {
  if (dynamic_cast<ClusterDb*>(&db) == nullptr)
    return MakeError(ErrorCode::kUnsupported, "the store is not a node of a cluster");
  Reply reply = db.NewSession()->Execute(command);
  if (!reply.IsError()) return std::move(reply.text);
  const bool is_refusal = reply.text.starts_with("ERR ");
  return MakeError(is_refusal ? ErrorCode::kInvalidArgument : ErrorCode::kUnavailable,
                   std::move(reply.text));
}

}  // namespace
}  // namespace cluster

std::shared_ptr<const ClusterSetup> Cluster(ClusterOptions options) {
  return std::make_shared<cluster::NodeSetup>(std::move(options));
}

Status MakeClusterCertificates(const std::string& directory, int nodes) {
  constexpr int kMostNodes = 1000;
  if (directory.empty())
    return MakeError(ErrorCode::kInvalidArgument, "the certificates need a directory");
  if (nodes < 1 || nodes > kMostNodes)
    return MakeError(ErrorCode::kInvalidArgument, "the number of nodes must be between 1 and 1000");
  HF_TRY_STATUS(ExitRegistration::CheckNotExiting());
  std::vector<std::string> names;
  for (int node = 1; node <= nodes; ++node) names.push_back("node-" + std::to_string(node));
  aof::PosixFileSystem files;
  return server::tls::MakePeerCertificates(files, directory, names);
}

Result<int> ConnectToNode(Db& db) {
  if (auto* node = dynamic_cast<cluster::ClusterDb*>(&db)) return node->Connect();
  return MakeError(ErrorCode::kUnsupported, "the store is not a node of a cluster");
}

Status UpgradeCluster(Db& db, bool from_this_node) {
  if (from_this_node) {
    const std::string record = HF_TRY(cluster::AskOwnNode(db, {"CLUSTER", "SETTINGS", "CURRENT"}));
    HF_TRY(cluster::AskOwnNode(db, {"CLUSTER", "UPGRADE", record}));
  } else {
    HF_TRY(cluster::AskOwnNode(db, {"CLUSTER", "UPGRADE"}));
  }
  return {};
}

Status ApplyClusterSettings(Db& db) {
  const std::string record = HF_TRY(cluster::AskOwnNode(db, {"CLUSTER", "SETTINGS", "CONFIGURED"}));
  HF_TRY(cluster::AskOwnNode(db, {"CLUSTER", "APPLY", record}));
  return {};
}

Status RecoverCluster(const Options& options) {
  if (const auto* setup = dynamic_cast<const cluster::NodeSetup*>(options.cluster.get()))
    return setup->Recover(options);
  return MakeError(ErrorCode::kInvalidArgument, "the options do not describe a node of a cluster");
}

}  // namespace holdfast
