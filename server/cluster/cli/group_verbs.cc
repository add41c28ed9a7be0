#include "server/cluster/cli/group_verbs.h"

#include <fmt/core.h>

#include <chrono>
#include <cstdint>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "server/cluster/cli/node_versions.h"
#include "server/cluster/cli/remote_groups.h"
#include "server/cluster/cli/terminal_text.h"

namespace holdfast::cluster {
namespace {

constexpr RemoteGroups::Patience kStepPatience{60};

std::string FlagWord(bool is_set) { return is_set ? "1" : "0"; }

std::string LossWord(const ClusterCommand& command) {
  return command.for_import ? "import" : FlagWord(command.accept_loss);
}

Result<RemoteGroups> ReachShardedCluster(const ClusterCommand& command,
                                         const config::Config& config) {
  RemoteGroups groups = HF_TRY(RemoteGroups::For(command, config));
  if (groups.map()) return groups;
  return MakeError(ErrorCode::kInvalidArgument,
                   "the cluster is not sharded. Prepare a second group with 'holdfast-server "
                   "cluster add-group', and start its node. If this is a root that was restored "
                   "from before the sharding, stop it, because it serves all slots");
}

std::vector<std::string> PlacementRequest(const ClusterCommand& command) {
  std::vector<std::string> request = {"cancel", FlagWord(command.dry_run)};
  if (command.ignores_room && !command.dry_run) request[1] = "force";
  if (command.verb == Verb::kRebalance) {
    request[0] = "rebalance";
    request.insert(request.end(), command.weights.begin(), command.weights.end());
  } else if (command.verb == Verb::kDrain) {
    request[0] = "drain";
    request.push_back(command.group);
  } else if (command.verb == Verb::kMove) {
    request[0] = "move";
    request.insert(request.end(), {command.slots, command.group});
  }
  return request;
}

// Another command may have cancelled or changed the plan, even before `planned` was read.
Status CheckPlanWasCompleted(const ClusterCommand& command, const commands::SlotMap& planned,
                             const commands::SlotMap& map) {
  commands::ShardSet missed;
  if (command.verb == Verb::kDrain) {
    missed = map.ShardsOf(command.group);
  } else if (command.verb == Verb::kMove) {
    missed = HF_TRY(commands::ParseSlotRanges(command.slots)) & ~map.ShardsOf(command.group);
  } else if (command.verb == Verb::kRebalance) {
    for (size_t shard = 0; shard < commands::kMapShards; ++shard)
      missed[shard] = map.owners[shard].group != planned.owners[shard].wanted;
  }
  if (missed.none()) return {};
  return MakeError(ErrorCode::kUnavailable,
                   fmt::format("the slots {} have not moved as planned, because another command "
                               "has cancelled or changed the plan",
                               commands::FormatSlotRanges(missed)));
}

// The root goes on without this process, so an interrupted wait loses nothing.
Status AwaitPlacement(const ClusterCommand& command, RemoteGroups& groups) {
  constexpr std::chrono::milliseconds kSettledPollPause{100};
  constexpr std::chrono::seconds kProgressInterval{1};
  HF_TRY_STATUS(groups.RenewMap());
  const commands::SlotMap planned = *groups.map();
  std::string shown;
  auto next_line = std::chrono::steady_clock::now();
  while (true) {
    Result<std::string> progress = groups.AskRoot({"settled"}, RemoteGroups::kNoLimit);
    if (!progress) {
      progress.error().message += ". The moves go on; see 'holdfast-server cluster status'";
      return std::unexpected(std::move(progress).error());
    }
    if (*progress == "yes") break;
    if (const auto now = std::chrono::steady_clock::now(); now >= next_line && *progress != shown) {
      shown = *std::move(progress);
      next_line = now + kProgressInterval;
      PrintLines(shown);
    }
    std::this_thread::sleep_for(kSettledPollPause);
  }
  HF_TRY_STATUS(groups.RenewMap());
  HF_TRY_STATUS(CheckPlanWasCompleted(command, planned, *groups.map()));
  PrintLines("No slots are left to move.");
  return {};
}

void PrintChanges(const ClusterCommand& command, const std::string& changes) {
  PrintLines(changes);
  if (command.dry_run) PrintLines("This was a dry run, and nothing was changed.");
}

// The moves are cancelled whether or not the newest map can be fetched.
void PrintUnfinishedDrains(RemoteGroups& groups) {
  static_cast<void>(groups.RenewMap());
  const std::optional<commands::SlotMap>& map = groups.map();
  if (!map) return;
  for (const commands::MapGroup& group : map->groups) {
    if (group.weight != 0 || map->ShardsOf(group.name).none()) continue;
    PrintLines(fmt::format(
        "The group '{0}' keeps the weight 0, so the next rebalance drains it again. To prevent\n"
        "that, run 'holdfast-server cluster rebalance --weight {0}=1'.",
        group.name));
  }
}

Result<RemoteLeader> FindReplacement(const ClusterCommand& command, RemoteGroups& groups) {
  Result<RemoteLeader> leader = groups.FindLeader(command.group);
  if (leader || groups.contact_group() == command.group) return leader;
  leader.error().message +=
      " at the addresses in the map. Start the new group, and give the address of one of its nodes "
      "with --at HOST:PORT";
  return leader;
}

void PrintOwnMap(const commands::SlotMap& map) {
  fmt::print("This node has version {} of the map:\n", map.version);
  for (const commands::MapGroup& group : map.groups) {
    const std::string slots = commands::FormatSlotRanges(map.ShardsOf(group.name));
    fmt::print("  Group {}: {}\n", group.name, slots.empty() ? "no slots" : "slots " + slots);
  }
  for (const commands::SlotMove& move : map.moves) {
    fmt::print("  The slots {} are moving from {} to {}.\n",
               commands::FormatSlotRanges(move.shards), move.source, move.target);
  }
}

void PrintWhetherClosed(const RemoteGroups& groups) {
  const commands::MapGroup* listed = groups.map()->FindGroup(groups.contact_group());
  if (listed == nullptr || listed->cluster_id == 0) {
    fmt::print("This group serves nothing, because the root does not list it.\n");
  } else if (groups.is_contact_removed()) {
    fmt::print(
        "This group serves nothing, because it has been removed or replaced. Stop its nodes.\n"
        "They can join the cluster again with empty directories.\n");
  } else if (groups.is_contact_closed()) {
    fmt::print(
        "This group serves nothing, because it is not the one that had its name before. To admit\n"
        "it, run 'holdfast-server cluster replace-group {}'.\n",
        listed->name);
  }
}

}  // namespace

Status RunPlacementVerb(const ClusterCommand& command, const config::Config& config) {
  RemoteGroups groups = HF_TRY(ReachShardedCluster(command, config));
  PrintChanges(command, HF_TRY(groups.AskRoot(PlacementRequest(command), kStepPatience)));
  if (command.verb == Verb::kCancel) PrintUnfinishedDrains(groups);
  if (command.dry_run) return {};
  if (command.waits_for_moves) return AwaitPlacement(command, groups);
  if (command.verb != Verb::kCancel)
    PrintLines("'holdfast-server cluster status' shows the progress.");
  return {};
}

Status RunRemoveGroup(const ClusterCommand& command, const config::Config& config) {
  RemoteGroups groups = HF_TRY(ReachShardedCluster(command, config));
  HF_TRY_STATUS(groups.RenewMap());
  const bool was_listed = groups.map()->FindGroup(command.group) != nullptr;
  std::vector<std::string> request = {"remove", FlagWord(command.dry_run), command.group};
  if (command.accept_loss || command.for_import) {
    HF_TRY_STATUS(RequireUpgradedNodes(groups, "the removal of a lost group"));
    request[0] = "remove-lost";
    request.push_back(LossWord(command));
  }
  const Result<std::string> changes = groups.AskRoot(request, kStepPatience);
  // A request that is repeated after a failover may find its work done.
  if (!changes && (!was_listed || changes.error().code != ErrorCode::kDenied ||
                   !groups.RenewMap() || groups.map()->FindGroup(command.group) != nullptr))
    return std::unexpected(changes.error());
  PrintChanges(command, changes.value_or("The group is removed."));
  if (!command.dry_run) PrintLines("Stop its nodes, and delete their data directories.");
  return {};
}

Status RunReplaceGroup(const ClusterCommand& command, const config::Config& config) {
  RemoteGroups groups = HF_TRY(ReachShardedCluster(command, config));
  if (command.for_import) HF_TRY_STATUS(RequireUpgradedNodes(groups, "--for-import"));
  RemoteGroups own = groups;
  if (command.group_address) {
    own = HF_TRY(RemoteGroups::Through(groups.contact().At(*command.group_address)));
    if (own.contact_group() != command.group) {
      return MakeError(ErrorCode::kInvalidArgument,
                       "the node of --at does not belong to the group " + command.group);
    }
    if (command.group == groups.root_name()) groups = own;
  } else if (groups.map()->FindGroup(command.group) == nullptr) {
    HF_TRY_STATUS(own.RenewMap());
    if (own.map()->FindGroup(command.group) == nullptr)
      return MakeError(ErrorCode::kNotFound, "the cluster has no group " + command.group);
  }
  const RemoteLeader leader = HF_TRY(FindReplacement(command, own));
  const NodeAddress address = HF_TRY(groups.contact().At(leader.address).AnnouncedAddress());
  std::vector<std::string> request = {"replace",
                                      FlagWord(command.dry_run),
                                      command.group,
                                      fmt::format("{:016x}", leader.cluster_id),
                                      LossWord(command),
                                      fmt::format("{:016x}", leader.id),
                                      address.host,
                                      std::to_string(address.port),
                                      std::to_string(address.peer_port)};
  if (!command.settings_from.empty()) request.push_back(command.settings_from);
  PrintChanges(command, HF_TRY(groups.AskRoot(request, kStepPatience)));
  return {};
}

void PrintGroupStatus(const RemoteCluster& contact) {
  constexpr RemoteGroups::Patience kStatusPatience{2};
  Result<RemoteGroups> groups = RemoteGroups::Through(contact);
  if (groups && !groups->has_several()) {
    const std::string warning =
        contact.Ask({"CLUSTER", "GROUP", "warning"}, kStatusPatience).value_or("");
    if (!warning.empty()) PrintLines("WARNING: " + warning);
  }
  if (!groups || !groups->map()) return;
  fmt::print("\nThis node belongs to the group {}, and the root is {}.\n", groups->contact_group(),
             groups->root_name());
  PrintWhetherClosed(*groups);
  const Result<std::string> status = groups->AskRoot({"status"}, {}, kStatusPatience);
  if (status) return PrintLines(*status);
  PrintLines("The root gives no status: " + status.error().message);
  PrintOwnMap(*groups->map());
}

}  // namespace holdfast::cluster
