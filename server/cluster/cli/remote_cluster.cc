#include "server/cluster/cli/remote_cluster.h"

#include <fmt/core.h>

#include <algorithm>
#include <optional>
#include <ranges>
#include <thread>
#include <utility>

#include "engine/support/parse_text.h"
#include "server/cluster/bootstrap/peer_survey.h"
#include "server/cluster/cli/node_client.h"
#include "server/cluster/cli/terminal_text.h"
#include "server/cluster/node/node_settings.h"
#include "server/cluster/node/node_setup.h"

namespace holdfast::cluster {
namespace {

// A member that is down must not hold up the questions to the others for long.
constexpr std::chrono::seconds kPollTimeout{2};
constexpr std::chrono::milliseconds kPollPause{50};
constexpr std::chrono::seconds kResultTimeout{15};

// A line of CLUSTER NODES begins with "ID HOST:PORT@PEER_PORT", and a space or a comma follows.
std::optional<ListedNode> ParseNodesLine(std::string_view line) {
  const size_t space = line.find(' ');
  const size_t at = line.find('@');
  const size_t colon = line.rfind(':', at);
  if (at == line.npos || colon == line.npos || colon < space) return std::nullopt;
  const std::string_view name = line.substr(0, space);
  const std::string_view host = line.substr(space + 1, colon - space - 1);
  const std::string_view port = line.substr(at + 1, line.find_first_of(" ,", at) - at - 1);
  const std::optional<NodeId> id = ReadNodeId(name);
  auto address = ParsePeerAddress(fmt::format("{}:{}", host, port));
  if (!id || !address) return std::nullopt;
  ParseNumberInto(line.substr(colon + 1, at - colon - 1), address->port);
  return ListedNode{.id = *id, .name = std::string(name), .address = std::move(*address)};
}

// The node listens on the addresses of `bind`, which may differ from the announced one.
Result<NodeAddress> ConfiguredPeerAddress(const config::Config& config) {
  const std::vector<std::string> names = config.Words("bind");
  std::string host = names.empty() ? "*" : names.front();
  if (host.starts_with('-')) host.erase(0, 1);
  if (host == "*" || host == "0.0.0.0") host = "127.0.0.1";
  if (host == "::*" || host == "::") host = "::1";
  return NodeAddress{.host = std::move(host), .peer_port = HF_TRY(PeerPort(config))};
}

}  // namespace

const ListedNode* FindListed(const std::vector<ListedNode>& nodes, NodeId id) {
  const auto found = std::ranges::find(nodes, id, &ListedNode::id);
  return found == nodes.end() ? nullptr : &*found;
}

Result<std::string> NameOfMember(const std::vector<ListedNode>& members, NodeId id) {
  if (const ListedNode* member = FindListed(members, id)) return member->name;
  return MakeError(ErrorCode::kNotFound,
                   fmt::format("the node {:016x} is not a member; see 'cluster status'", id));
}

Result<RemoteCluster> RemoteCluster::For(const ClusterCommand& command,
                                         const config::Config& config) {
  RemoteCluster cluster;
  cluster.tls_ = HF_TRY(LoadPeerCredentials(config)).context;
  cluster.contact_ = command.address ? *command.address : HF_TRY(ConfiguredPeerAddress(config));
  return cluster;
}

RemoteCluster RemoteCluster::At(NodeAddress node) const {
  RemoteCluster cluster = *this;
  cluster.contact_ = std::move(node);
  return cluster;
}

Result<std::string> RemoteCluster::Ask(std::initializer_list<std::string_view> command,
                                       std::chrono::milliseconds timeout) const {
  return AskNode(tls_, contact_, command, timeout);
}

Result<std::string> RemoteCluster::Ask(const ListedNode& node,
                                       std::initializer_list<std::string_view> command) const {
  return AskNode(tls_, node.address, command, kReplyTimeout);
}

Result<NodeId> RemoteCluster::ContactId() const {
  if (const std::optional<NodeId> id = ReadNodeId(HF_TRY(Ask({"CLUSTER", "MYID"})))) return *id;
  return MakeError(ErrorCode::kCorruption, "the reply to CLUSTER MYID is not an id");
}

Result<NodeAddress> RemoteCluster::AnnouncedAddress() const {
  const std::vector<ListedNode> members = HF_TRY(MembersAt(contact_, kReplyTimeout));
  if (const ListedNode* self = FindListed(members, HF_TRY(ContactId()))) return self->address;
  return MakeError(ErrorCode::kNotFound, "the node is not a member of its group");
}

Result<std::vector<ListedNode>> RemoteCluster::Members() const {
  const NodeId contact = HF_TRY(ContactId());
  std::vector<ListedNode> members = HF_TRY(MembersAt(contact_, kReplyTimeout));
  const auto found = std::ranges::find(members, contact, &ListedNode::id);
  if (found == members.end()) return members;
  found->address = contact_;
  std::iter_swap(members.begin(), found);
  return members;
}

Result<ListedNode> RemoteCluster::AwaitLeader(const std::vector<ListedNode>& witnesses,
                                              const Condition& condition,
                                              std::string_view awaited) const {
  const auto deadline = std::chrono::steady_clock::now() + kResultTimeout;
  while (std::chrono::steady_clock::now() < deadline) {
    for (const ListedNode& witness : witnesses) {
      if (!Leads(witness)) continue;
      const auto members = MembersAt(witness.address, kPollTimeout);
      if (members && condition(witness.id, *members)) return witness;
      break;
    }
    std::this_thread::sleep_for(kPollPause);
  }
  return MakeError(ErrorCode::kUnavailable,
                   fmt::format("no leader has confirmed {} within {} seconds{}; check the result "
                               "with 'cluster status'",
                               awaited, kResultTimeout.count(), ProblemOfContact()));
}

Result<std::vector<ListedNode>> RemoteCluster::MembersAt(const NodeAddress& node,
                                                         std::chrono::milliseconds timeout) const {
  const std::string text = HF_TRY(AskNode(tls_, node, {"CLUSTER", "NODES"}, timeout));
  std::vector<ListedNode> members;
  for (const std::string_view line : LinesOfOwnGroup(text)) {
    std::optional<ListedNode> member = ParseNodesLine(line);
    if (!member)
      return MakeError(ErrorCode::kCorruption, "the reply to CLUSTER NODES is not valid");
    members.push_back(std::move(*member));
  }
  return members;
}

bool RemoteCluster::Leads(const ListedNode& node) const {
  const auto info = AskNode(tls_, node.address, {"CLUSTER", "INFO"}, kPollTimeout);
  return info && FindInfoField(*info, "raft_role") == "leader" &&
         ReadNodeId(FindInfoField(*info, "raft_leader_id")) == node.id;
}

std::string RemoteCluster::ProblemOfContact() const {
  const auto info = AskNode(tls_, contact_, {"CLUSTER", "INFO"}, kPollTimeout);
  if (!info) return fmt::format(" ({})", info.error().message);
  const std::string_view problem = FindInfoField(*info, "raft_problem");
  return problem.empty() ? "" : fmt::format(" (the node reports: {})", problem);
}

Result<ListedNode> RemoteCluster::FindLeader() const {
  const auto any = [](NodeId, const std::vector<ListedNode>&) { return true; };
  return AwaitLeader(HF_TRY(Members()), any, "its leadership");
}

}  // namespace holdfast::cluster
