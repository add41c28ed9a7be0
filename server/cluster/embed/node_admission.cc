#include "server/cluster/embed/node_admission.h"

#include <fmt/core.h>

#include <string>
#include <thread>
#include <vector>

#include "server/cluster/node/node_settings.h"
#include "server/cluster/node/node_setup.h"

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
    Result<NodeIdentity> joined = JoinCluster(parts, seeds, 0);
    if (joined || joined.error().code != ErrorCode::kUnavailable) return joined;
    if (options.found) return InitNode(parts);
    if (std::chrono::steady_clock::now() >= deadline) {
      return MakeError(ErrorCode::kUnavailable,
                       "no peer admitted this node in time: " + joined.error().message);
    }
    std::this_thread::sleep_for(kRetryPause);
  }
}

}  // namespace holdfast::cluster
