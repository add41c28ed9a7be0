#include "server/cluster/shard/group_admission.h"

#include <fmt/core.h>

#include <string>
#include <utility>
#include <vector>

#include "engine/config/config_values.h"
#include "engine/support/parse_text.h"
#include "holdfast/check.h"
#include "server/cluster/shard/group_messages.h"
#include "server/cluster/shard/message_text.h"
#include "server/cluster/shard/planner.h"

namespace holdfast::cluster {

Result<commands::MapGroup> ParseNewGroup(std::string_view name, std::string_view cluster_id,
                                         std::span<const std::string_view> member) {
  HF_CHECK(member.size() == 4);
  HF_TRY_STATUS(CheckGroupName(name));
  const uint64_t group_id = ParseNumber<uint64_t>(cluster_id, 16).value_or(0);
  const auto node_id = ParseNumber<uint64_t>(member[0], 16);
  if (group_id == 0 || !node_id)
    return RefuseRequest("IDs must be hexadecimal numbers, and a cluster ID must not be 0");
  const auto port = ParseNumber<uint16_t>(member[2]);
  const commands::NodeAddress address{.host = std::string(member[1]),
                                      .port = port.value_or(0),
                                      .peer_port = ParseNumber<uint16_t>(member[3]).value_or(0)};
  if (!port || !IsValidMapAddress(address))
    return RefuseRequest("the member needs a valid host, port and peer port");
  return commands::MapGroup{.name = std::string(name),
                            .cluster_id = group_id,
                            .members = {{.id = *node_id, .address = address}}};
}

Status CheckClusterIdIsFree(const commands::SlotMap& map, const commands::MapGroup& group) {
  for (const commands::MapGroup& other : map.groups) {
    if (other.cluster_id == group.cluster_id && other.name != group.name)
      return RefuseRequest(fmt::format("that cluster ID belongs to the group '{}'", other.name));
  }
  return {};
}

Result<commands::SlotMap> GroupAdmission::MakeOwnMap() const {
  const commands::ClusterView view = term_.parts().view();
  if (view.level < commands::kSharedSettingsLevel)
    return RefuseRequest("a second group needs level 2; run `cluster upgrade` first");
  const std::vector<std::string> words = term_.parts().config->Words("cluster-initial-group");
  const bool has_name = !words.empty() && commands::IsValidGroupName(words.front());
  commands::MapGroup own{.name = has_name ? words.front() : "main",
                         .cluster_id = term_.cluster_id()};
  for (const commands::MemberView& member : view.members)
    own.members.push_back({.id = member.id, .address = member.address});
  return commands::MakeFirstMap({std::move(own)});
}

Status GroupAdmission::Add(const commands::MapGroup& group) {
  const auto placement = term_.placement();
  commands::SlotMap map =
      HF_TRY(placement != nullptr ? Result<commands::SlotMap>(placement->map()) : MakeOwnMap());
  HF_TRY_STATUS(CheckClusterIdIsFree(map, group));
  if (removed_ids_.contains(group.cluster_id))
    return RefuseRequest(
        fmt::format("the group '{}' has been removed; stop its nodes", group.name));
  if (commands::MapGroup* listed = map.FindGroup(group.name)) {
    if (listed->cluster_id == group.cluster_id && placement != nullptr) return {};
    if (listed->cluster_id != 0) {
      return RefuseRequest(
          fmt::format("the cluster already has a group '{}'; if that is lost, run `cluster "
                      "replace-group`",
                      group.name));
    }
    listed->cluster_id = group.cluster_id;
    if (listed->members.size() <= 1) listed->members = group.members;
  } else {
    const auto cross_slot =
        term_.parts().config->Enum<config::ClusterCrossSlot>("cluster-cross-slot");
    if (map.groups.size() == 1 && cross_slot != config::ClusterCrossSlot::kRefuse) {
      return RefuseRequest(
          "a second group needs `cluster-cross-slot refuse`, because keys of different slots can "
          "then no longer be used together");
    }
    if (map.groups.size() == commands::kMostGroups)
      return RefuseRequest(fmt::format("a cluster has at most {} groups", commands::kMostGroups));
    map.groups.push_back(group);
  }
  HF_TRY_STATUS(term_.Decide(std::move(map)));
  term_.Log(LogLevel::kNotice, fmt::format("The group '{}' has been added", group.name));
  return {};
}

}  // namespace holdfast::cluster
