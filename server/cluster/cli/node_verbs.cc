#include "server/cluster/cli/node_verbs.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <ranges>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "server/cluster/cli/node_client.h"
#include "server/cluster/cli/terminal_text.h"
#include "server/cluster/node/node_settings.h"
#include "server/cluster/node/node_setup.h"

namespace holdfast::cluster {
namespace {

constexpr std::chrono::seconds kReplyTimeout{10};
// A member that is down must not hold up the questions to the others for long.
constexpr std::chrono::seconds kPollTimeout{2};
constexpr std::chrono::milliseconds kPollPause{50};
constexpr std::chrono::seconds kResultTimeout{15};

struct ListedNode {
  NodeId id = 0;
  std::string name;  // The id in its long form.
  NodeAddress address;
};

const ListedNode* FindListed(const std::vector<ListedNode>& nodes, NodeId id) {
  const auto found = std::ranges::find(nodes, id, &ListedNode::id);
  return found == nodes.end() ? nullptr : &*found;
}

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
  return ListedNode{.id = *id, .name = std::string(name), .address = std::move(*address)};
}

// Returns the value of a field of CLUSTER INFO, or an empty text.
std::string_view ClusterInfoField(std::string_view info, std::string_view name) {
  for (const auto part : std::views::split(info, '\n')) {
    const std::string_view line(part.begin(), part.end());
    const size_t colon = line.find(':');
    if (colon != line.npos && line.substr(0, colon) == name)
      return line.substr(colon + 1, line.find('\r') - colon - 1);
  }
  return {};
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

// A cluster as it is reached through one of its nodes, which is called the contact.
class RemoteCluster {
 public:
  using Condition = std::function<bool(NodeId leader, const std::vector<ListedNode>& members)>;

  static Result<RemoteCluster> For(const ClusterCommand& command, const config::Config& config) {
    RemoteCluster cluster;
    cluster.tls_ = HF_TRY(LoadPeerCredentials(config)).context;
    cluster.contact_ = command.address ? *command.address : HF_TRY(ConfiguredPeerAddress(config));
    return cluster;
  }

  Result<std::string> Ask(std::initializer_list<std::string_view> command) const {
    return AskNode(tls_, contact_, command, kReplyTimeout);
  }

  Result<NodeId> ContactId() const {
    if (const std::optional<NodeId> id = ReadNodeId(HF_TRY(Ask({"CLUSTER", "MYID"})))) return *id;
    return MakeError(ErrorCode::kCorruption, "the reply to CLUSTER MYID is not an id");
  }

  // The contact comes first, at the address at which it has been reached.
  Result<std::vector<ListedNode>> Members() const {
    const NodeId contact = HF_TRY(ContactId());
    std::vector<ListedNode> members = HF_TRY(MembersAt(contact_, kReplyTimeout));
    const auto found = std::ranges::find(members, contact, &ListedNode::id);
    if (found == members.end()) return members;
    found->address = contact_;
    std::iter_swap(members.begin(), found);
    return members;
  }

  // Asks the `witnesses` in turn until one of them leads and meets the condition, and returns it.
  // A follower's answer does not count, because it may be out of date.
  Result<ListedNode> AwaitLeader(const std::vector<ListedNode>& witnesses,
                                 const Condition& condition, std::string_view awaited) const {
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

 private:
  RemoteCluster() = default;

  Result<std::vector<ListedNode>> MembersAt(const NodeAddress& node,
                                            std::chrono::milliseconds timeout) const {
    const std::string text = HF_TRY(AskNode(tls_, node, {"CLUSTER", "NODES"}, timeout));
    std::vector<ListedNode> members;
    for (const auto line : std::views::split(text, '\n')) {
      if (line.empty()) continue;
      std::optional<ListedNode> member = ParseNodesLine({line.begin(), line.end()});
      if (!member)
        return MakeError(ErrorCode::kCorruption, "the reply to CLUSTER NODES is not valid");
      members.push_back(std::move(*member));
    }
    return members;
  }

  bool Leads(const ListedNode& node) const {
    const auto info = AskNode(tls_, node.address, {"CLUSTER", "INFO"}, kPollTimeout);
    return info && ClusterInfoField(*info, "raft_role") == "leader" &&
           ReadNodeId(ClusterInfoField(*info, "raft_leader_id")) == node.id;
  }

  std::string ProblemOfContact() const {
    const auto info = AskNode(tls_, contact_, {"CLUSTER", "INFO"}, kPollTimeout);
    if (!info) return fmt::format(" ({})", info.error().message);
    const std::string_view problem = ClusterInfoField(*info, "raft_problem");
    return problem.empty() ? "" : fmt::format(" (the node reports: {})", problem);
  }

  std::shared_ptr<const server::tls::Context> tls_;
  NodeAddress contact_;
};

Result<std::string> NameOfMember(const std::vector<ListedNode>& members, NodeId id) {
  if (const ListedNode* member = FindListed(members, id)) return member->name;
  return MakeError(ErrorCode::kNotFound,
                   fmt::format("the node {:016x} is not a member; see 'cluster status'", id));
}

}  // namespace

Status RunStatus(const ClusterCommand& command, const config::Config& config) {
  const RemoteCluster cluster = HF_TRY(RemoteCluster::For(command, config));
  const std::string status = ForTerminal(HF_TRY(cluster.Ask({"CLUSTER", "STATUS"})));
  fmt::print("{}{}", status, status.ends_with('\n') ? "" : "\n");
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
  const std::optional<NodeId> previous = ReadNodeId(ClusterInfoField(info, "raft_leader_id"));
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
