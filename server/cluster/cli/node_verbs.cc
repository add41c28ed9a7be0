#include "server/cluster/cli/node_verbs.h"

#include <fmt/core.h>

#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "engine/scratch/cluster_backup.h"
#include "engine/support/parse_text.h"
#include "server/cluster/cli/group_verbs.h"
#include "server/cluster/cli/remote_cluster.h"
#include "server/cluster/cli/remote_groups.h"
#include "server/cluster/cli/sharded_backup.h"
#include "server/cluster/cli/terminal_text.h"

namespace holdfast::cluster {
namespace {

constexpr std::string_view kStatusErrorMark = "\nError:   ";

// A node that has just started, or a follower just after a change, needs a moment to catch up.
Result<std::string> AskForSettledStatus(const RemoteCluster& cluster) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(2);
  while (true) {
    std::string status = HF_TRY(cluster.Ask({"CLUSTER", "STATUS"}));
    if (!status.contains(kStatusErrorMark) || std::chrono::steady_clock::now() >= deadline)
      return status;
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
  }
}

}  // namespace

Status RunStatus(const ClusterCommand& command, const config::Config& config) {
  const RemoteCluster cluster = HF_TRY(RemoteCluster::For(command, config));
  const std::string status = ForTerminal(HF_TRY(AskForSettledStatus(cluster)));
  fmt::print("{}{}", status, status.ends_with('\n') ? "" : "\n");
  if (status.contains("\nLeader:  none\n")) {
    fmt::print(
        "This node knows no leader. Check the status of the other nodes too. If a majority of the\n"
        "voters is lost for good, see 'holdfast-server cluster recover' in the manual.\n");
  }
  PrintGroupStatus(cluster);
  if (!status.contains(kStatusErrorMark)) return {};
  return MakeError(ErrorCode::kInvalidArgument,
                   "the cluster lacks a password or a user of this node's configuration. To apply "
                   "it, run 'holdfast-server cluster apply' with that configuration");
}

// A backup can take hours, so the verb waits for as long as the connection lasts.
Status RunBackup(const ClusterCommand& command, const StoreParts& parts) {
  constexpr std::chrono::weeks kNoLimit{52};
  const RemoteCluster cluster = HF_TRY(RemoteCluster::For(command, *parts.config));
  if (!command.stale) {
    RemoteGroups groups = HF_TRY(RemoteGroups::For(command, *parts.config));
    // A follower's map may still lack a new group.
    if (groups.map() && !groups.has_several()) HF_TRY_STATUS(groups.RenewMap());
    // A cluster that has shrunk to one group keeps using its folder.
    if (groups.has_several() ||
        (groups.map() &&
         ReadClusterBackup(*parts.file_system, command.directory).value_or(std::nullopt)))
      return BackUpAllGroups(groups, command.directory, parts);
  }
  HF_TRY(command.stale ? cluster.Ask({"BACKUP", "TO", command.directory, "STALE"}, kNoLimit)
                       : cluster.Ask({"BACKUP", "TO", command.directory}, kNoLimit));
  fmt::print("The backup is in {} on the node's machine.\n", ForTerminal(command.directory));
  const Result<RemoteGroups> groups = RemoteGroups::Through(cluster);
  if (!groups || !groups->has_several()) return {};
  const std::string warning = "it has only the slots of the group " + groups->contact_group();
  if (!command.stale)
    return MakeError(ErrorCode::kUnavailable, "repeat the backup, because " + warning);
  fmt::print("The cluster is sharded, so {}.\n", warning);
  return {};
}

Status RunRemove(const ClusterCommand& command, const config::Config& config) {
  const RemoteCluster cluster = HF_TRY(RemoteCluster::For(command, config));
  const NodeId id = command.id != 0 ? command.id : HF_TRY(cluster.ContactId());
  std::vector<ListedNode> members = HF_TRY(cluster.Members());
  const std::string name = HF_TRY(NameOfMember(members, id));
  HF_TRY(cluster.Ask({"CLUSTER", "FORGET", name}));
  std::erase_if(members, [id](const ListedNode& member) { return member.id == id; });
  const auto is_gone = [id](NodeId, const std::vector<ListedNode>& now) {
    return FindListed(now, id) == nullptr;
  };
  HF_TRY(cluster.AwaitLeader(members, is_gone, "the removal"));
  fmt::print(
      "The node {} is no longer a member.\nStop it if it still runs. To add it again, empty its "
      "data directory and use 'cluster join'.\n",
      name);
  return {};
}

Status RunTransfer(const ClusterCommand& command, const config::Config& config) {
  const RemoteCluster cluster = HF_TRY(RemoteCluster::For(command, config));
  const std::vector<ListedNode> members = HF_TRY(cluster.Members());
  const std::string info = HF_TRY(cluster.Ask({"CLUSTER", "INFO"}));
  const std::optional<NodeId> previous = ReadNodeId(FindInfoField(info, "raft_leader_id"));
  if (command.id == 0) {
    HF_TRY(cluster.Ask({"CLUSTER", "TRANSFER"}));
  } else if (previous != command.id) {
    const std::string name = HF_TRY(NameOfMember(members, command.id));
    HF_TRY(cluster.Ask({"CLUSTER", "TRANSFER", name}));
  }
  const auto has_moved = [&](NodeId leader, const std::vector<ListedNode>&) {
    return command.id == 0 ? previous != leader : leader == command.id;
  };
  const ListedNode leader = HF_TRY(cluster.AwaitLeader(members, has_moved, "the transfer"));
  fmt::print("The node {} is the leader.\n", leader.name);
  return {};
}

}  // namespace holdfast::cluster
