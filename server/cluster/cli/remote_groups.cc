#include "server/cluster/cli/remote_groups.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <thread>

#include "engine/commands/cluster_node.h"
#include "engine/support/parse_text.h"
#include "server/cluster/bootstrap/peer_survey.h"
#include "server/cluster/cli/node_client.h"
#include "server/cluster/cli/terminal_text.h"

namespace holdfast::cluster {
namespace {

// A node that is down must not hold up the questions to the others for long.
constexpr std::chrono::seconds kGroupPollTimeout{3};
constexpr std::chrono::milliseconds kGroupPollPause{100};
constexpr size_t kMostLeaderCandidates = 64;

void AddCandidate(std::vector<NodeAddress>& candidates, const NodeAddress& added) {
  const auto is_same = [&added](const NodeAddress& known) {
    return known.host == added.host && known.peer_port == added.peer_port;
  };
  if (candidates.size() < kMostLeaderCandidates && std::ranges::none_of(candidates, is_same))
    candidates.push_back(added);
}

std::string_view WithoutErrorCode(std::string_view reply) {
  if (reply.starts_with("ERR ")) reply.remove_prefix(4);
  return reply;
}

bool MeansFailover(const Error& error) {
  const std::string_view text = WithoutErrorCode(error.message);
  return error.code == ErrorCode::kUnavailable || text.contains(commands::kNotLeaderSentence) ||
         text.starts_with("UNCERTAIN") || text.starts_with("CLUSTERDOWN") ||
         text.starts_with("LOADING");
}

}  // namespace

Result<RemoteGroups> RemoteGroups::Through(RemoteCluster contact) {
  RemoteGroups groups(std::move(contact));
  const Result<std::string> text = groups.contact_.Ask({"CLUSTER", "MAP"});
  // A released version has no maps.
  if (!text && !text.error().message.starts_with("ERR unknown subcommand"))
    return std::unexpected(text.error());
  if (!text || text->empty()) return groups;
  groups.map_ = HF_TRY(commands::ParseSlotMap(*text));
  groups.contact_group_ = HF_TRY(groups.contact_.Ask({"CLUSTER", "GROUPNAME"}));
  if (!commands::IsValidGroupName(groups.contact_group_))
    return MakeError(ErrorCode::kCorruption, "the reply to CLUSTER GROUPNAME is not valid");
  const std::string info = HF_TRY(groups.contact_.Ask({"CLUSTER", "INFO"}));
  groups.contact_id_ = ParseNumber<uint64_t>(FindInfoField(info, "cluster_id"), 16).value_or(0);
  if (const commands::MapGroup* listed = groups.map_->FindGroup(groups.contact_group_))
    groups.listed_id_ = listed->cluster_id;
  return groups;
}

Result<RemoteGroups> RemoteGroups::For(const ClusterCommand& command,
                                       const config::Config& config) {
  const RemoteCluster contact = HF_TRY(RemoteCluster::For(command, config));
  const bool admits = command.verb == Verb::kReplaceGroup || command.verb == Verb::kAddGroup;
  // A group learns of its admission a moment after `replace-group` has ended.
  const auto deadline = std::chrono::steady_clock::now() + kGroupPollTimeout;
  while (true) {
    RemoteGroups groups = HF_TRY(Through(contact));
    // A closed root gets the requests itself, and refuses those that concern other groups.
    if (admits || !groups.is_contact_closed() || groups.contact_group_ == groups.root_name())
      return groups;
    if (groups.is_contact_removed() || std::chrono::steady_clock::now() >= deadline) {
      return MakeError(
          ErrorCode::kDenied,
          "this node's group has not been admitted, or has been removed, so the command would act "
          "on a cluster that the node does not belong to. Use a node of that cluster, or try again "
          "if replace-group has just admitted this group");
    }
    std::this_thread::sleep_for(kGroupPollPause);
  }
}

bool RemoteGroups::is_contact_closed() const {
  return listed_id_ != 0 && listed_id_ != contact_id_;
}

bool RemoteGroups::is_contact_removed() const {
  return listed_id_ == commands::RemovedClusterId(contact_id_);
}

// The map's addresses may be out of date, so each node of the group adds the members that it knows.
std::optional<RemoteLeader> RemoteGroups::LookForLeader(const std::string& group) {
  std::vector<NodeAddress> candidates;
  if (group == contact_group_) {
    candidates.push_back(contact_.address());
    for (const NodeAddress& peer : contact_peers_) AddCandidate(candidates, peer);
  }
  // The map of a restored copy has the members of the group that it was copied from.
  const commands::MapGroup* listed = map_ ? map_->FindGroup(group) : nullptr;
  if (listed != nullptr && (group != contact_group_ || !is_contact_closed())) {
    for (const commands::MapMember& member : listed->members)
      AddCandidate(candidates, member.address);
  }
  for (size_t i = 0; i < candidates.size(); ++i) {
    const RemoteCluster node = contact_.At(candidates[i]);
    if (map_ && node.Ask({"CLUSTER", "GROUPNAME"}, kGroupPollTimeout) != group) continue;
    const Result<std::string> info = node.Ask({"CLUSTER", "INFO"}, kGroupPollTimeout);
    if (!info) continue;
    for (const ListedNode& member : node.Members().value_or(std::vector<ListedNode>())) {
      AddCandidate(candidates, member.address);
      if (group == contact_group_) AddCandidate(contact_peers_, member.address);
    }
    const auto id = ReadNodeId(FindInfoField(*info, "raft_leader_id"));
    if (!id || FindInfoField(*info, "raft_role") != "leader") continue;
    return RemoteLeader{
        .address = node.address(),
        .id = *id,
        .cluster_id = ParseNumber<uint64_t>(FindInfoField(*info, "cluster_id"), 16).value_or(0),
        .term = std::string(FindInfoField(*info, "raft_term"))};
  }
  return std::nullopt;
}

Result<RemoteLeader> RemoteGroups::FindLeader(const std::string& group, Patience patience) {
  const auto deadline = std::chrono::steady_clock::now() + patience;
  while (true) {
    if (std::optional<RemoteLeader> leader = LookForLeader(group)) return *std::move(leader);
    if (std::chrono::steady_clock::now() >= deadline) break;
    std::this_thread::sleep_for(kGroupPollPause);
  }
  return MakeError(ErrorCode::kUnavailable,
                   fmt::format("no leader of the {} has answered",
                               map_ ? "group " + group : std::string("cluster")));
}

Result<std::string> RemoteGroups::Ask(const RemoteLeader& leader,
                                      std::vector<std::string> request) const {
  request.insert(request.begin(), {"CLUSTER", "GROUP"});
  const std::vector<std::string_view> words(request.begin(), request.end());
  return SendToNode(contact_.tls(), leader.address, words, RemoteCluster::kReplyTimeout);
}

Result<std::string> RemoteGroups::AskRoot(const std::vector<std::string>& request,
                                          Patience patience, Patience leader_patience) {
  constexpr std::string_view kTryAgain = "TRYAGAIN ";
  const auto start = std::chrono::steady_clock::now();
  auto last_reply = start;
  std::string shown;
  while (true) {
    if (!root_leader_) root_leader_ = HF_TRY(FindLeader(root_name(), leader_patience));
    Result<std::string> reply = Ask(*root_leader_, request);
    if (reply) return reply;
    const auto now = std::chrono::steady_clock::now();
    std::string_view text = WithoutErrorCode(reply.error().message);
    bool gives_up = true;
    if (text.starts_with(kTryAgain)) {
      text.remove_prefix(kTryAgain.size());
      last_reply = now;
      gives_up = now - start >= patience;
      if (!gives_up && std::exchange(shown, text) != text) PrintLines("Waiting: " + shown);
    } else if (MeansFailover(reply.error())) {
      root_leader_.reset();
      gives_up = now - last_reply >= leader_patience;
    }
    if (gives_up) return MakeError(reply.error().code, std::string(text));
    std::this_thread::sleep_for(kGroupPollPause);
  }
}

Status RemoteGroups::RenewMap() {
  const std::string text = HF_TRY(AskRoot({"map"}, kLeaderPatience));
  map_ = HF_TRY(commands::ParseSlotMap(text));
  return {};
}

}  // namespace holdfast::cluster
