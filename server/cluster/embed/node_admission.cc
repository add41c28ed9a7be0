#include "server/cluster/embed/node_admission.h"

#include <fmt/core.h>

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "server/cluster/bootstrap/group_node.h"
#include "server/cluster/node/node_settings.h"
#include "server/cluster/node/node_setup.h"
#include "server/cluster/raft/member_changes.h"

namespace holdfast::cluster {
namespace {

// Only the first of the peers may found. So processes that share one list cannot found two
// clusters, even if all of them set `found` and start at the same moment.
Result<std::vector<NodeAddress>> OtherPeers(const ClusterOptions& options, const NodeAddress& own) {
  std::vector<NodeAddress> others;
  for (const std::string& text : options.peers) {
    const NodeAddress peer = HF_TRY(ParsePeerAddress(text));
    if (peer.host == own.host && peer.peer_port == own.peer_port) continue;
    if (options.found && &text == &options.peers.front()) {
      return MakeError(ErrorCode::kInvalidArgument,
                       fmt::format("only the first of the peers may found the cluster, but that is "
                                   "{} and this node is {}:{}",
                                   text, own.host, own.peer_port));
    }
    others.push_back(peer);
  }
  return others;
}

// The leader refuses a node with a sentence. If that is about the node's address, this returns the
// ID of the member that has the address.
std::optional<std::string_view> MemberWithSameAddress(std::string_view refusal) {
  constexpr size_t kIdDigits = 16;
  const size_t end = refusal.find(kSameAddressText);
  if (end == std::string_view::npos || end < kIdDigits) return std::nullopt;
  return refusal.substr(end - kIdDigits, kIdDigits);
}

// The leader's own advice names a program that the user of a library may not have.
std::unexpected<Error> NotAdmitted(const std::string& refusal) {
  const std::optional<std::string_view> id = MemberWithSameAddress(refusal);
  if (!id) return MakeError(ErrorCode::kUnavailable, "this node was not admitted: " + refusal);
  return MakeError(
      ErrorCode::kBusy,
      fmt::format("this directory is new, but the cluster's member {0} has the same address. If "
                  "that member's directory is lost, run the command CLUSTER FORGET {0} on another "
                  "node, and then open this node again",
                  *id));
}

}  // namespace

Result<NodeIdentity> FoundOrJoin(const StoreParts& parts, const ClusterOptions& options,
                                 std::chrono::steady_clock::time_point deadline) {
  constexpr std::chrono::milliseconds kRetryPause(100);
  const NodeAddress own = HF_TRY(AnnouncedAddress(*parts.config));
  const std::vector<NodeAddress> seeds = HF_TRY(OtherPeers(options, own));
  if (seeds.empty()) {
    if (options.found) return InitNode(parts);
    return MakeError(
        ErrorCode::kInvalidArgument,
        "the directory is not a node's yet, so it needs either `found` or another node in `peers`");
  }
  while (true) {
    // The founder asks too, because the cluster may exist already if its directory was lost.
    Result<NodeIdentity> joined = JoinCluster(parts, seeds);
    if (joined || joined.error().code != ErrorCode::kUnavailable) return joined;
    if (options.found) return InitNode(parts);
    if (std::chrono::steady_clock::now() >= deadline) {
      return MakeError(ErrorCode::kUnavailable,
                       "no peer admitted this node in time: " + joined.error().message);
    }
    std::this_thread::sleep_for(kRetryPause);
  }
}

Status AwaitFirstVote(const ServedNode& node, std::chrono::steady_clock::time_point deadline) {
  // CLUSTER FORGET replies before the member is removed, so one refusal is not final.
  constexpr std::chrono::seconds kRemovalTime(2);
  auto end = deadline;
  while (true) {
    const commands::ClusterView view = HF_TRY(node.View());
    const auto self = std::ranges::find(view.members, view.self_id, &commands::MemberView::id);
    const bool is_member = self != view.members.end();
    if (view.leader_id != 0 && is_member && self->votes) return {};
    const auto now = std::chrono::steady_clock::now();
    end = MemberWithSameAddress(view.problem) ? std::min(end, now + kRemovalTime) : deadline;
    if (now >= end) return is_member || view.problem.empty() ? Status() : NotAdmitted(view.problem);
    std::this_thread::sleep_for(std::chrono::milliseconds(5));
  }
}

Result<std::unique_ptr<ServedNode>> StartListedNode(
    const StoreParts& parts, const ClusterOptions& cluster, ServedNodeOptions options,
    std::chrono::steady_clock::time_point deadline) {
  if (cluster.found || !cluster.peers.empty()) {
    return MakeError(ErrorCode::kInvalidArgument,
                     "cluster-initial-group cannot be combined with `peers` or `found`");
  }
  // The start reports any error of the files.
  const bool is_new = ReadSnapshotIndex(*parts.file_system, *parts.config).value_or(0) == 0;
  std::unique_ptr<ServedNode> node = HF_TRY(StartGroupNode(parts, std::move(options), {}));
  while (is_new) {
    const commands::ClusterView view = HF_TRY(node->View());
    const auto self = std::ranges::find(view.members, view.self_id, &commands::MemberView::id);
    const bool is_member = self != view.members.end();
    if (is_member && self->votes && view.not_serving.empty()) break;
    if (std::chrono::steady_clock::now() >= deadline) {
      if (is_member || view.problem.empty()) break;
      return MakeError(ErrorCode::kUnavailable,
                       "this node has not joined its cluster in time. " + view.problem);
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(5));
  }
  return node;
}

}  // namespace holdfast::cluster
