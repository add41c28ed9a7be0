#include "server/cluster/cli/directory_verbs.h"

#include <fmt/core.h>

#include <asio/io_context.hpp>
#include <atomic>
#include <chrono>
#include <cstdio>
#include <optional>
#include <string>
#include <thread>

#include "engine/config/config.h"
#include "engine/persistence/directory/start_advice.h"
#include "server/cluster/bootstrap/bootstrap_directory.h"
#include "server/cluster/bootstrap/group_node.h"
#include "server/cluster/bootstrap/peer_survey.h"
#include "server/cluster/bootstrap/seed_request.h"
#include "server/cluster/cli/remote_groups.h"
#include "server/cluster/cli/terminal_text.h"
#include "server/cluster/files/node_directory.h"
#include "server/cluster/files/node_map.h"
#include "server/cluster/node/node_settings.h"
#include "server/cluster/node/node_setup.h"
#include "server/cluster/peers/hello_check.h"
#include "server/cluster/raft/initial_voters.h"
#include "server/cluster/raft/libraft.h"
#include "server/process/data_owner.h"
#include "server/tls/certificate_maker.h"

namespace holdfast::cluster {
namespace {

// The id has the form that CLUSTER MYID returns.
void PrintIdentity(const NodeIdentity& identity) {
  fmt::print("Node id: {:016x}{:016x}{:08x}\nCluster id: {:016x}\n", identity.id,
             identity.cluster_id, identity.group_id, identity.cluster_id);
}

Status PrintHowToGrow(const config::Config& config, NodeId id) {
  if (HasInitialGroup(config)) {
    fmt::print(
        "Next, start the server with the same configuration. The other listed nodes join it if\n"
        "their directories are empty.\n");
    return {};
  }
  const NodeAddress address = HF_TRY(AnnouncedAddress(config, id));
  fmt::print(
      "Next, start the server with the same configuration. Then prepare each further node with\n"
      "  holdfast-server cluster join {} [its configuration]\n",
      PeerEndpointText(address));
  return {};
}

// The directory is ready whether or not the map can be read, and the node's start reports damage.
void PrintHowToAdmit(const Result<std::optional<GroupMap>>& found) {
  if (!found || !*found || (*found)->map.groups.size() == 1) return;
  const GroupMap& own = **found;
  fmt::print(
      "The node belongs to the group {0} of a sharded cluster. That group serves nothing until "
      "you\n"
      "start the node and run\n"
      "  holdfast-server cluster replace-group {0} [this configuration]\n",
      own.name);
  fmt::print("If several groups are lost, start a node of each, and begin with the root {}.\n",
             own.map.root().name);
}

// A member with this node's name and address can only be this node before it lost its directory.
// The leader would never admit a second member at that address.
Result<NodeId> FindFormerSelf(const config::Config& config, const NodeIdentity& identity) {
  const NodeAddress own = HF_TRY(AnnouncedAddress(config, identity.id));
  const PeerCredentials credentials = HF_TRY(LoadPeerCredentials(config));
  const Members members = HF_TRY(AskForMembers(credentials.context, identity.seeds.front()));
  for (const Member& member : members.list) {
    if (HaveSameName(member.id, identity.id) && member.address.host == own.host &&
        member.address.peer_port == own.peer_port)
      return member.id;
  }
  return 0;
}

Result<NodeIdentity> AskSeedOnce(const ClusterCommand& command, const StoreParts& parts) {
  const NodeAddress seeds[] = {command.address.value_or(NodeAddress{})};
  NodeIdentity identity = HF_TRY(AskForAdmission(parts, seeds)).identity;
  identity.replaces = command.id;
  if (command.id != 0) return identity;
  // A seed that is opening its store cannot list its members. Only --wait waits for that.
  const Result<NodeId> former = FindFormerSelf(*parts.config, identity);
  if (!former && command.wait.count() != 0) return std::unexpected(former.error());
  identity.replaces = former.value_or(0);
  return identity;
}

Result<NodeIdentity> AskSeedPatiently(const ClusterCommand& command, const StoreParts& parts) {
  constexpr std::chrono::milliseconds kJoinRetryPause(200);
  const auto deadline = std::chrono::steady_clock::now() + command.wait;
  for (WaitNotice notice;;) {
    Result<NodeIdentity> identity = AskSeedOnce(command, parts);
    if (identity || identity.error().code != ErrorCode::kUnavailable ||
        std::chrono::steady_clock::now() >= deadline)
      return identity;
    notice.Note(identity.error().message);
    std::this_thread::sleep_for(kJoinRetryPause);
  }
}

// The root may be lost too, and its replacement is admitted only when all groups answer. An empty
// replacement therefore gets its seed from the group of the given node if that is possible.
std::string ChooseSeedSource(const ClusterCommand& command, RemoteGroups& groups) {
  const std::string& contact = groups.contact_group();
  if (!command.is_replacement || !groups.map()) return groups.root_name();
  if (command.group == groups.root_name()) return contact;
  const commands::MapGroup* lost = groups.map()->FindGroup(command.group);
  const bool is_usable = lost != nullptr && lost->cluster_id != 0 && contact != command.group &&
                         !groups.is_contact_closed() && groups.FindLeader(contact, {}).has_value();
  return is_usable ? contact : groups.root_name();
}

Result<GroupSeed> AskForSeedPatiently(const ClusterCommand& command, const StoreParts& parts) {
  constexpr std::chrono::milliseconds kSeedRetryPause(200);
  RemoteGroups groups = HF_TRY(RemoteGroups::For(command, *parts.config));
  const std::string source = ChooseSeedSource(command, groups);
  asio::io_context context(1);
  const std::atomic<bool> stop{false};
  const PeerCaller caller{context, groups.contact().tls(), stop};
  const auto deadline = std::chrono::steady_clock::now() + RemoteGroups::kLeaderPatience;
  while (true) {
    const RemoteLeader leader = HF_TRY(groups.FindLeader(source));
    Result<GroupSeed> seed = AskForGroupSeed(parts, caller, leader.address, command.group);
    if (seed || seed.error().code != ErrorCode::kUnavailable ||
        std::chrono::steady_clock::now() >= deadline)
      return seed;
    std::this_thread::sleep_for(kSeedRetryPause);
  }
}

Status CheckGroupName(const ClusterCommand& command, const GroupSeed& seed) {
  if (ReplacesLostGroup(seed) == command.is_replacement) return {};
  return MakeError(ErrorCode::kInvalidArgument,
                   command.is_replacement
                       ? fmt::format("the cluster has no group {} to replace", seed.name)
                       : fmt::format("the cluster already has the group {}. Add a node to it with "
                                     "'join', or choose another name. If that group is lost, "
                                     "use --replacement",
                                     seed.name));
}

// Root can read the certificates, so the verb would succeed, and only the node's start would fail.
Status PrepareForOwner(const config::Config& config) {
  const std::string directory = config.Text("dir");
  if (const auto warning = server::WarningOfRootFiles(directory))
    fmt::print(stderr, "WARNING: {}\n", ForTerminal(*warning));
  const std::optional<server::DataOwner> owner = server::OwnerOtherThanRoot(directory);
  if (!owner) return {};
  HF_TRY_STATUS(server::KeepOwnerOfData(directory));
  for (const std::string& file :
       {config.Path("cluster-tls-cert-file"), config.Path("cluster-tls-key-file"),
        config.Path("cluster-tls-ca-cert-file")}) {
    if (!server::IsReadDenied(file)) continue;
    const std::string warning = fmt::format(
        "WARNING: The data belongs to the user {0}, who cannot read {1}. Before the node starts as "
        "that user, run 'chown {0} {1}', and let the user enter the file's directory.",
        server::UserName(owner->user), file);
    fmt::print(stderr, "{}\n", ForTerminal(warning));
  }
  server::ReadAsRoot();  // The certificates and an import may belong to root.
  return {};
}

}  // namespace

Status RunCertificates(const ClusterCommand& command, const StoreParts& parts) {
  const std::string directory = config::AbsolutePath(command.directory);
  HF_TRY_STATUS(server::tls::MakePeerCertificates(*parts.file_system, directory, command.names));
  fmt::print(
      "The certificates are in {0}. Configure each node with its own NAME:\n"
      "  cluster-tls-cert-file {0}/NAME.crt\n"
      "  cluster-tls-key-file {0}/NAME.key\n"
      "  cluster-tls-ca-cert-file {0}/ca.crt\n"
      "No node needs ca.key. Keep it secret, because it can grant full access to the data.\n",
      directory);
  return {};
}

Status RunInit(const StoreParts& parts) {
  HF_TRY_STATUS(RefuseUnfinishedFounding(parts));
  HF_TRY_STATUS(PrepareForOwner(*parts.config));
  const Result<NodeIdentity> identity = InitNode(parts);
  if (!identity) return std::unexpected(WithAdvice(identity.error(), parts));
  fmt::print("{} is now the first node of a new cluster.\n", parts.config->Text("dir"));
  PrintIdentity(*identity);
  fmt::print(
      "All nodes share the cluster's users and main parameters. To give it those of a changed\n"
      "configuration, run 'holdfast-server cluster apply'.\n");
  HF_TRY_STATUS(PrintHowToGrow(*parts.config, identity->id));
  PrintHowToAdmit(ReadMapOfSnapshot(parts));
  return {};
}

Status RunJoin(const ClusterCommand& command, const StoreParts& parts) {
  HF_TRY_STATUS(PrepareForOwner(*parts.config));
  HF_TRY_STATUS(RefuseUnfinishedFounding(parts));
  if (command.if_empty) {
    if (const auto present = HF_TRY(ReadNodeIdentity(parts))) {
      fmt::print("{} already belongs to a node, and was not changed.\n", parts.config->Text("dir"));
      PrintIdentity(*present);
      return {};
    }
  }
  const NodeIdentity identity = HF_TRY(AskSeedPatiently(command, parts));
  HF_TRY_STATUS(PrepareJoin(parts, identity));
  fmt::print("{} is now a node that joins the cluster when it starts.\n",
             parts.config->Text("dir"));
  PrintIdentity(identity);
  if (identity.replaces != 0)
    fmt::print("Once it has joined, it removes the member {:016x}.\n", identity.replaces);
  fmt::print(
      "Next, start the server with the same configuration. 'holdfast-server cluster status' shows\n"
      "how far it has caught up.\n");
  return {};
}

// The group reports to the root when its node starts, so a failure here leaves no trace there.
Status RunAddGroup(const ClusterCommand& command, const StoreParts& parts) {
  HF_TRY_STATUS(RefuseUnfinishedFounding(parts));
  const GroupSeed seed = HF_TRY(AskForSeedPatiently(command, parts));
  HF_TRY_STATUS(CheckGroupName(command, seed));
  HF_TRY_STATUS(PrepareForOwner(*parts.config));
  const NodeIdentity identity = HF_TRY(InitNode(parts, commands::kSharedSettingsLevel, &seed));
  fmt::print("{} is now the first node of the group {}.\n", parts.config->Text("dir"), seed.name);
  PrintIdentity(identity);
  HF_TRY_STATUS(PrintHowToGrow(*parts.config, identity.id));
  if (command.is_replacement) {
    fmt::print(
        "The group serves nothing until you admit it with\n"
        "  holdfast-server cluster replace-group {} --for-import [this configuration]\n"
        "Then import its slots from a backup. If you have none, use --accept-loss instead.\n",
        seed.name);
  } else {
    fmt::print(
        "When all its nodes vote, give the group slots with 'holdfast-server cluster "
        "rebalance'.\n");
  }
  return {};
}

Status RunRecover(const StoreParts& parts) {
  HF_TRY_STATUS(CheckLibraft());
  HF_TRY_STATUS(PrepareForOwner(*parts.config));
  HF_TRY_STATUS(RefuseUnfinishedFounding(parts));
  const NodeIdentity identity = HF_TRY(RecoverNode(parts));
  fmt::print(stderr,
             "WARNING: This node has left its cluster by force.\n"
             "WARNING: Acknowledged writes that it had not received are lost, and writes that were "
             "never acknowledged may appear.\n"
             "WARNING: Do not start the other old members again. If a majority of them runs, there "
             "are two clusters with different data.\n");
  fmt::print("{} is now the only node of a new cluster.\n", parts.config->Text("dir"));
  PrintIdentity(identity);
  HF_TRY_STATUS(PrintHowToGrow(*parts.config, identity.id));
  PrintHowToAdmit(ReadNewestMap(parts));
  return {};
}

}  // namespace holdfast::cluster
